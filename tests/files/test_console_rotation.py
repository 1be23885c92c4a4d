"""The follower and the launcher's own rotation of `console.log`."""

import subprocess

from host import MODULES, HostCase, numbered

ROTATE = (MODULES.parent / "src/desired/rotate.sh").read_text()


class ConsoleRotation(HostCase):
    def rotate(self):
        subprocess.run(["sh", "-c", ROTATE + 'copy_and_empty "$0"', self.logs / "app.log"], check=True)

    def test_each_line_arrives_once_and_no_loss_is_reported(self):
        self.start()
        for turn in range(7):
            self.write("app.log", numbered(f"read {turn}", 500))
            self.run_for(3)
            self.write("app.log", numbered(f"unread {turn}", 500))
            self.rotate()
            self.run_for(3)
        self.assert_whole()

    def test_lines_wait_in_the_earlier_files_while_nothing_is_delivered(self):
        self.start()
        for turn in range(4):
            self.write("app.log", numbered(f"waiting {turn} {'x' * 1000}", 12_000))
            self.run_for(3, delivers=False)
            self.rotate()
            self.run_for(3, delivers=False)
        self.run_for(60)
        self.assert_whole()
