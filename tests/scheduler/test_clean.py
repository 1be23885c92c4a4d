"""The job that cleans logs, on a folder like that of a host."""

import json
import os
import pwd
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Dict, List

CLEAN = Path(__file__).resolve().parent.parent.parent / "modules/cleaner/clean.py"
DAY = 86400
SETTINGS: Dict[str, object] = {
    "rotate_size": 1000,
    "compress_after": DAY,
    "delete_after": 30 * DAY,
    "max_size": None,
    "temporary_after": 7 * DAY,
    "nginx": ["web"],
    "reopen": {},
}


class Clean(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.prefix = Path(folder.name)
        for name in ["log/history", "log/web", "log/store", "run/store/tmp"]:
            (self.prefix / name).mkdir(parents=True)

    def put(self, name: str, days: int, size: int = 10) -> Path:
        path = self.prefix / name
        path.write_text("x" * size)
        at = path.stat().st_mtime - days * DAY
        os.utime(path, (at, at))
        return path

    def run_job(self, *words: str, **settings: object) -> List[str]:
        whole = {**SETTINGS, "prefix": str(self.prefix), **settings}
        (self.prefix / "settings.json").write_text(json.dumps(whole))
        ran = subprocess.run(
            [sys.executable, str(CLEAN), *words], cwd=self.prefix, stdout=subprocess.PIPE, check=True, encoding="utf-8"
        )
        return ran.stdout.splitlines()

    def names(self, folder: str) -> List[str]:
        return sorted(path.name for path in (self.prefix / folder).iterdir())

    def test_old_logs_are_compressed_and_deleted_and_a_second_run_does_nothing(self) -> None:
        self.put("log/store/store.log", 0)
        self.put("log/store/store.log.2026-01-02", 3)
        self.put("log/store/store.log.2026-01-01", 40)
        self.put("log/store/server.log.1", 3)
        self.put("log/store/server.log.5", 40)
        self.put("log/store/data.bin", 400)
        self.put("log/history/20260101T000000Z-1.jsonl", 400)
        self.put("run/store/tmp/left", 8)
        self.put("run/store/tmp/new", 6)
        before = self.names("log/store")
        self.assertEqual(len(self.run_job("--dry-run")), 4)
        self.assertEqual(self.names("log/store"), before)
        self.assertEqual(len(self.run_job()), 4)
        self.assertEqual(self.names("log/store"), ["data.bin", "server.log.1", "store.log", "store.log.2026-01-02.gz"])
        self.assertEqual((self.names("run/store/tmp"), len(self.names("log/history"))), (["new"], 1))
        self.assertEqual(self.run_job(), [])

    def test_a_file_that_is_open_is_left_alone(self) -> None:
        old = self.put("log/store/store.log.2026-01-01", 40)
        left = self.put("run/store/tmp/mapped", 40)
        with old.open(), left.open():
            self.assertEqual(self.run_job(), [])
        self.assertEqual(len(self.run_job()), 2)

    def test_a_link_and_what_is_behind_it_stay(self) -> None:
        outside = self.put("outside.log.2026-01-01", 400)
        (self.prefix / "log/store/link.log.2026-01-01").symlink_to(outside)
        self.assertEqual(self.run_job(), [])
        self.assertTrue(outside.exists())

    @unittest.skipUnless(os.geteuid() == 0, "only root can act as another user")
    def test_root_cleans_as_the_owner_of_each_folder_and_other_users_say_that_they_cannot(self) -> None:
        nobody = pwd.getpwnam("nobody")
        self.prefix.chmod(0o755)
        (self.prefix / "conf/store").mkdir(parents=True)
        theirs = [self.put("log/store/store.log.2026-01-02", 3), self.put("run/store/tmp/left", 8)]
        for path in [*theirs, *(self.prefix / name for name in ["log/store", "run/store", "run/store/tmp"])]:
            os.chown(path, nobody.pw_uid, nobody.pw_gid)
        private = self.put("private", 0)
        planted = self.prefix / "log/store/store.log.2026-01-02.gz.new"
        planted.symlink_to(private)
        with self.assertRaises(subprocess.CalledProcessError):
            self.run_job()
        self.assertEqual(private.read_text(), "x" * 10)

        planted.unlink()
        script = shutil.copy(CLEAN, self.prefix)
        refused = subprocess.run(["/usr/bin/python3", script], cwd=self.prefix, user="daemon", capture_output=True, text=True)
        self.assertEqual(refused.returncode, 1)
        self.assertIn("the logs of store belong to another user", refused.stdout)

        self.run_job()
        self.assertEqual((self.names("log/store"), self.names("run/store/tmp")), (["store.log.2026-01-02.gz"], []))
        self.assertEqual((self.prefix / "log/store/store.log.2026-01-02.gz").stat().st_uid, nobody.pw_uid)

    @unittest.skipUnless(os.geteuid() == 0, "only root can give a file away")
    def test_a_folder_with_logs_of_an_earlier_user_is_named(self) -> None:
        theirs = self.put("log/store/store.log.2026-01-01", 40)
        os.chown(theirs, pwd.getpwnam("nobody").pw_uid, -1)
        self.assertIn("log/store has logs of another user", "\n".join(self.run_job()))
        self.assertTrue(theirs.exists())

    def test_the_oldest_logs_go_first_when_there_are_too_many(self) -> None:
        for day in range(1, 6):
            self.put(f"log/store/store.log.2026-01-0{day}.gz", 6 - day, size=100)
        self.run_job(max_size=250)
        self.assertEqual(self.names("log/store"), ["store.log.2026-01-04.gz", "store.log.2026-01-05.gz"])

    def test_a_service_that_keeps_its_log_open_is_told_to_open_it_anew(self) -> None:
        log = self.put("log/web/access.log", 0, size=5000)
        held = self.put("log/store/store.log", 0, size=5000)
        script = "import signal, sys; signal.signal(signal.SIGUSR1, lambda *_: sys.exit(3)); print(1, flush=True); signal.pause()"
        output = self.put("log/web/console.log", 0, size=5000)
        with held.open(), output.open(), subprocess.Popen([sys.executable, "-c", script], stdout=subprocess.PIPE) as service:
            assert service.stdout
            service.stdout.readline()
            started = Path(f"/proc/{service.pid}/stat").read_text().rsplit(")", 1)[1].split()[19]
            record = f"pid={service.pid}\nstart_time={started}\n"
            (self.prefix / "run/web.proc").write_text(record)
            try:
                self.assertEqual(len(self.run_job()), 1)
                self.assertEqual(service.wait(timeout=10), 3)
            finally:
                service.send_signal(signal.SIGKILL)
        self.assertFalse(log.exists())
        self.assertEqual(len(self.names("log/web")), 2)
        self.assertTrue(held.exists() and output.exists())


if __name__ == "__main__":
    unittest.main()
