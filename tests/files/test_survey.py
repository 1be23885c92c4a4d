"""What globs match."""

import errno
import os

from host import HostCase
from log_files import Matches, Search, survey, why_nothing


class Surveying(HostCase):
    def test_globs_mean_what_they_mean_to_the_collector(self):
        for name in ("a.log", ".b.log", "c.txt", "d/e/f.log", "d/[g].log", "a.log.1.gz"):
            self.write(name, "line\n")
        os.symlink(self.logs, self.logs / "d/circle")
        for glob, excluded, names in [
            ("*", "c.*", ".b.log a.log"),
            ("**/?.log", "none", "a.log d/e/f.log"),
            ("**", "d/**", ".b.log a.log c.txt"),
            ("[!a].{log,txt}", "none", "c.txt"),
            ("[a-c_-.].*[g-]", "none", "a.log"),
            (r"d/\[g\].log", "none", "d/[g].log"),
        ]:
            found = Search([f"{self.logs}/{excluded}"]).find([f"{self.logs}/{glob}"]).files
            self.assertCountEqual([os.path.relpath(path, self.logs) for path in found], names.split(), glob)

    def test_a_glob_that_reads_nothing_gets_its_cause(self):
        self.write("app/a.log", "line\n")
        os.mkfifo(self.logs / "pipe")
        causes = {"typo": "matches no file", "app": "a folder", "app/a.log,/b.log": "a comma", "pipe": "no regular"}
        for glob, cause in causes.items():
            globs = [f"{self.logs}/app/*.log", f"{self.logs}/{glob}"]
            [row] = survey([dict(line="app", is_followed=True, written=globs, include=globs, exclude=[])], "h")
            self.assertEqual((row["files"], row["bytes"], len(row["unmatched"])), (1, 5, 1))
            self.assertIn(cause, row["unmatched"][0]["text"])

    def test_an_unreadable_folder_excuses_only_the_globs_that_lead_through_it(self):
        matches = Matches({}, {"/log/deep/closed": "Permission denied"}, {}, {})
        self.assertIsNone(why_nothing("/log/deep/**/*.log", matches))
        self.assertIn("matches no file", why_nothing("/log/typo/*.log", matches))
        self.assertIsNone(why_nothing("/log/{a,deep}/c*/a.log", matches))
        for glob in ("/log/deep/close", "/log/deep/*.log"):
            self.assertIn("matches no file", why_nothing(glob, matches))

    def test_a_link_that_cannot_be_examined_may_hide_a_folder(self):
        # Root can enter every folder, so the error is another one.
        os.symlink("x" * 300, self.logs / "app")
        os.symlink("absent", self.logs / "dangling")
        for glob in ("*/*.log", "**/*.log"):
            unreadable = Search([]).find([f"{self.logs}/{glob}"]).unreadable
            self.assertEqual(unreadable, {f"{self.logs}/app": os.strerror(errno.ENAMETOOLONG)})
