"""How soon the follower notices a line in a quiet file."""

import errno
from pathlib import Path
from unittest import mock

from host import HostCase
from inotify import Inotify


class QuietFiles(HostCase):
    def assert_noticed_within(self, seconds):
        self.write("app.log", "first\n")
        self.start()
        for pause in range(70, 75):
            self.run_for(pause)
            self.write("app.log", f"after {pause}\n")
            self.run_for(seconds)
            self.assertEqual(self.lines, self.written)

    def test_the_next_step_reads_it(self):
        self.assert_noticed_within(1)
        self.assertTrue(self.work.follower.inotify.works)

    def test_so_it_does_without_ctypes(self):
        with mock.patch.dict("sys.modules", ctypes=None):
            self.assert_noticed_within(1)

    def test_so_it_does_if_a_watch_is_refused(self):
        with mock.patch("inotify.NEXT_CHANGE", 0):
            self.assert_noticed_within(1)

    def test_a_write_without_an_event_waits_for_its_turn(self):
        with mock.patch.object(Inotify, "take_changed", return_value=[]):
            self.assert_noticed_within(5)

    def test_a_write_just_before_the_watch_does_not_wait(self):
        def watch(inotify, followed, real=Inotify.watch):
            self.write("app.log", "late\n")
            real(inotify, followed)

        self.write("app.log", "")
        self.start()
        with mock.patch.object(Inotify, "watch", watch):
            self.run_for(1)
        self.run_for(1)
        self.assertEqual(self.lines, ["late"])

    def test_a_quiet_file_is_rarely_checked_even_if_it_may_not_be_watched(self):
        self.write("app.log", "")
        with mock.patch("inotify.NEXT_CHANGE", 0), mock.patch("ctypes.get_errno", return_value=errno.EACCES):
            self.start()
            self.run_for(5)
        with mock.patch("followed_file.FollowedFile.has_changed", return_value=False) as check:
            self.run_for(50)
        self.assertLess(check.call_count, 12)

    def test_a_file_that_leaves_with_its_folder_gives_its_watch_back(self):
        self.write("new/app.log", "")
        self.start("new/*")
        watches = Path(f"/proc/self/fdinfo/{self.work.follower.inotify.events.fileno()}")
        self.run_for(5)
        self.assertIn("wd:", watches.read_text())
        (self.logs / "new").rename(self.logs / "kept")
        self.run_for(80)
        self.assertNotIn("wd:", watches.read_text())
