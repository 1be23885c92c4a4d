"""Which lines the follower hands over, and what it reports."""

import errno
import gzip
import os
import random
import shutil
import time
from unittest import mock

from host import HostCase, numbered

BANNER = numbered("banner", 600)


class Following(HostCase):
    def test_equal_files_are_both_read_and_links_and_pipes_are_not(self):
        self.write("kern.log", BANNER)
        self.write("syslog", BANNER)
        os.mkfifo(self.logs / ".pipe")
        os.symlink("syslog", self.logs / "current")
        self.start("*")
        self.assert_whole()
        self.assertEqual({os.path.basename(path) for path in self.told("path")}, {"kern.log", "syslog"})
        self.assertEqual(sum(self.told("documents")), 1200)

    def test_each_run_of_an_overwritten_file_has_its_own_ids_and_its_last_line(self):
        self.start()
        for run, count in enumerate((20, 10, 30)):
            self.write("app.log", BANNER + numbered(f"run{run}", count) + "no line end", "w")
            self.run_for(4)
        self.run_for(60)
        self.assert_whole()
        self.assertEqual(len(self.salts), 3)

    def test_a_copy_that_lacks_the_last_lines_doubles_nothing(self):
        self.write("app.log", BANNER)
        self.start()
        shutil.copy(self.logs / "app.log", self.logs / "app.log.1")
        self.write("app.log", "after the copy\n")
        self.run_for(5)
        self.write("app.log", "after the truncation\n", "w")
        self.assert_whole()

    def test_a_longer_copy_in_the_place_of_a_file_continues_it(self):
        self.write("app.log", BANNER)
        self.start()
        self.run_for(3)
        shutil.copy(self.logs / "app.log", self.logs / "next")
        self.write("next", "further\n")
        os.rename(self.logs / "next", self.logs / "app.log")
        self.assert_whole()

    def test_the_hole_of_a_writer_that_does_not_append_is_no_line(self):
        self.write("app.log", "")
        os.truncate(self.logs / "app.log", 5_000_123)
        self.write("app.log", "after the hole\n")
        self.start()
        self.assert_whole()

    def test_an_old_file_is_read_from_its_end(self):
        (self.logs / "app.log").write_text("old\n")
        os.utime(self.logs / "app.log", (0, 0))
        self.start(ignore_older=3_600_000)
        self.write("app.log", "new\n")
        self.assert_whole()

    def test_an_entry_waits_for_the_next_one_or_for_a_pause(self):
        self.write("app.log", "BEGIN a\n b\n\nBEGIN c\n")
        self.start(entry="^(?:BEGIN)")
        self.run_for(1)
        self.write("app.log", " d\n")
        self.run_for(5)
        self.assertEqual(self.lines, ["BEGIN a\x1e b", "BEGIN c\x1e d"])

    def test_lines_that_were_not_delivered_are_sent_after_a_crash(self):
        self.write("app.log", BANNER)
        self.start()
        self.run_for(30, delivers=False)
        self.start()
        self.assert_whole()

    def test_lines_go_on_while_positions_cannot_be_saved(self):
        self.write("app.log", BANNER)
        self.start()
        with mock.patch("positions.write", side_effect=OSError("full")), self.assertLogs():
            self.run_for(15)
        self.assertEqual((len(self.lines), self.reports), (600, []))
        self.assert_whole()

    def test_a_backlog_that_is_overwritten_is_reported(self):
        self.write("app.log", ("x" * 1023 + "\n") * 20_480)
        self.start()
        self.run_for(5, delivers=False)
        self.write("app.log", "", "w")
        self.run_for(25)
        unread = (20_480 - len(self.lines)) * 1024
        self.assertEqual(self.told("loss"), [f"was overwritten with {unread:,} unread bytes"])

    def test_a_deleted_file_is_read_to_its_end_and_closed(self):
        self.write("app.log", "first\n")
        self.start()
        self.run_for(100)
        self.write("app.log", "last\n")
        os.remove(self.logs / "app.log")
        self.assert_whole()
        self.assertFalse(any(one.file for one in self.work.follower.files.values()))

    def test_files_that_go_away_in_a_pause_are_reported_with_the_chance_of_further_lines(self):
        active = {"app.log": True, "app.log.2": True, "app-2.log": True, "web.1.log": True, "old.log": False}
        for name in ("app.log", "app.log.2", "app-2.log", "web.log", "old.log"):
            self.write(name, numbered(name, 3))
        os.utime(self.logs / "old.log", (0, 0))
        self.start("*")
        os.rename(self.logs / "web.log", self.logs / "web.1.log")
        self.run_for(10)
        self.write("web.1.log", "late\n")
        self.run_for(3)
        self.stop()
        for name in active:
            os.remove(self.logs / name)
        self.start("*")
        self.run_for(15)
        doubted = [one for report in self.reports for one in report["news"] if one["doubt"]]
        self.assertEqual({os.path.basename(one["path"]): one["was_active"] for one in doubted}, active)

    def test_a_rotated_file_is_finished_unless_its_writer_goes_on(self):
        for name in ("w-1.log", "w-2.log"):
            self.write(name, numbered(name, 3))
        self.start("*")
        for name in ("w-1.log", "w-2.log"):
            os.rename(self.logs / name, self.logs / f"{name}.1")
        self.run_for(10)
        self.write("w-2.log.1", "an hour later\n")
        os.utime(self.logs / "w-2.log.1", (time.time() + 3600,) * 2)
        self.run_for(15)
        with mock.patch("time.time", return_value=time.time() + 3600):
            os.rename(self.logs / "w-1.log.1", self.logs / "w-1.log.2")
            self.run_for(70)
            self.stop()
        for path in list(self.logs.iterdir()):
            path.unlink()
        self.start("*")
        self.run_for(15)
        active = [one["path"] for report in self.reports for one in report["news"] if one["was_active"]]
        self.assertEqual(active, [f"{self.logs}/w-2.log.1"])

    def test_a_file_that_is_found_again_after_an_error_is_no_obstacle(self):
        self.write("app.log", BANNER)
        self.start()
        self.run_for(3)
        [followed] = self.work.follower.files.values()
        with mock.patch("os.pread", side_effect=OSError(errno.ESTALE, "Stale file handle")):
            self.work.follower.read(followed, 1, self.now)
        self.run_for(80)
        self.assertEqual(self.reports[-1]["obstacles"], [])

    def test_a_file_that_an_error_has_hidden_may_have_grown_however_old_it_looked(self):
        self.write("app.log", BANNER)
        os.utime(self.logs / "app.log", (0, 0))
        self.start()
        self.run_for(3)
        os.remove(self.logs / "app.log")
        with mock.patch("os.fstat", side_effect=OSError(errno.EIO, "Input/output error")):
            self.run_for(400)
        self.assertEqual((self.told("was_active"), self.reports[-1]["obstacles"]), ([True], []))

    def test_a_file_that_has_just_left_its_source_may_still_grow(self):
        self.write("app.log", BANNER)
        self.start()
        os.rename(self.logs / "app.log", self.logs / "app.log.old")
        self.run_for(8)
        self.stop()
        os.remove(self.logs / "app.log.old")
        self.start()
        self.run_for(15)
        self.assertEqual(self.told("was_active"), [True])

    def test_a_closed_folder_for_rotated_files_is_named_if_it_has_changed_in_a_pause(self):
        def scandir(path, real=os.scandir):
            if path.endswith("pod/old/."):
                raise PermissionError(errno.EACCES, "Permission denied")
            return real(path)

        for stops_in, excluded, is_named in ((-60, "none", True), (60, "none", False), (-60, "pod/old/*", False)):
            self.setUp()
            self.start()
            with mock.patch("time.time", return_value=time.time() + stops_in):
                self.stop()
            for name in ("pod/old/0.log.1", "pod/0.log"):
                self.write(name, f"{name}\n")
            os.symlink("pod/0.log", self.logs / "app.log")
            with mock.patch("os.scandir", scandir):
                self.start(exclude=[f"{self.logs}/{excluded}"])
            self.run_for(15)
            active = [one["path"] for report in self.reports for one in report["news"] if one["was_active"]]
            self.assertEqual((active, self.lines), ([f"{self.logs}/pod/old"] * is_named, ["pod/0.log"]))

    def test_a_rotated_file_that_cannot_be_examined_is_reported(self):
        self.start()
        self.stop()
        self.write("app.log", "next\n")
        os.symlink("app.1.log", self.logs / "app.1.log")
        self.start()
        self.run_for(15)
        self.assertEqual(self.told("loss"), [f"was rotated, and can't be read: {os.strerror(errno.ELOOP)}"])

    def test_an_archive_of_a_pause_that_cannot_be_opened_is_reported(self):
        self.write("app.log", BANNER)
        self.start()
        self.run_for(3)
        self.stop()
        os.rename(self.logs / "app.log", self.logs / "app.log.1.gz")
        os.utime(self.logs / "app.log.1.gz", (time.time() + 1,) * 2)
        with mock.patch("discovery.open_regular", side_effect=PermissionError(13, "Permission denied")):
            self.start()
        self.run_for(15)
        self.assertEqual(self.told("loss"), ["was rotated, and can't be read: Permission denied"])

    def test_a_supposed_copy_that_gets_lines_of_its_own_is_read_whole(self):
        self.write("app.log", BANNER)
        self.start()
        with mock.patch("discovery.COPY_AGE", 0):
            self.write("app.log.2", BANNER)
            self.run_for(5)
            self.write("app.log.2", "of worker 2\n")
            os.remove(self.logs / "app.log.2")
            self.assert_whole()

    def test_a_file_that_keeps_growing_like_another_one_is_read(self):
        self.start()
        for number in range(20):
            for name in ("app.log", "app.log.2"):
                self.write(name, f"tick {number}\n")
                self.run_for(10)
        self.assert_whole()

    def test_the_salt_of_a_forgotten_file_is_not_used_again(self):
        with mock.patch("follower.MOST_REMEMBERED", 1):
            self.start()
            for run in range(5):
                self.write("app.log", f"begins\nrun {run}\n", "w")
                self.run_for(15)
        self.assertEqual(len(self.salts), 5)

    def test_a_file_that_is_no_longer_declared_is_not_read(self):
        self.write("app.log", BANNER)
        self.start()
        self.run_for(3)
        self.stop()
        with open(self.logs / "app.log", "a") as file:
            file.write("private\n")
        self.start("other.log")
        self.assert_whole()

    def test_rotations_behind_a_link_are_followed(self):
        self.write("pod/0.log", "first\n")
        os.symlink("pod/0.log", self.logs / "app.log")
        with mock.patch("source.STAMP_PRECISION", 0):
            self.start()
            for number in range(3):
                self.run_for(3)
                stamp = (self.logs / "pod").stat().st_ctime_ns
                os.rename(self.logs / "pod/0.log", self.logs / f"pod/0.log.{number}")
                self.write("pod/0.log", f"after {number}\n")
                while (self.logs / "pod").stat().st_ctime_ns == stamp:
                    os.utime(self.logs / "pod")
            self.assert_whole()

    def test_the_name_tells_a_lasting_copy_from_the_log_of_another_process(self):
        self.write("app.log", BANNER)
        self.start("*")
        shutil.copy(self.logs / "app.log", self.logs / "app.log.bak")
        self.write("app-2.log", BANNER)
        self.run_for(3)
        with mock.patch("discovery.COPY_AGE", 0):
            self.assert_whole()

    def test_a_read_file_that_is_packed_in_a_pause_and_unpacked_later_is_neither_lost_nor_new(self):
        self.write("app.log", BANNER)
        os.utime(self.logs / "app.log", (1000, 1000))
        self.start()
        self.run_for(15)
        self.stop()
        (self.logs / "app.log.1.gz").write_bytes(gzip.compress(BANNER.encode()))
        os.utime(self.logs / "app.log.1.gz", (time.time() + 1,) * 2)
        self.write("app.log", "next\n", "w")
        self.start()
        self.run_for(15)
        (self.logs / "app.log.1").write_text(BANNER)
        os.utime(self.logs / "app.log.1", (1000, 1000))
        self.assert_whole()

    def test_an_archive_with_the_size_and_time_of_a_read_file_leaves_no_doubt(self):
        self.write("app.log", BANNER)
        self.start()
        self.run_for(15)
        self.stop()
        (self.logs / "app.log.1.gz").write_bytes(gzip.compress(BANNER.encode()))
        shutil.copystat(self.logs / "app.log", self.logs / "app.log.1.gz")
        os.remove(self.logs / "app.log")
        self.start()
        self.assert_whole()

    def test_a_salt_stays_taken_when_its_file_has_another_name(self):
        self.write("app.log", BANNER + "first\n")
        self.start("*")
        self.run_for(3)
        os.rename(self.logs / "app.log", self.logs / "kept")
        self.run_for(3)
        self.stop()
        self.write("app.log", BANNER + "second\n")
        self.start("*")
        self.assert_whole()
        self.assertEqual(len(self.salts), 2)

    def test_a_file_of_which_nothing_is_sent_is_named(self):
        self.start()
        for _ in range(11):
            self.write("app.log", ".")
            self.run_for(30)
        self.assertIn("is not sent", self.reports[-1]["obstacles"][0][2])

    def test_a_position_of_the_collector_goes_only_to_its_own_file(self):
        for name in ("w-1.log", "w-2.log", "sys.log"):
            self.write(name, BANNER)
        read = [mock.Mock(first_bytes=b"banner", offset=9, path=f"{self.logs}/{one}.log") for one in ("w-1", "gone")]
        with mock.patch("collector_positions.read_all", return_value={"app": read}):
            self.start("*")
        self.written.remove("banner 0")
        self.assert_whole()

    def test_one_vanished_file_explains_only_one_archive(self):
        self.write("app.log", BANNER)
        os.utime(self.logs / "app.log", (0, 0))
        self.start()
        self.run_for(3)
        self.stop()
        for name in ("app.log.1.xz", "app.log.2.xz", "app.log"):
            self.write(name, "other\n", "w")
            os.utime(self.logs / name, (time.time() + 1,) * 2)
        self.start()
        self.run_for(15)
        self.assertEqual(self.told("loss"), ["was compressed before the shipper had read it"])
        self.assertEqual(self.told("was_active"), [True])

    def test_random_rotations_lose_and_double_nothing(self):
        for seed in range(int(os.environ.get("ES_CLUSTER_SEEDS", 10))):
            with self.subTest(seed=seed):
                self.setUp()
                self.rotate_at_random(random.Random(seed))

    def rotate_at_random(self, chance):
        current = self.logs / "app.log"
        self.write("app.log", BANNER + "first\n")
        self.start()
        for event in range(20):
            is_stopped = chance.random() < 0.3
            if is_stopped:
                self.stop()
            self.write("app.log", numbered(f"before{event}", chance.randrange(30)))
            rotated = self.logs / chance.choice(["app.log.%d", "app.%d.log", "app-%d.log"]).replace("%d", str(event))
            chance.choice([os.rename, shutil.copy])(current, rotated)
            self.write("app.log", chance.choice([BANNER, ""]) + f"after{event}\n", "w")
            if is_stopped:
                self.start()
            self.run_for(chance.choice([3, 70]), delivers=chance.random() < 0.7)
        self.assert_whole()
