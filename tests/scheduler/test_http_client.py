"""The HTTP client of the modules' programs, against servers on loopback with and without TLS."""

import contextlib
import os
import socket
import socketserver
import ssl
import sys
import threading
import unittest
from pathlib import Path
from unittest import mock

sys.path.append(str(Path(__file__).resolve().parent.parent.parent / "modules/shared/common/http"))

from certificates import certificate_for
from http_client import Access, Client, Endpoint, Misconfigured, NoAnswer, Refused

LOGIN = {"user": "me", "password": "my password"}
BASIC = b"Authorization: Basic bWU6bXkgcGFzc3dvcmQ=\r\n"
HANDSHAKE = b"\x16"


def answer(status=200, body="{}", header="X-Test: 1"):
    return f"HTTP/1.1 {status} -\r\n{header}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


SUCCESS = answer()


class Server(socketserver.TCPServer):
    """Gives one answer to every request. With a name it speaks TLS, and cuts off plain HTTP as OpenSearch does."""

    def __init__(self, reply, name):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.reply, self.name = reply, name
        # The requests that it has answered, and those that came in clear to its port with TLS.
        self.requests, self.in_clear = [], []
        self.endpoint = Endpoint("127.0.0.1", self.server_address[1], bool(name), name)

    def finish_request(self, stream, _):
        is_handshake = stream.recv(1, socket.MSG_PEEK) == HANDSHAKE
        if self.name and not is_handshake:
            self.in_clear.append(stream.recv(65536))
        elif is_handshake and not self.name:
            stream.recv(65536)
            stream.sendall(answer(400))
        else:
            with contextlib.suppress(OSError), self.secured(stream) as opened:
                self.requests.append(opened.recv(65536))
                opened.sendall(self.reply)

    def secured(self, stream):
        if not self.name:
            return stream
        own, context = certificate_for(self.name), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(own.file, own.key_file)
        return context.wrap_socket(stream, server_side=True)


class HttpClient(unittest.TestCase):
    def serve(self, reply=SUCCESS, name=None):
        server = Server(reply, name)
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    def unused_port(self, listens=False):
        """It refuses connections, or accepts them and never answers."""
        stream = socket.socket()
        self.addCleanup(stream.close)
        stream.bind(("127.0.0.1", 0))
        if listens:
            stream.listen()
        return Endpoint(*stream.getsockname())

    def client(self, *endpoints, **access):
        return Client(Access(list(endpoints), **access), timeout=30, largest=1000)

    def test_it_connects_to_the_address_and_verifies_the_server_name(self):
        server = self.serve(answer(body='{"a": 1}'), "search.invalid")
        ca = "# Zertifikat für Tests\n" + certificate_for("search.invalid").pem
        self.assertEqual(self.client(server.endpoint, ca=ca, **LOGIN).call("GET", "/x").json(), {"a": 1})
        self.assertEqual(len(server.requests), 1)
        self.assertIn(BASIC, server.requests[0])
        self.assertIn(b"Host: search.invalid:", server.requests[0])

    def test_without_a_server_name_the_certificate_is_for_the_address(self):
        server = self.serve(name="127.0.0.1")
        endpoint = Endpoint.of_url(f"https://{server.endpoint}")
        self.assertEqual(self.client(endpoint, ca=certificate_for("127.0.0.1").pem).call("GET", "/").status, 200)

    def test_a_server_with_a_wrong_certificate_gets_no_request(self):
        server = self.serve(name="search.invalid")
        own, other = certificate_for("search.invalid").pem, certificate_for("other.invalid").pem
        for endpoint, ca, says in [
            (server.endpoint, other, "its certificate is not valid: self.signed"),
            (server.endpoint, None, "its certificate is not valid: self.signed"),
            (server.endpoint._replace(server_name="other.invalid"), own, "not valid for 'other.invalid'"),
            (server.endpoint._replace(server_name=None), own, "not valid for '127.0.0.1'"),
            (server.endpoint, "no PEM", "the CA file has no certificate"),
        ]:
            with self.subTest(says), self.assertRaisesRegex(Misconfigured, says):
                self.client(self.unused_port(), endpoint, ca=ca, **LOGIN).send("GET", "/")
        self.assertEqual(server.requests, [])

    def test_a_port_with_tls_gets_no_login_in_clear(self):
        server = self.serve(name="search.invalid")
        for login in [LOGIN, {"password": "my token"}, {}]:
            with self.assertRaisesRegex(Misconfigured, f"{server.endpoint} speaks TLS, and is declared without it"):
                self.client(server.endpoint._replace(tls=False), **login).send("PUT", "/x")
        self.assertEqual([b"Authorization" in request for request in server.in_clear], [False] * 3)

    def test_a_port_without_tls_is_named(self):
        with self.assertRaisesRegex(Misconfigured, "is declared with TLS, and does not speak it"):
            self.client(self.serve().endpoint._replace(tls=True)).send("GET", "/")

    def test_a_plain_port_gets_the_login_when_it_has_answered_without(self):
        server = self.serve()
        client = self.client(server.endpoint, password="my token")
        client.send("GET", "/a")
        client.send("GET", "/b")
        sent = [b"Authorization: Bearer my token\r\n" in request for request in server.requests]
        self.assertEqual(sent, [False, True, True])

    def test_a_wrong_login_is_named_without_its_password(self):
        server = self.serve(answer(401, "Unauthorized"))
        for login, says in [
            (LOGIN, f"{server.endpoint} rejects the user me or its password: Unauthorized"),
            ({"password": "my token"}, f"{server.endpoint} rejects the token: Unauthorized"),
            ({}, f"{server.endpoint} needs a login, and none is declared: Unauthorized"),
            ({"password": "my\ntoken"}, "the token has a character that HTTP does not allow, such as a line break"),
        ]:
            with self.assertRaises(Misconfigured) as raised:
                self.client(server.endpoint, **login).send("GET", "/")
            self.assertEqual(str(raised.exception), says)

    def test_the_next_endpoint_answers_and_is_asked_first_from_then_on(self):
        busy, cut_off, working = self.serve(answer(503)), self.serve(b""), self.serve()
        client = self.client(self.unused_port(), busy.endpoint, cut_off.endpoint, working.endpoint)
        for _ in range(2):
            self.assertEqual(client.send("GET", "/").status, 200)
        self.assertEqual((len(busy.requests), len(working.requests)), (1, 2))

    def test_a_change_that_may_have_arrived_is_sent_again_only_if_it_is_repeatable(self):
        cut_off, working = self.serve(b""), self.serve()
        endpoints = self.unused_port(), cut_off.endpoint, working.endpoint
        with self.assertRaises(NoAnswer):
            self.client(*endpoints).send("POST", "/x")
        self.assertEqual((len(cut_off.requests), len(working.requests)), (1, 0))
        self.assertEqual(self.client(*endpoints).send("POST", "/x", repeatable=True).status, 200)

    def test_neither_a_redirect_nor_a_proxy_takes_the_request_elsewhere(self):
        elsewhere = self.serve()
        server = self.serve(answer(307, header=f"Location: http://{elsewhere.endpoint}/"))
        with mock.patch.dict(os.environ, http_proxy=f"http://{elsewhere.endpoint}", no_proxy=""):
            with self.assertRaisesRegex(Misconfigured, "redirect"):
                self.client(server.endpoint, **LOGIN).send("GET", "/")
        self.assertEqual(elsewhere.requests, [])

    def test_an_answer_is_bounded_and_complete(self):
        for reply, says in [(answer(body="x" * 1001), "more than 1000 bytes"), (answer(body="[12]")[:-2], "too early")]:
            with self.subTest(says), self.assertRaisesRegex(NoAnswer, says):
                self.client(self.serve(reply).endpoint).send("GET", "/")
        with self.assertRaisesRegex(NoAnswer, "timed out"):
            Client(Access([self.unused_port(listens=True)]), timeout=0.05).send("GET", "/")

    def test_a_refusal_has_the_innermost_reason(self):
        server = self.serve(answer(400, '{"error": {"reason": "outer", "caused_by": {"reason": "inner"}}}'))
        with self.assertRaises(Refused) as raised:
            self.client(server.endpoint).call("GET", "/")
        self.assertEqual((raised.exception.status, str(raised.exception)), (400, "inner"))


if __name__ == "__main__":
    unittest.main()
