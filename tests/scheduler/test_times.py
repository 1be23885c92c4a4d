"""When scheduled jobs are due, through the changes between summer and winter time."""

import calendar
import os
import sys
import unittest
from typing import List

HERE = os.path.dirname(os.path.realpath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "../../modules/scheduler")]

from times import Daily, Every, NoZone, utc  # noqa: E402

MINUTE = 60


def at(text: str) -> float:
    year, month, day, hour, minute = (int(part) for part in text.replace("T", "-").replace(":", "-").split("-"))
    return float(calendar.timegm((year, month, day, hour, minute, 0)))


class Times(unittest.TestCase):
    def seen(self, schedule: Daily, begin: str, days: int) -> List[str]:
        """The days in the order in which a clock that is looked at each minute makes them due."""
        start = at(begin)
        known = [schedule.last(start).name]
        for minute in range(days * 24 * 60):
            name = schedule.last(start + minute * MINUTE).name
            if name > known[-1]:
                known.append(name)
        return known[1:]

    def test_a_daily_job_is_due_once_on_each_local_day(self) -> None:
        for zone, time, month in [
            ("Europe/Berlin", "02:17", "03"),
            ("Europe/Berlin", "02:17", "10"),
            ("America/Havana", "00:30", "03"),
            ("America/Havana", "00:30", "11"),
            ("Australia/Lord_Howe", "02:10", "10"),
            ("UTC", "23:59", "03"),
        ]:
            with self.subTest(zone=zone, month=month):
                days = self.seen(Daily(time, zone), f"2026-{month}-02T12:00", 28)
                first = int(days[0].rsplit("-", 1)[1])
                self.assertEqual(days, [f"2026-{month}-{day:02}" for day in range(first, first + 28)])

    def test_a_time_that_the_clock_jumps_over_is_due_right_after_it(self) -> None:
        berlin = Daily("02:17", "Europe/Berlin")
        self.assertEqual(berlin.last(at("2026-03-29T00:59")).name, "2026-03-28")
        self.assertEqual(berlin.last(at("2026-03-29T01:00")).name, "2026-03-29")
        self.assertEqual(utc(berlin.next(at("2026-03-29T01:00")).at), "2026-03-30T00:17:00Z")

    def test_times_between_two_runs_are_counted(self) -> None:
        berlin, hourly = Daily("02:17", "Europe/Berlin"), Every(3600)
        due = berlin.last(at("2026-03-31T12:00"))
        for after, count in [("2026-03-30T00:17", 0), ("2026-03-29T01:17", 1), ("2026-03-28T01:00", 3)]:
            self.assertEqual(berlin.between(at(after), due), count, after)
        self.assertEqual(hourly.between(at("2026-03-31T08:00"), hourly.last(at("2026-03-31T12:30"))), 3)

    def test_a_zone_that_the_host_lacks_is_not_taken_for_utc(self) -> None:
        with self.assertRaises(NoZone):
            Daily("02:17", "Europe/Atlantis").last(at("2026-03-31T12:00"))


if __name__ == "__main__":
    unittest.main()
