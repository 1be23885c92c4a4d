"""Sends one request to a search service, and prints the answer as it arrives. Ends with 1 unless it is a success."""

import argparse
import http.client
import json
import signal
import string
import sys
from typing import Optional
from urllib.parse import quote

from http_client import Access, Client

# Seconds of silence. A merge of segments answers only at its end, and the operator can interrupt.
TIMEOUT = 24 * 3600


class StreamingClient(Client):
    """Sends a body as it is, such as the lines of a bulk request, and leaves an answer of any size to its caller."""

    def open(self, method: str, path: str, body: Optional[bytes]) -> http.client.HTTPResponse:
        endpoint = self.access.endpoints[0]
        login = self._login()
        if login:
            self._confirm_scheme(endpoint)
        connection = self._connect(endpoint)
        connection.request(method, path, body, {**self.headers, **login})
        return connection.getresponse()


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="request", description=__doc__)
    parser.add_argument("method", type=str.upper, choices=["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"])
    parser.add_argument("path", help="such as /_cat/indices?v")
    parser.add_argument("body", nargs="?", help="JSON, or - for the standard input")
    words = sys.argv[1:]
    return parser.parse_args(["GET", *words] if words and words[0].startswith(("/", "_")) else words)


def main() -> int:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    wanted = arguments()
    body = sys.stdin.buffer.read() if wanted.body == "-" else wanted.body and wanted.body.encode()
    with open("access.json", encoding="utf-8") as file:
        client = StreamingClient(Access.of_settings(json.load(file)), TIMEOUT)
    path = quote("/" + wanted.path.lstrip("/"), safe=string.punctuation)
    try:
        answer = client.open(wanted.method, path, body)
        for part in iter(lambda: answer.read1(1 << 16), b""):
            sys.stdout.buffer.write(part)
            sys.stdout.buffer.flush()
        if answer.length:
            raise OSError("the answer ends too early")
    except (OSError, http.client.HTTPException) as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    if answer.status >= 300:
        print(f"\nerror: the answer has the status {answer.status} {answer.reason}", file=sys.stderr)
    return int(answer.status >= 300)


if __name__ == "__main__":
    sys.exit(main())
