"""A Mosquitto broker on loopback with its own configuration, and its clients. It keeps its port, and ends with the script.

    broker = Broker(folder, tls=True, users={"busbar": "secret"}, acl="user busbar\\ntopic read shop/#").start()
    commands = broker.subscribe("shop/+/command")
    broker.publish("shop/1/command", "defrost")
    commands.wait_for(1)

The test's own clients use a second listener without TLS, and a user of their own that may use every topic.
"""

import os
import pathlib
import shutil
import socket
import subprocess
from collections.abc import Iterable, Mapping

import free_ports
from harness import SLOWDOWN, check, equal, until

# deploy/test unpacks the package unless it is installed.
_UNPACKED = pathlib.Path(__file__).resolve().parents[3] / ".build-tools/mosquitto/usr"
PATH = f"{os.environ['PATH']}:/usr/sbin:{_UNPACKED}/sbin:{_UNPACKED}/bin"
BROKER, _PASSWD = (shutil.which(name, path=PATH) or name for name in ("mosquitto", "mosquitto_passwd"))
VERSIONS = {"5": "mqttv5", "3.1.1": "mqttv311"}
_OWN_USER, _OWN_PASSWORD = "scenario", "the-password-of-the-scenario"
_WITH_SCRIPT = ["setpriv", "--pdeathsig", "KILL"]
_NEW_CERTIFICATE = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30"


class Broker:
    """`tls` serves a certificate for `names`, issued by `authorities`. `certificates` demands one of each client, whose common name is
    its user. `users` maps names to passwords. `settings` are further lines of mosquitto.conf; they may be changed before a start.
    Another `host` is for a script with a network of its own."""

    def __init__(
        self, folder: str | pathlib.Path, *, tls: bool = False, names: str = "DNS:localhost,IP:127.0.0.1", certificates: bool = False,
        users: Mapping[str, str] | None = None, acl: str | None = None, persistence: bool = False, settings: Iterable[str] = (),
        host: str = "127.0.0.1",
    ) -> None:
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True)
        self.tls, self.certificates, self.users, self.acl = tls or certificates, certificates, users, acl
        self.persistence, self.settings, self.host = persistence, list(settings), host
        self.port, self.own_port = free_ports.reserve(), free_ports.reserve()
        self.url = f"{'mqtts' if self.tls else 'mqtt'}://{host}:{self.port}"
        self.authorities, self.log_file = self.folder / "ca.pem", self.folder / "log"
        self.process: subprocess.Popen[bytes] | None = None
        # For the listener at `url`. In `settings`, such a line would open a further listener, on port 1883 of all interfaces.
        self.listener_settings: list[str] = []
        self._subscribers = 0
        if self.tls:
            self._run(*_NEW_CERTIFICATE.split(), "-subj", "/CN=Mosquitto CA", "-keyout", "ca.key", "-out", "ca.pem")
            self.issue("broker", f"subjectAltName={names}")

    def _run(self, *command: str, data: bytes = b"") -> None:
        result = subprocess.run(command, cwd=self.folder, input=data, capture_output=True, timeout=120 * SLOWDOWN, check=False)
        check(result.returncode == 0, command, result.stdout, result.stderr)

    def issue(self, name: str, extension: str = "extendedKeyUsage=clientAuth") -> tuple[pathlib.Path, pathlib.Path]:
        """Returns the files of a new certificate and its key."""
        self._run(
            *_NEW_CERTIFICATE.split(), "-CA", "ca.pem", "-CAkey", "ca.key", "-subj", f"/CN={name}", "-keyout", f"{name}.key",
            "-out", f"{name}.pem", "-addext", "basicConstraints=CA:FALSE", "-addext", extension,
        )
        return self.folder / f"{name}.pem", self.folder / f"{name}.key"

    def _configuration(self) -> list[str]:
        # Without `user`, root would become a user that cannot read the folder. By default, a session keeps only 1,000 messages.
        lines = ["user root", "log_dest stderr", "max_queued_messages 0", "set_tcp_nodelay true"]
        # With settings for each listener, versions 2.0.12 to 2.0.22 drop all messages for a client that is not connected.
        lines += ["per_listener_settings false", f"allow_anonymous {str(self.users is None).lower()}"]
        lines += [f"log_type {kind}" for kind in ("error", "warning", "notice", "information", "subscribe", "unsubscribe")]
        if self.persistence:
            lines += ["persistence true", f"persistence_location {self.folder}/"]
        lines += [*self.settings, f"listener {self.port} {self.host}", *self.listener_settings]
        if self.tls:
            lines += ["cafile ca.pem", "certfile broker.pem", "keyfile broker.key"]
        if self.certificates:
            lines += ["require_certificate true", "use_identity_as_username true"]
        if self.users is not None:
            users: dict[str, str] = {**self.users, _OWN_USER: _OWN_PASSWORD}
            (self.folder / "passwords").write_text("".join(f"{name}:{password}\n" for name, password in users.items()))
            self._run(_PASSWD, "-U", "passwords")
            lines.append("password_file passwords")
        if self.acl is not None:
            (self.folder / "acl").write_text(f"{self.acl}\nuser {_OWN_USER}\ntopic readwrite #\n")
            lines.append("acl_file acl")
        return [*lines, f"listener {self.own_port} 127.0.0.1"]

    def start(self) -> "Broker":
        """Waits until it listens. The calling thread must live as long as the broker is to."""
        (self.folder / "mosquitto.conf").write_text("\n".join(self._configuration()) + "\n")
        with self.log_file.open("a") as log:
            command = [*_WITH_SCRIPT, BROKER, "-c", "mosquitto.conf"]
            self.process = subprocess.Popen(command, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        until("Mosquitto listens", self._is_listening, 60)
        return self

    def _is_listening(self) -> bool:
        check(self.process and self.process.poll() is None, "Mosquitto has ended:", self.log()[-4000:])
        # It opens this listener last.
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.own_port)) == 0

    def stop(self) -> None:
        """With `persistence`, this saves the sessions."""
        assert self.process
        # It answers only after it has trapped the signal.
        self.publish("stopping", "")
        self.process.terminate()
        equal(self.process.wait(60 * SLOWDOWN), 0, "status of Mosquitto")

    def kill(self) -> None:
        assert self.process
        self.process.kill()
        self.process.wait()

    def log(self) -> str:
        """The log of all starts."""
        return self.log_file.read_text(errors="replace")

    def subscriptions(self, topic_filter: str) -> list[str]:
        """The client id of each SUBSCRIBE to this filter so far, in order."""
        lines = [line.split(" ", 3) for line in self.log().splitlines()]
        return [words[1] for words in lines if words[2:] in ([qos, topic_filter] for qos in "012")]

    def client_options(self, protocol: str = "5") -> list[str]:
        """The options of mosquitto_pub and mosquitto_sub for the test's own listener."""
        return ["-h", "127.0.0.1", "-p", str(self.own_port), "-u", _OWN_USER, "-P", _OWN_PASSWORD, "-V", VERSIONS[protocol], "-q", "1"]

    def publish(self, topic: str, payload: str | bytes, *options: str) -> None:
        """Returns when the broker has acknowledged the message. The option `-r` retains it."""
        data = payload.encode() if isinstance(payload, str) else payload
        self._run("mosquitto_pub", *self.client_options(), "-t", topic, "-s" if data else "-n", *options, data=data)

    def publish_lines(self, topic: str, payloads: Iterable[str]) -> None:
        """Publishes fewer than 65,536 messages over one connection, and returns when the broker has acknowledged all."""
        self._run("mosquitto_pub", *self.client_options(), "-t", topic, "-l", data="".join(f"{line}\n" for line in payloads).encode())

    def subscribe(self, topic_filter: str, protocol: str = "5") -> "Subscriber":
        """Returns when the broker has the subscription."""
        self._subscribers += 1
        name = f"subscriber-{self._subscribers}"
        subscriber = Subscriber(self.folder / name, [*self.client_options(protocol), "-t", topic_filter, "-i", name, "-c"])
        until(f"{name} has subscribed", lambda: name in self.subscriptions(topic_filter), 60)
        return subscriber


class Subscriber:
    """mosquitto_sub, with a persistent session."""

    def __init__(self, file: pathlib.Path, options: list[str]) -> None:
        self.file = file
        with file.open("w") as out:
            self.process = subprocess.Popen([*_WITH_SCRIPT, "mosquitto_sub", *options, "-F", "%t %x"], stdin=subprocess.DEVNULL, stdout=out)

    def messages(self) -> list[tuple[str, bytes]]:
        """The topic and payload of each message so far."""
        lines = [line.rpartition(" ") for line in self.file.read_text().split("\n")[:-1]]
        return [(topic, bytes.fromhex(payload)) for topic, _, payload in lines]

    def wait_for(self, count: int) -> list[tuple[str, bytes]]:
        until(f"mosquitto_sub has {count} messages", lambda: len(self.messages()) >= count, 60)
        return self.messages()

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()
