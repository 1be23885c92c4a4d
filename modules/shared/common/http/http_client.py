"""The HTTP client of the modules' programs. It needs Python 3.7 and the standard library.

It asks the endpoints of one service in turn. It uses no proxy, follows no redirect, and always verifies certificates.
"""

import base64
import http.client
import json
import socket
import ssl
import time
from contextlib import closing
from typing import Any, Container, Dict, Iterable, List, NamedTuple, Optional, Set
from urllib.parse import urlsplit

# Most seconds for a connection and its TLS handshake.
CONNECT_WITHIN = 10.0
# The service can't work at the moment: too many requests, a proxy without a node behind it, no elected master.
BUSY = (429, 502, 503, 504)
# Most characters of an answer in a message.
QUOTED = 300


class NoAnswer(OSError):
    """It is unknown whether a request was carried out. Another attempt may succeed."""


class Refused(OSError):
    """The service does not accept a request. The text is the service's own reason."""

    def __init__(self, status: int, reason: str) -> None:
        super().__init__(reason)
        self.status = status


class Misconfigured(OSError):
    """The scheme, the certificate or the login is wrong. The request was not carried out, and waiting does not help."""


class Endpoint(NamedTuple):
    """One instance of a service. With TLS its certificate must be for `server_name`, or else for its address."""

    address: str
    port: int
    tls: bool = False
    server_name: Optional[str] = None

    @classmethod
    def of_url(cls, url: str) -> "Endpoint":
        parts = urlsplit(url)
        tls = parts.scheme == "https"
        return cls(parts.hostname or "", parts.port or (443 if tls else 80), tls)

    @property
    def name(self) -> str:
        return self.server_name if self.tls and self.server_name else self.address

    def __str__(self) -> str:
        return f"[{self.address}]:{self.port}" if ":" in self.address else f"{self.address}:{self.port}"


class Access(NamedTuple):
    """Where a service is, and how to log in. `ca` is PEM text; without it the host's CAs count. A password without a
    user is a token."""

    endpoints: List[Endpoint]
    ca: Optional[str] = None
    user: Optional[str] = None
    password: Optional[str] = None

    @classmethod
    def of_settings(cls, settings: Dict[str, Any]) -> "Access":
        """From an object with the names of this class, as templates write it."""
        endpoints = [Endpoint(**endpoint) for endpoint in settings["endpoints"]]
        return cls(endpoints, settings.get("ca"), settings.get("user"), settings.get("password"))


class Answer(NamedTuple):
    status: int
    text: str

    def json(self) -> Any:
        return json.loads(self.text) if self.text else None

    def reason(self) -> str:
        """Why the request has failed."""
        try:
            return innermost_reason(self.json()["error"])
        except (ValueError, KeyError, TypeError):
            return self.text[:QUOTED].strip() or f"status {self.status} without a text"


class Client:
    """Sends requests to one service. `timeout` is in seconds for each endpoint, `largest` in bytes for each answer."""

    def __init__(self, access: Access, timeout: float, largest: int = 16 << 20) -> None:
        self.access, self.timeout, self.largest = access, timeout, largest
        self.headers = {"Content-Type": "application/json"}
        # With these statuses the next endpoint is asked.
        self.busy: Container[int] = BUSY
        # An endpoint that has failed goes to the end.
        self._endpoints = list(access.endpoints)
        self._known_plain: Set[Endpoint] = set()

    def call(self, method: str, path: str, body: Any = None, repeatable: bool = False) -> Answer:
        """As `send`, and raises `Refused` unless the answer is a success."""
        answer = self.send(method, path, body, repeatable)
        if answer.status >= 400:
            raise Refused(answer.status, answer.reason())
        return answer

    def send(self, method: str, path: str, body: Any = None, repeatable: bool = False) -> Answer:
        """Asks one endpoint after the other until one answers. A request that may have arrived goes to no further
        endpoint, unless it is a GET or `repeatable`."""
        data = None if body is None else json.dumps(body).encode()
        headers = {**self.headers, **self._login()}
        failures: List[OSError] = []
        for endpoint in list(self._endpoints):
            may_have_arrived = False
            try:
                if "Authorization" in headers:
                    self._confirm_scheme(endpoint)
                with closing(self._connect(endpoint)) as connection:
                    may_have_arrived = True
                    connection.request(method, path, data, headers)
                    return self._accepted(endpoint, self._read(connection))
            except Misconfigured as error:
                failure: OSError = error
            except (OSError, http.client.HTTPException) as error:
                failure = self._explained(endpoint, error)
            self._endpoints.remove(endpoint)
            self._endpoints.append(endpoint)
            if may_have_arrived and isinstance(failure, NoAnswer) and not (repeatable or method == "GET"):
                raise failure
            failures.append(failure)
        raise most_telling(failures)

    def _login(self) -> Dict[str, str]:
        user, password = self.access.user, self.access.password or ""
        if user:
            return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}
        if not (password.isascii() and password.isprintable()):
            # The error of http.client would quote the token.
            raise Misconfigured("the token has a character that HTTP does not allow, such as a line break")
        return {"Authorization": f"Bearer {password}"} if password else {}

    def _confirm_scheme(self, endpoint: Endpoint) -> None:
        """Sends a first request without the login. A port with TLS would write a login in clear into its log."""
        if endpoint.tls or endpoint in self._known_plain:
            return
        with closing(self._connect(endpoint)) as connection:
            connection.request("GET", "/")
            self._read(connection)
        self._known_plain.add(endpoint)

    def _open(self, endpoint: Endpoint) -> socket.socket:
        return socket.create_connection((endpoint.address, endpoint.port), min(self.timeout, CONNECT_WITHIN))

    def _connect(self, endpoint: Endpoint) -> http.client.HTTPConnection:
        context = trusting(self.access.ca) if endpoint.tls else None
        stream = self._open(endpoint)
        if context:
            stream = secured(stream, context, endpoint)
        stream.settimeout(self.timeout)
        connection = http.client.HTTPConnection(endpoint.name, endpoint.port)
        connection.sock = stream
        # It would connect again by itself, without TLS.
        connection.auto_open = 0
        return connection

    def _read(self, connection: http.client.HTTPConnection) -> Answer:
        deadline = time.monotonic() + self.timeout
        body = bytearray()
        with closing(connection.getresponse()) as response:
            for part in iter(lambda: response.read1(1 << 16), b""):
                body += part
                if len(body) > self.largest:
                    raise NoAnswer(f"its answer has more than {self.largest} bytes")
                if time.monotonic() > deadline:
                    raise NoAnswer(f"its answer takes more than {self.timeout:g} s")
            if response.length:
                raise NoAnswer("its answer ends too early")
            return Answer(response.status, body.decode(errors="replace"))

    def _accepted(self, endpoint: Endpoint, answer: Answer) -> Answer:
        if answer.status == 401:
            raise Misconfigured(f"{endpoint} {self._login_fault()}: {answer.reason()}")
        if 300 <= answer.status < 400:
            raise Misconfigured(f"{endpoint} answers with a redirect ({answer.status}), which is not followed")
        if answer.status in self.busy:
            raise NoAnswer(f"it answers {answer.status}: {answer.reason()}")
        return answer

    def _login_fault(self) -> str:
        if self.access.user:
            return f"rejects the user {self.access.user} or its password"
        return "rejects the token" if self.access.password else "needs a login, and none is declared"

    def _explained(self, endpoint: Endpoint, error: Exception) -> OSError:
        # A port with TLS answers plain HTTP with an alert, or closes the connection.
        is_cut_off = isinstance(error, (http.client.BadStatusLine, ConnectionResetError, BrokenPipeError))
        if is_cut_off and not endpoint.tls and self._speaks_tls(endpoint):
            return Misconfigured(f"{endpoint} speaks TLS, and is declared without it")
        return NoAnswer(f"{endpoint}: {str(error)[:QUOTED] or type(error).__name__}")

    def _speaks_tls(self, endpoint: Endpoint) -> bool:
        """Begins a handshake that trusts no CA: only a port with TLS gets as far as its certificate."""
        try:
            with self._open(endpoint) as stream:
                ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_socket(stream, server_hostname=endpoint.address).close()
        except OSError as error:
            return isinstance(error, ssl.SSLCertVerificationError)
        return True


def innermost_reason(error: Any) -> str:
    """Errors of Elasticsearch and OpenSearch contain their causes."""
    while isinstance(error, dict):
        error = error.get("caused_by") or error.get("reason") or error.get("type")
    return str(error)


def trusting(ca: Optional[str]) -> ssl.SSLContext:
    """Not `create_default_context`: from Python 3.13 on it rejects many private CAs that the services accept."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    # An intermediate CA is enough, as it is for es_cluster's probes. Python 3.10 has brought the flag.
    context.verify_flags |= getattr(ssl, "VERIFY_X509_PARTIAL_CHAIN", 0)
    if not ca:
        context.load_default_certs()
        return context
    try:
        # Comments between the certificates may have other characters.
        context.load_verify_locations(cadata=ca.encode("ascii", "ignore").decode())
    except (ssl.SSLError, ValueError) as error:
        raise Misconfigured("the CA file has no certificate in PEM") from error
    return context


def secured(stream: socket.socket, context: ssl.SSLContext, endpoint: Endpoint) -> ssl.SSLSocket:
    try:
        return context.wrap_socket(stream, server_hostname=endpoint.name)
    except ssl.SSLCertVerificationError as error:
        raise Misconfigured(f"{endpoint}: its certificate is not valid: {error.verify_message}") from error
    except (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError):
        # An instance that stops closes its connections, too.
        raise
    except ssl.SSLError as error:
        raise Misconfigured(f"{endpoint} is declared with TLS, and does not speak it ({error.reason})") from error


def most_telling(failures: Iterable[OSError]) -> OSError:
    """A wrong setting goes before an endpoint that is down: it would fail there, too."""
    by_kind = sorted(failures, key=lambda failure: not isinstance(failure, Misconfigured))
    return by_kind[0] if by_kind else Misconfigured("the service has no endpoint")
