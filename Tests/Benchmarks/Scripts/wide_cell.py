"""The cells of the wide cases of the benchmark `scale`, as `init` and `join` make them: with TLS, and with encrypted stores."""

import json
import os
import subprocess
import urllib.request
from pathlib import Path
from typing import Any

from end_to_end_servers import Servers, free_ports

HOST: str = "127.0.0.1"
ACCOUNT: str = "111122223333"
LIMITS: dict[str, int] = {
    "eventBusesPerAccount": 100_000, "rulesPerBus": 100_000, "targetsPerRule": 100, "queuesPerAccount": 100_000, "catalogMegabytes": 1_024,
}


class Cell:
    """A cell of one member."""

    def __init__(self, servers: Servers, program: str, name: str) -> None:
        self.servers: Servers = servers
        self.program: str = program
        self.name: str = name
        self.file: Path = servers.folder / f"{name}.yaml"
        self.api, self.admin, self.peers, self.gossip, self.enrollment = free_ports(1, 5)["n0"]

    def run(self, *arguments: object, variables: dict[str, str] | None = None, status: int = 0) -> str:
        """Runs a command without the user's own credentials. Raises OSError unless it ends with `status`."""
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "BUSBAR_"))} | (variables or {})
        command = [self.program, *map(str, arguments)]
        result = subprocess.run(command, cwd=self.servers.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if result.returncode != status:
            raise OSError(f"`busbar {' '.join(command[1:3])}` ended with {result.returncode}: {result.stdout[-300:]}{result.stderr[-600:]}")
        return result.stdout + result.stderr if status else result.stdout

    def operate(self, *arguments: object) -> str:
        """Runs a command as the operator."""
        return self.run(*arguments, "--config", self.file)

    def found(self) -> None:
        ports = ["--peer-port", self.peers, "--gossip-port", self.gossip, "--enrollment-port", self.enrollment]
        self._install("init", "--address", HOST, "--cell", self.name, *ports)

    def join(self, first: "Cell") -> None:
        invitation: str = self.servers.wait_until(lambda: first.operate("cell", "invite", "--new-cell", self.name))
        self._install("join", max(invitation.split(), key=len), "--address", f"{HOST}:{self.peers}", "--gossip-port", self.gossip)

    def add_tenant(self) -> dict[str, Any]:
        return dict(json.loads(self.servers.wait_until(lambda: self.operate("tenant", "add", ACCOUNT, "--json"))))

    def start(self) -> None:
        """Returns when the node is ready."""
        with (self.servers.folder / "servers.log").open("ab") as log:
            self.servers.processes[self.name] = subprocess.Popen([self.program, "serve", "--config", self.file], stdout=log, stderr=log)
        self.servers.wait_until(self._is_ready)

    def stop(self) -> None:
        self.servers.processes[self.name].terminate()
        if self.servers.processes[self.name].wait(120):
            raise OSError(f"the node of {self.name} did not stop cleanly")
        del self.servers.processes[self.name]

    def _install(self, *arguments: object) -> None:
        self.operate(*arguments, "--data", self.servers.folder / self.name, "--listen", f"{HOST}:{self.api}", "--admin-listen", f"{HOST}:{self.admin}")
        with self.file.open("a") as file:
            file.write(f"limits: {json.dumps(LIMITS)}\n")
        self.start()

    def _is_ready(self) -> bool:
        with urllib.request.urlopen(f"http://{HOST}:{self.admin}/readyz", timeout=30):
            return True
