"""The machines of the soak test. Each has its own network and clock, and the package's addresses on its own loopback."""

import json
import os
import shutil
import subprocess
import time
from pathlib import Path

import clock
import cluster
import defaults
import harness
import namespaces
import webhook

WORK, CERTS = Path(harness.WORK), Path(cluster.CERTS)
API, PEERS, ENROLLMENT = "http://127.0.0.1:8080", 7401, 7410
# Only a failure waits this long, so it can be far beyond what a busy machine needs.
PATIENCE = 300
# Commands find their token in the configuration.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "BUSBAR_ADMIN"))}


def wait_until_empty(problems):
    """Waits until a function returns no problems, or fails with the last ones."""
    deadline = time.monotonic() + PATIENCE
    while found := problems():
        harness.check(time.monotonic() < deadline, f"after {PATIENCE} s:", *(f"\n  {problem}" for problem in found))
        time.sleep(0.5)


def wait(what, condition):
    wait_until_empty(lambda: [] if condition() else [f"still waiting until {what}"])


def last_words(file):
    log = file.read_text(errors="replace")
    return f"{file} has:\n" + (log.partition(" crashed:\n")[2][:800] or log[-800:])


class Machine(cluster.Node):
    """A node of a cell. `extra` has its settings beyond those of a new installation."""

    def __init__(self, number, cell, name, program):
        super().__init__(cell, name, [])
        self.program, self.place, self.clock = program, namespaces.Place(number), clock.Own(f"{name}.clock")
        self.ports = {"api": 8080, "admin": 9090, "peers": PEERS}
        self.file, self.data = Path(self.directory, "busbar.yaml"), Path(self.directory, "data")
        self.identities, self.ring = self.data / "identities.json", self.data / "gossip.keys"
        self.sealing_key = defaults._secret_file(f"{cell}.sealing")
        self.is_meant_to_run = False

    @property
    def peer_address(self):
        return f"{self.place.host}:{PEERS}"

    @property
    def configuration(self):
        value = super().configuration
        del value["accounts"], value["stopTimeoutSeconds"], value["peers"]["reloadSeconds"]
        value["peers"]["host"] = self.place.host
        value["admin"]["users"] = defaults.admin_users()
        value.setdefault("identities", {"file": str(self.identities), "sealingKeyFile": str(self.sealing_key)})
        return {name: section for name, section in value.items() if section is not None}

    def wipe(self, ring=None):
        shutil.rmtree(self.data, ignore_errors=True)
        self.data.mkdir(0o700)
        if ring:
            self.ring.touch(0o600)
            self.ring.write_text(ring)

    def launch(self):
        """In a session of its own: Linux shares a busy processor among sessions, and the nodes stand for separate machines."""
        command = [self.program, "serve", "--config", self._write_configuration()]
        # The clock's library makes each reading a system call, which provokes a crash of version 0.2.0.
        variables = ENVIRONMENT | (self.clock.variables if self.program == cluster.BUSBAR else {})
        self.starts += 1
        self.log_file = Path(self.directory, f"log-{self.starts}")
        with self.place, self.log_file.open("w") as log:
            self.process = webhook.spawn(command, env=variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.is_meant_to_run = True

    def start(self):
        self.launch()
        wait(f"{self.name} lives", self._is_serving)

    def _is_serving(self):
        self.check_process()
        return self.responds("/livez")

    def check_process(self):
        if self.is_meant_to_run and self.process.poll() is not None:
            raise AssertionError(f"{self.name} ended with {self.process.returncode}; {last_words(self.log_file)}")

    def responds(self, path):
        try:
            with self.place:
                return harness.page(path, self.admin_url)[0] == 200
        except OSError:
            return False

    def view(self):
        try:
            with self.place:
                return self.get("/cell")
        except OSError:
            return {}

    def kill(self):
        self.is_meant_to_run = False
        super().kill()

    def stop(self):
        self.is_meant_to_run = False
        super().stop()

    def attempt(self, *arguments, **variables):
        """Runs a command on this machine, and records it with its output."""
        words = [str(word) for word in arguments]
        with self.place:
            result = subprocess.run(
                [self.program, *words], env=ENVIRONMENT | variables, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                timeout=2 * PATIENCE, check=False, start_new_session=True,
            )
        with (WORK / "commands.log").open("a") as log:
            print(f"{time.strftime('%T')} {self.name}$ busbar", *words, f"-> {result.returncode}", file=log)
            print(result.stdout + result.stderr, file=log)
        return result

    def ask(self, *arguments):
        """Like `attempt`, for commands that take the node's configuration."""
        return self.attempt(*arguments, "--config", self.file)

    def run(self, *arguments):
        return succeeded(self.ask(*arguments))

    def add_tenant(self, account):
        made = json.loads(self.run("tenant", "add", account, "--json"))
        return made["accessKeyId"], made["secretAccessKey"]

    def process_figures(self):
        folder = Path(f"/proc/{self.process.pid}")
        # Mapped files are the kernel's cache, not the node's memory.
        kilobytes = int((folder / "status").read_text().split("RssAnon:")[1].split()[0])
        return {"memory": kilobytes << 10, "descriptors": len(os.listdir(folder / "fd"))}

    def disk_use(self):
        """Without the history, the audit log and the cell's log, which fill up to their configured sizes over days."""
        command = ["du", "-sk", "--exclude=history", "--exclude=audit", "--exclude=cell", self.data]
        # The status is 1 if a file is deleted meanwhile.
        return int(subprocess.run(command, env=ENVIRONMENT, capture_output=True, check=False).stdout.split()[0]) << 10


class Edge(Machine):
    """Runs the configuration that `busbar join` writes."""

    def _write_configuration(self):
        return self.file

    def enroll(self, inviter, account):
        """Makes this a new machine. Returns its access key."""
        for path in Path(self.directory).iterdir():
            if path.is_dir():
                shutil.rmtree(path)
            elif not path.name.startswith("log-"):
                path.unlink()
        token = inviter.run("edge", "invite", "--account", account, "--name", self.name).strip()
        printed = self.run("join", token, "--data", self.data)
        settings = {"log": {"format": "json"}, "store": cluster.Node.configuration.fget(self)["store"]}
        self.file.write_text(self.file.read_text() + "".join(f"{name}: {json.dumps(value)}\n" for name, value in settings.items()))
        self.start()
        return tuple(printed.split(f"{name}=")[1].split()[0] for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"))


def succeeded(result):
    harness.check(result.returncode == 0, "busbar", *result.args[1:], f"exits with {result.returncode}:", result.stdout, result.stderr)
    return result.stdout
