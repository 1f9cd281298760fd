"""Hosts with the Debian package, each with its own network, /etc and /var/lib. Commands run unchanged; only sudo and systemctl are stand-ins."""

import atexit
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile

import cluster
import harness
import namespaces
from harness import check, until

ROOT = pathlib.Path(__file__).resolve().parents[3]
WORK = pathlib.Path(harness.WORK)
USER = 64_123
# The capability to read lets the user reach the program in a private folder. access(2), which checks the node's files, ignores it.
CAPABILITIES = "+net_bind_service,+dac_read_search"
AS_USER = f"setpriv --reuid {USER} --regid {USER} --clear-groups --inh-caps {CAPABILITIES} --ambient-caps {CAPABILITIES}"
PROGRAMS = {
    "sudo": f'if [ "$1 $2" = "-u busbar" ]; then shift 2; exec {AS_USER} "$@"; fi\nexec "$@"',
    # The test starts the node, so that it ends with the test.
    "systemctl": 'echo "$*" >/etc/request.new && mv /etc/request.new /etc/request\nwhile [ -e /etc/request ]; do sleep 0.05; done',
}


def prepare(names):
    """Enters the namespaces, in which `names` is the content of /etc/hosts."""
    problem = namespaces.enter()
    check(problem is None, problem)
    (WORK / "hosts").write_text("127.0.0.1 localhost\n" + names)
    subprocess.run(["mount", "--bind", WORK / "hosts", "/etc/hosts"], check=True)
    (WORK / "bin").mkdir()
    (WORK / "bin/busbar").symlink_to(cluster.BUSBAR)
    for name, text in PROGRAMS.items():
        (WORK / "bin" / name).write_text(f"#!/bin/sh\n{text}\n")
        (WORK / "bin" / name).chmod(0o755)
    os.environ["no_proxy"] = "*"


class Host:
    def __init__(self, place):
        self.place, self.root, self.process = place, pathlib.Path(tempfile.mkdtemp(dir=WORK)), None
        self.etc, self.home, self.log = self.root / "etc", self.root / "home", self.root / "node.log"
        for folder in ("etc/busbar", "lib/busbar", "home"):
            (self.root / folder).mkdir(parents=True)
        for name in ("hosts", "ld.so.cache"):
            shutil.copy(f"/etc/{name}", self.etc)
        (self.etc / "host.conf").write_text("multi on\n")
        (self.etc / "nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files\n")
        (self.etc / "passwd").write_text(f"root:x:0:0::/root:/bin/sh\nbusbar:x:{USER}:{USER}::/var/lib/busbar:/bin/false\n")
        (self.etc / "group").write_text(f"root:x:0:\nbusbar:x:{USER}:\n")
        shutil.copy(ROOT / "deploy/debian/main.yaml", self.etc / "busbar")
        self.run(f"sh {ROOT}/deploy/debian/postinst configure")
        atexit.register(self.kill)

    def start(self, text, **options):
        """Starts a shell command on this host."""
        mounts = f"mount -n --bind {self.root}/lib /var/lib && mount -n --bind {self.etc} /etc"
        # Without /run, the package's script finds no systemd.
        command = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "bash", "-euc", f"mount -n -t tmpfs run /run && {mounts}\n{text}"]
        variables = os.environ | {"PATH": f"{WORK}/bin:{os.environ['PATH']}", "HOME": str(self.home)}
        with self.place:
            return subprocess.Popen(command, cwd=self.home, env=variables, stdin=subprocess.DEVNULL, start_new_session=cluster.HAS_OWN_SESSION, **options)

    def attempt(self, text, seconds=90):
        """Runs commands, and returns their status and both outputs."""
        with (self.root / "out").open("w") as out, (self.root / "err").open("w") as err:
            process = self.start(text, stdout=out, stderr=err)
        until(f"`{text}` ends\n(see {self.log})", lambda: self._serve_systemctl() or process.poll() is not None, seconds)
        return process.returncode, (self.root / "out").read_text(), (self.root / "err").read_text()

    def run(self, text, seconds=90):
        """Runs commands that must succeed, and returns their output."""
        status, out, err = self.attempt(text, seconds)
        check(status == 0, text, out, err, self.log.read_text()[-4000:] if self.log.exists() else "")
        return out

    def _serve_systemctl(self):
        request = self.etc / "request"
        if request.exists():
            verb, _, unit = request.read_text().strip().partition(" busbar@")
            check(verb in ("enable --now", "start", "restart", "stop"), verb)
            if verb in ("restart", "stop"):
                self._stop_unit()
            if verb != "stop" and not self.is_running:
                self._start_unit(unit)
            request.unlink()

    def _start_unit(self, name):
        state = (ROOT / "deploy/systemd/busbar@.service").read_text().split("\nStateDirectory=")[1].splitlines()[0].replace("%i", name)
        folders = "install -d -o busbar -g busbar -m 0700 " + " ".join(f"/var/lib/{folder}" for folder in state.split())
        with self.log.open("a") as log:
            serve = f"exec {AS_USER} --pdeathsig KILL busbar serve --config /etc/busbar/{name}.yaml"
            self.process = self.start(f"{folders}\n{serve}", stdout=log, stderr=log)
        until(f"{name} listens on {self.place.host}", self._is_listening, 60)

    def _is_listening(self):
        check(self.is_running, "the node has ended:", self.log.read_text()[-4000:])
        with self.place, socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", 9090)) == 0

    @property
    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def _stop_unit(self):
        """What `systemctl stop` does. A crash is quicker, and the harder case."""
        self.kill()

    def stop(self):
        """Asks the node to end, which must succeed."""
        try:
            cluster.stop_all([self], 60)
        except AssertionError as failure:
            failure.add_note(self.log.read_text()[-3000:])
            raise

    def kill(self):
        if self.is_running:
            self.process.kill()
            self.process.wait()
