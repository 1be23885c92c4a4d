"""Looks at the partitions of a cluster, and writes and finds messages in each partition of a topic.

usage: partitions.py HOST:PORT list | fill TOPIC BYTES | verify TOPIC BYTES
"""

import json
import struct
import sys
from ipaddress import ip_address
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "fixtures/stand-ins/wire"))
from kafka import METADATA, Client, KafkaError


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
    for number in (row["number"] for row in rows if row["topic"] == topic):
        message = str(number).encode().ljust(int(size), b".")
        if action == "fill":
            client.produce(topic, number, message)
        elif client.read_all(topic, number) != [message]:
            sys.exit(f"{topic}-{number} does not have its message")


main(*sys.argv[1:])
