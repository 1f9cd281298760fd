"""With BUSBAR_SUPERVISE=1, the process of `busbar serve` outlives crashes and failed starts of its node."""

import atexit
import contextlib
import json
import os
import pathlib
import signal
import subprocess

import cluster
import free_ports
import harness
from cell_members import _loopback
from harness import A, check, equal, part, until

WORK, HOST = pathlib.Path(harness.WORK), _loopback()[0]
FILE, LOG, PORT = WORK / "main.yaml", WORK / "log", free_ports.reserve()
COMMAND = [cluster.BUSBAR, "serve", "--config", FILE]
SETTINGS = {
    "data": str(WORK / "data"), "listeners": [{"port": 0}], "admin": {"host": HOST, "port": PORT}, "encryption": {"enabled": False},
    "accounts": [{"id": A, "keys": [{"id": "AKIAEXAMPLESHOP00000", "secret": "a" * 40}]}],
    "store": {"journalSegmentMegabytes": 4, "journalLimitMegabytes": 64, "minimumFreeMegabytes": 16},
}


def is_ready():
    check(supervisor.poll() is None, LOG.read_text())
    try:
        return harness.page("/readyz", f"http://{HOST}:{PORT}")[0] == 200
    except OSError:
        return False


def node():
    [child] = [pid for file in pathlib.Path(f"/proc/{supervisor.pid}/task").glob("*/children") for pid in file.read_text().split()]
    return int(child)


@atexit.register
def end():
    with contextlib.suppress(ProcessLookupError):
        os.killpg(supervisor.pid, signal.SIGKILL)


part("a node that cannot start is tried again")
FILE.write_text("unknown: 1\n")
with LOG.open("w") as log:
    supervisor = subprocess.Popen(COMMAND, env=os.environ | {"BUSBAR_SUPERVISE": "1"}, stdout=log, stderr=log, start_new_session=True)
until("the failure is logged", lambda: "the node exited with status 1; restarting" in LOG.read_text())
FILE.write_text(json.dumps(SETTINGS))
until("the node serves", is_ready, 60)

part("a killed node is restarted")
os.kill(node(), signal.SIGKILL)
until("the crash is logged", lambda: "was killed by signal 9" in LOG.read_text())
until("the node serves again", is_ready, 60)

part("SIGHUP and SIGTERM reach the node")
last, known = node(), len(LOG.read_text())
supervisor.send_signal(signal.SIGHUP)
until("the node reloads", lambda: "are read again" in LOG.read_text()[known:])
equal(node(), last)
supervisor.terminate()
equal(supervisor.wait(40), 0, "status")
check(not pathlib.Path(f"/proc/{last}").exists(), "the node outlived its supervisor")

part("another value is refused")
refused = subprocess.run(COMMAND, env=os.environ | {"BUSBAR_SUPERVISE": "yes"}, capture_output=True, text=True, timeout=60, check=False)
check(refused.returncode == 1 and "BUSBAR_SUPERVISE must be 0 or 1" in refused.stderr, refused.stderr)
