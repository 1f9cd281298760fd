"""The continuous backups of the soak test, and the loss of a whole site."""

import contextlib
import json
import re
import select
import socket
import ssl
import subprocess
import threading
import time
from datetime import datetime

import buckets
import cluster
import namespaces
import webhook
from harness import check
from soak_machines import ENVIRONMENT, WORK, succeeded, wait

# The second site has the numbers of the first one's machines, plus this.
DISTANCE = 20


class Front:
    """Serves a store over TLS, as the doctor demands. `settings` are those of the section `offsite` that lead here."""

    def __init__(self, store):
        certificate, key = WORK / "bucket.pem", WORK / "bucket.key"
        options = f"-x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=bucket -addext subjectAltName=IP:{store.host}"
        subprocess.run(["openssl", "req", *options.split(), "-out", certificate, "-keyout", key], check=True, capture_output=True)
        self._store, self._context = store, ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(certificate, key)
        self._listener = socket.create_server((store.host, 0))
        self.settings = {"endpoint": f"https://{store.host}:{self._listener.getsockname()[1]}", "roots": str(certificate)}
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            threading.Thread(target=self._relay, args=self._listener.accept()[:1], daemon=True).start()

    def _relay(self, plain):
        with (
            contextlib.suppress(OSError),
            self._context.wrap_socket(plain, server_side=True) as client,
            socket.create_connection((self._store.host, self._store.port)) as store,
        ):
            while True:
                for source in select.select([client, store], [], [])[0]:
                    # More than a TLS record has, so that nothing stays buffered.
                    if not (data := source.recv(1 << 16)):
                        return
                    (store if source is client else client).sendall(data)


class Offsite:
    """`west` backs up to an S3 store, and `east` to a directory. Each disaster takes a cell to its other site."""

    def __init__(self, world, kind, program=None):
        self._world = world
        store = buckets.Fake(1_000, namespaces.HUB) if kind == "fake" else buckets.KINDS[kind](program, namespaces.HUB)
        self.buckets = {"west": store, "east": buckets.Directory()}
        self._front = Front(store)
        machines = [machine for cell in self.buckets for machine in world.site(cell)]
        self._spare = {machine: namespaces.Place(int(machine.place.host.rpartition(".")[2]) + DISTANCE) for machine in machines}

    def configure(self):
        """Takes effect at the next start of each machine."""
        for cell, bucket in self.buckets.items():
            first = self._world.at(cell)
            for machine in self._world.site(cell):
                machine.extra["offsite"] = bucket.section(standby=[first.place.host, self._spare[first].host])
                machine.extra["offsite"] |= self._front.settings if cell == "west" else {}

    def recovery_point(self, cell):
        """What the cell reports once its backup is current, in seconds since 1970."""
        found = []

        def is_current():
            result = self._world.at(cell).ask("backup", "--status", "--json")
            return not result.returncode and not found.append(json.loads(result.stdout)["recoveryPoint"])

        wait(f"the backup of {cell} is current", is_current)
        return _seconds(found[0])

    def follow(self, cell):
        """Starts a copy at the other site. Returns its process and its data directory."""
        machine, folder = self._world.at(cell), WORK / f"follower-{time.monotonic_ns()}"
        folder.mkdir(0o700)
        text = json.dumps(machine.configuration).replace(str(machine.data), str(folder / "data"))
        (folder / "busbar.yaml").write_text(text)
        (folder / "data").mkdir(0o700)
        (folder / "data/gossip.keys").touch(0o600)
        (folder / "data/gossip.keys").write_text(machine.ring.read_text())
        command = [cluster.BUSBAR, "restore", self.buckets[cell].url, "--config", folder / "busbar.yaml", "--follow"]
        with self._spare[machine], (folder / "log").open("w") as log:
            process = webhook.spawn(command, env=ENVIRONMENT, stdout=log, stderr=log)
        wait("the follower has a recovery point", lambda: process.poll() is not None or "ecovery point" in (folder / "log").read_text())
        check(process.poll() is None, (folder / "log").read_text())
        return process, folder / "data"

    def destroy(self, cell):
        """Kills the machines and wipes their disks. Empty ones with other addresses take their names."""
        world, ring = self._world, self._world.at("door").ring.read_text()
        machines = world.site(cell)
        for machine in machines:
            machine.is_meant_to_run = False
            machine.process.kill()
        for machine in machines:
            machine.kill()
            machine.wipe(ring)
            machine.place, self._spare[machine] = self._spare[machine], machine.place
        for machine in machines:
            machine.extra |= {key: value for key, value in world.settings(machine).items() if key in ("cell", "gossip")}
            machine._write_configuration()

    def promote(self, cell, follower=None):
        """Returns the recovery point."""
        machine = self._world.at(cell)
        if follower:
            process, data = follower
            # The follower's folder stands for the disk of the new machine.
            machine.data.rename(data.with_name("empty"))
            machine.data.symlink_to(data)
        else:
            machine.run("restore", self.buckets[cell].url)
        printed = succeeded(machine.ask("promote"))
        if follower:
            check(process.wait(60) == 0, data.with_name("log").read_text())
            machine.data.unlink()
            data.rename(machine.data)
        return _seconds(re.search(r"recovery point is (\S+)\.", printed)[1])


def _seconds(text):
    return datetime.fromisoformat(text).timestamp()
