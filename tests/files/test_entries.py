"""Entries of several lines, and those that are decoded, unwrapped or dropped."""

import json
import random

from host import REWRITTEN, HostCase, numbered
from source import format_of
from entries import ends_inside_line

TIMED = r"^\d\d:\d\d"


def read_in_parts(data, sizes, **more):
    """The offset and text of each document, as the file grows by these sizes."""
    form = format_of({**REWRITTEN, "entry": None, "longest": 200, **more})
    documents, offset, end = [], 0, 0
    while offset < len(data):
        end += next(sizes)
        cut = form.cut(data[offset:end], end >= len(data), offset)
        documents += map(json.loads, cut.text.splitlines())
        offset += cut.length
        assert min(end, len(data)) - offset < form.longest, "the follower would never read more"
    return [(one["log.file.record_offset"], one["text"]) for one in documents]


class Entries(HostCase):
    def assert_documents(self, data, texts, **more):
        whole = read_in_parts(data, iter([len(data)]), **more)
        self.assertEqual([text for _, text in whole], texts)
        chance = random.Random(1)
        for _ in range(50):
            self.assertEqual(read_in_parts(data, iter(lambda: chance.randint(1, 40), 0), **more), whole)

    def test_utf16_is_not_cut_inside_a_character(self):
        lines = ["\u0a41\u4100\u0a41", "Müller", "x" * 100, "y"]
        for encoding in ("utf-16le", "utf-16be"):
            self.assert_documents("{}\r\n{}\n{}{}\n".format(*lines).encode(encoding), lines, encoding=encoding)

    def test_an_entry_is_dropped_whole(self):
        data = b"10:00 a\n b\n10:01 c\n \x1b[1mnoi\x1b[0mse\n10:02 d"
        self.assert_documents(data, ["10:00 a\n b", "10:02 d"], entry=TIMED, drop=".*noise")

    def test_drop_looks_at_each_line_of_an_entrys_beginning(self):
        long = "10:01 " + "x" * 5000 + "\nnoise"
        data = f"10:00 a\nnoise\nb\n{long}\n".encode()
        self.assertEqual(read_in_parts(data, iter([9000]), entry=TIMED, drop="^noise$", longest=9000), [(16, long)])

    def test_the_parts_of_a_containers_line_are_joined(self):
        data = b"2026-1 stdout P a \n2026-1 stdout F b\n2026-1 stdout P c\n2026-1 stderr F d\nother\n"
        self.assert_documents(data, ["a b", "c", "d", "other"], wrapping="container")

    def test_dropped_lines_are_not_expected_in_the_index(self):
        self.start(**{**REWRITTEN, "drop": "noise"})
        self.write("app.log", numbered("noise", 5) + numbered("kept", 3))
        self.run_for(15)
        self.assertEqual((len(self.lines), self.told("documents")), (3, [3]))

    def test_a_masked_line_is_not_sent_in_halves(self):
        self.start(entry=TIMED, is_masked=True)
        self.write("app.log", "10:00 a\n10:01 password=hu")
        self.run_for(100)
        self.write("app.log", "nter2\n")
        self.run_for(5)
        self.assertEqual(self.lines, ["10:00 a", "10:01 password=hunter2"])

    def test_the_last_half_of_a_rotated_file_is_sent_in_spite_of_a_mask(self):
        self.start(is_masked=True)
        self.write("app.log", "a\nkilled in mid li")
        self.run_for(5)
        (self.logs / "app.log").rename(self.logs / "app.log.1")
        self.write("app.log", "b\n")
        self.run_for(100)
        self.assertCountEqual(self.lines, ["a", "killed in mid li", "b"])

    def test_a_masked_line_waits_for_the_rest_that_its_writer_flushes_at_a_rotation(self):
        self.start(is_masked=True)
        self.write("app.log", "password=hun")
        self.run_for(120)
        (self.logs / "app.log").rename(self.logs / "app.log.1")
        self.run_for(10)
        self.write("app.log.1", "ter2\n")
        self.run_for(10)
        self.assertEqual(self.lines, ["password=hunter2"])

    def test_indented_times_begin_entries_unless_they_go_on_with_one_at_the_margin(self):
        self.start(entry=TIMED, guesses_entries=True)
        self.write("app.log", "  10:00 a\nSELECT b\n10:01 c\n" + numbered("  10:02", 102))
        self.run_for(5)
        self.assertEqual([line.count("\x1e") for line in self.lines], [1, 100, 0, 0])

    def test_a_colour_or_half_a_line_end_is_no_half_line(self):
        for data in (b"a\n\x1b[0m", "a\n".encode("utf-16le")):
            self.assertFalse(ends_inside_line(data))
        self.assertTrue(ends_inside_line("a\nb".encode("utf-16le")))

    def test_a_beginning_is_found_behind_a_colour(self):
        self.assert_documents(b"10:00 a\n\x1b[32m10:01 b\nc\n", ["10:00 a", "\x1b[32m10:01 b\nc"], entry=TIMED)

    def test_a_file_without_known_times_is_not_one_entry(self):
        self.start(entry=TIMED, guesses_entries=True)
        self.write("app.log", "a\njava.io.IOException: b\n\tat c\nd\n10:00 banner\n" + numbered("line", 150))
        self.run_for(5)
        self.assertEqual([line.count("\x1e") for line in self.lines], [2, 0, 100] + [0] * 50)
