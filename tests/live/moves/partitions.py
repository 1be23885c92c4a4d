"""Looks at the partitions of a cluster, and writes and finds messages in each partition of a topic.

usage: partitions.py HOST:PORT list | fill TOPIC BYTES | verify TOPIC BYTES
"""

import json
import struct
import sys
import time
from ipaddress import ip_address
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "fixtures/stand-ins/wire"))
from codec import Reader, array, batch, blob, text
from kafka import METADATA, PRODUCE, Client, KafkaError, every

# The most bytes in one request that writes.
REQUEST = 1 << 20


def partitions(client: Client) -> list:
    reader = client.connection(client.bootstrap[0]).ask(METADATA, 1, struct.pack(">i", -1))
    reader.array(lambda: (reader.int32(), reader.string(), reader.int32(), reader.string()))
    reader.int32()

    def partition(topic: str) -> dict:
        _, number, leader = reader.int16(), reader.int32(), reader.int32()
        replicas, in_sync = reader.array(reader.int32), reader.array(reader.int32)
        return {"topic": topic, "number": number, "leader": leader, "replicas": replicas, "in_sync": in_sync}

    def topic() -> list:
        _, name, _ = reader.int16(), reader.string(), reader.int8()
        return reader.array(lambda: partition(name))

    rows = [row for rows in reader.array(topic) for row in rows]
    return sorted(rows, key=lambda row: (row["topic"], row["number"]))


def fill(client: Client, topic: str, messages: dict[int, bytes]) -> None:
    """Writes to many partitions at once: each request waits for a round of all followers."""
    at_once = max(1, REQUEST // max(map(len, messages.values())))
    for leader in {client.leaders[number] for number in messages}:
        led = [number for number in messages if client.leaders[number] == leader]
        for start in range(0, len(led), at_once):
            rows = [
                struct.pack(">i", number)
                + blob(batch([messages[number]], None, int(time.time() * 1000)))
                for number in led[start : start + at_once]
            ]
            head = struct.pack(">hhi", -1, -1, int(client.timeout * 1000))
            body = head + array([text(topic) + array(rows)])
            check_written(client.at_leader(led[0]).ask(PRODUCE, 3, body))


def check_written(reader: Reader) -> None:
    def row() -> tuple[int, int, int, int]:
        return reader.int32(), reader.int16(), reader.int64(), reader.int64()

    for number, code, _, _ in every(reader, row):
        if code:
            sys.exit(f"partition {number} did not take its message: error {code}")


def main(address: str, action: str, topic: str = "", size: str = "0") -> None:
    host, _, port = address.rpartition(":")
    client = Client([(host, int(port))], 60.0)
    try:
        rows = partitions(client)
    except (OSError, KafkaError):
        # The broker may be restarting. Then the one on the next address is not.
        client = Client([(str(ip_address(host) + 1), int(port))], 60.0)
        rows = partitions(client)
    if action == "list":
        print(json.dumps(rows))
        return
    client.refresh(topic)
    numbers = (row["number"] for row in rows if row["topic"] == topic)
    messages = {one: str(one).encode().ljust(int(size), b".") for one in numbers}
    if action == "fill":
        fill(client, topic, messages)
        return
    for number, message in messages.items():
        if client.read_all(topic, number) != [message]:
            sys.exit(f"{topic}-{number} does not have its message")


main(*sys.argv[1:])
