"""A node of `busbar init` in a folder of the test, for the fixtures that keep all its files."""

import atexit
import json
import os
import pathlib
import re
import ssl
import subprocess
import urllib.request

import cluster
import free_ports
import harness
import operator_commands
from console_scene import Tenant, fetch
from harness import check, equal, until

WORK = pathlib.Path(harness.WORK)


def busbar(*words, **options):
    return operator_commands.busbar(None, *map(str, words), stdin=subprocess.DEVNULL, **options)


def trust(authority):
    """Makes commands, boto3 and urllib trust this CA. The urllib of Python 3.13 reads SSL_CERT_FILE only at its first request."""
    os.environ["SSL_CERT_FILE"] = os.environ["AWS_CA_BUNDLE"] = authority
    context = ssl.create_default_context(cafile=authority)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    urllib.request.install_opener(urllib.request.build_opener(urllib.request.HTTPSHandler(context=context)))


class Site:
    """The files and the process of an installed node."""

    def __init__(self, name, host="127.0.0.1"):
        self.path = WORK / name
        self.config, self.log = self.path / "etc/hub.yaml", WORK / f"log-{name}"
        self.ports = free_ports.reserve_all(["api", "admin", "peer", "gossip", "enrollment"])
        self.origin, self.token = f"https://{host}:{self.ports['api']}", None
        self.places = ["--config", self.config, "--data", self.path / "data"]
        self.listeners = [
            "--listen", f"127.0.0.1:{self.ports['api']}", "--admin-listen", f"127.0.0.1:{self.ports['admin']}",
            "--gossip-port", self.ports["gossip"],
        ]

    def __call__(self, *words, **options):
        return busbar(*words, "--config", self.config, **options)

    def json(self, *words):
        return json.loads(self(*words, "--json"))

    def admin(self, path, token=None, status=200):
        """Asks the admin API, which costs far less than a command."""
        found, _, text = fetch(f"http://127.0.0.1:{self.ports['admin']}{path}", headers={"Authorization": f"Bearer {token or self.token}"})
        equal(found, status, text)
        return json.loads(text) if status == 200 else None

    def adapt(self, noted):
        """Replaces the directory and the ports of the node that was kept."""
        ports = {str(noted["ports"][name]): str(port) for name, port in self.ports.items()}
        text = self.config.read_text().replace(noted["path"], str(self.path))
        self.config.write_text(re.sub(r"(?<=[: ])\d{4,5}\b", lambda number: ports.get(number[0], number[0]), text))

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(
                [cluster.BUSBAR, "serve", "--config", self.config], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=cluster.HAS_OWN_SESSION,
            )
        atexit.register(self.process.kill)
        until("the node serves", self._is_ready, 60)
        trust(str(self.config.with_name("hub.ca.pem")))

    def _is_ready(self):
        check(self.process.poll() is None, self.log.read_text()[-3000:])
        try:
            return harness.page("/readyz", f"http://127.0.0.1:{self.ports['admin']}")[0] == 200
        except OSError:
            return False

    def stop(self):
        cluster.stop_all([self])

    def kill(self):
        self.process.kill()
        self.process.wait()

    def tenant(self, account, key):
        tenant = Tenant(self, account, tuple(key))
        tenant.origin = self.origin
        return tenant
