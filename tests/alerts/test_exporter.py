"""What the exporter of a host serves of certificates, and of the files that instances publish."""

import json
import os
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

import programs  # noqa: F401
from exporter import of_host
from metrics_file import publish
from published import exposition, published_by

DAY = 86400


class Host(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.prefix = Path(folder.name)
        self.run_folder = self.prefix / "run/indexer"
        self.run_folder.mkdir(parents=True)

    def served(self, *certificates):
        (self.prefix / "certificates.json").write_text(json.dumps(certificates))
        return list(of_host(self.prefix / "run", self.prefix / "certificates.json"))


class Published(Host):
    def test_any_text_stays_one_label_and_names_stand_together(self):
        publish(self.run_folder, [("a", {"lines": 'x:"y\\"\nup 1'}, 2), ("b", {}, 0), ("a", {"writer": "kafka"}, 3)])
        self.assertEqual(
            exposition(self.served()).decode().splitlines(),
            [
                "# TYPE es_cluster_a gauge",
                r'es_cluster_a{lines="x:\"y\\\"\nup 1",writer="indexer"} 2.0',
                'es_cluster_a{writer="indexer"} 3.0',
                "# TYPE es_cluster_b gauge",
                'es_cluster_b{writer="indexer"} 0.0',
            ],
        )

    def test_a_file_that_is_wrong_is_named_and_not_served(self):
        path, secret = self.run_folder / "metrics.json", self.prefix / "secret"
        secret.write_text('[["secret", {}, 1]]')
        texts = ["", "{", "7", '[["a b", {}, 1]]', '[["a", {"b=": ""}, 1]]', '[["a", [], 1]]', '[["a", {}, null]]']
        makers = [lambda text=text: path.write_text(text) for text in texts]
        for make in [*makers, lambda: path.symlink_to(secret), lambda: os.mkfifo(path)]:
            make()
            self.assertEqual([one.name for one in self.served()], ["metrics_unread"])
            path.unlink()

    def test_an_old_file_is_a_fault_only_of_the_process_that_has_written_it(self):
        publish(self.run_folder, [("a", {}, 1)])
        now = time.time()

        def names(started, later):
            return [one.name for one in published_by(self.run_folder, started, now + later)]

        self.assertEqual(names(None, 60), ["a"])
        self.assertEqual(names(now - 100, 600), ["metrics_unread"])
        self.assertEqual(names(now + 100, 600), [])
        self.assertEqual(names(None, 600), [])


class Certificates(Host):
    def issue(self, name, days):
        path = self.prefix / "tls/kafka" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=a -days".split()
        command += [str(days), "-keyout", self.prefix / "key", "-out", path]
        subprocess.run(command, check=True, capture_output=True)

    def days(self, renew_before=30):
        """The days that are left, and those at which the alert fires."""
        folder = str(self.prefix / "tls/kafka")
        declared = {"role": "kafka", "source": "tls", "folder": folder, "renew_before": renew_before * DAY * 1000}
        return [round(one.value / DAY) for one in self.served(declared)]

    def test_the_alert_comes_when_half_of_the_time_for_renewal_is_over(self):
        self.issue("certificate.pem", 90)
        self.assertEqual(self.days(), [90, 15])
        self.assertEqual(self.days(renew_before=6), [90, 3])

    def test_a_date_after_2049_has_another_form(self):
        self.issue("certificate.pem", 20000)
        self.assertEqual(self.days(), [20000, 15])

    def test_a_certificate_that_the_process_may_still_have_counts(self):
        self.issue("certificate.pem", 90)
        self.issue("replaced/certificate.pem", 12)
        self.assertEqual(self.days(), [12, 2])

    def test_a_damaged_certificate_counts_as_expired_and_a_missing_one_not_at_all(self):
        self.assertEqual(self.days(), [])
        self.issue("certificate.pem", 90)
        path = self.prefix / "tls/kafka/certificate.pem"
        lines = path.read_text().splitlines(keepends=True)
        for text in ["", "".join(lines[:2] + lines[-1:])]:
            path.write_text(text)
            self.assertEqual(self.days(), [0, 0])

    def test_an_instance_that_is_kept_stopped_is_left_out(self):
        self.issue("certificate.pem", 90)
        (self.prefix / "run/kafka.held").touch()
        self.assertEqual(self.days(), [])

    def test_a_declared_certificate_gives_a_month_of_notice_unless_it_is_short(self):
        for lifetime, notice in [(3650, 30), (90, 15)]:
            ends = time.time() + 20 * DAY
            declared = {"role": "kafka", "source": "ca internal", "begins": ends - lifetime * DAY, "ends": ends}
            self.assertEqual([round(one.value / DAY) for one in self.served(declared)], [20, notice])
