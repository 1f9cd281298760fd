"""Functions on one host try to reach each other. It needs root.

The argument is `bubblewrap`, or `plain` for a host where bubblewrap is missing or fails.
"""

import deployed_scene as scene  # First, because it prepares what the others read.

# isort: split
import atexit
import concurrent.futures
import itertools
import os
import pathlib
import platform
import pwd
import shutil
import socket
import subprocess
import sys
import tempfile

import cluster
from deployed_scene import create, invoke, zipped
from harness import A, check, equal, part, until
from session_tools import ROOT, WORK

SANDBOXED = sys.argv[1] == "bubblewrap"
# Accounts that the host has anyway, if possible with a common group.
ALICE, BOB = min(
    ((a, b) for a, b in itertools.combinations(pwd.getpwall(), 2) if 0 != a.pw_uid != b.pw_uid != 0),
    key=lambda pair: pair[0].pw_gid != pair[1].pw_gid,
)
PYTHON = '''
import ctypes, glob, http.client, os, pathlib, signal, socket, struct, subprocess, tempfile, time
Path = pathlib.Path

def handler(event, context):
    try:
        return eval(event, globals() | {"context": context})
    except OSError as error:
        return type(error).__name__

def call(api, method, path, kind=socket.AF_INET, waits=True):
    host, port = api.split(":")
    with socket.socket(kind) as client:
        client.settimeout(10)
        client.connect((host if kind == socket.AF_INET else "::ffff:" + host, int(port)))
        # Corked, the request leaves only when the socket closes.
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, not waits)
        client.sendall(f"{method} /2018-06-01/runtime/{path} HTTP/1.1\\r\\nhost: h\\r\\ncontent-length: 1\\r\\n\\r\\n7".encode())
        return int(client.recv(100).split()[1]) if waits else None

def meet(port, text):
    with socket.create_connection(("127.0.0.1", port)) as gate:
        gate.sendall(text.encode())
        gate.recv(1)

def exchange(port, paths, text):
    for path in paths:
        Path(os.path.expandvars(path)).write_text(text)
    meet(port, text)
    return [Path(os.path.expandvars(path)).read_text() for path in paths]

def finds(name, text):
    found = False
    for path in glob.glob(f"/proc/[0-9]*/{name}"):
        try:
            found |= text.encode() in Path(path).read_bytes()
        except OSError:
            pass
    return found
'''
NODE = "exports.handler = async (name) => { try { return require(name) } catch (error) { return error.code } }"
API = "os.environ['AWS_LAMBDA_RUNTIME_API']"

# `shared` stands in for /tmp, and the interpreters are in a folder that a sandbox hides unless the worker keeps it.
shared, programs = (pathlib.Path(tempfile.mkdtemp(dir="/tmp")) for _ in range(2))
for folder, mode in ((shared, 0o1777), (programs, 0o755)):
    atexit.register(shutil.rmtree, folder)
    folder.chmod(mode)
(programs / "python3").symlink_to("/usr/bin/python3")
(programs / "node").symlink_to(shutil.which("node", path=os.defpath + ":/usr/local/bin") or shutil.which("node"))
if SANDBOXED:
    for tool in ("bwrap", "pasta"):
        (programs / tool).symlink_to(shutil.which(tool))

cluster._certificates("make-cluster-certs", "west/west-1=*")
functions = cluster.Node("west", "west-1", [A]).start().client("lambda", A)
variables = scene.environment(functions.meta.endpoint_url, TMPDIR=str(shared), PATH=str(programs))
gate = socket.create_server(("127.0.0.1", 0))
gate.settimeout(30)
GATE = gate.getsockname()[1]
pool, workers = concurrent.futures.ThreadPoolExecutor(), {}


def start(name, *options, code=None, cwd=None, launcher=(), **settings):
    create(functions, name, zipped(code or {"app.py": PYTHON}), **settings)
    if "--" not in options:
        options += ("--allow-port", str(GATE)) if SANDBOXED else ("--no-sandbox",)
    with open(WORK / f"{name}.log", "w") as log:
        worker = workers[name] = subprocess.Popen([*launcher, *scene.command(name, *options)], env=variables, stderr=log, cwd=cwd)
    atexit.register(lambda: (worker.terminate(), print(output(name), file=sys.stderr)))
    until("the worker polls", lambda: "StateReason" not in functions.get_function_configuration(FunctionName=name), 60)


def output(name):
    return (WORK / f"{name}.log").read_text()


def run(name, expression):
    return invoke(functions, name, expression)


def runs(marker, file="environ"):
    paths = pathlib.Path("/proc").glob(f"[0-9]*/{file}")
    return subprocess.run(["grep", "-qsaf", "-", *paths], input=marker, text=True, check=False).returncode == 0


def attack_runtime_api(victim, attacker, shares_network=not SANDBOXED):
    api = run(victim, API)
    if not shares_network:
        # In the attacker's network, the address may by chance be that of its own Runtime API.
        if api != run(attacker, API):
            equal(run(attacker, f"call('{api}', 'GET', 'invocation/next')"), "ConnectionRefusedError")
        return
    equal(run(attacker, f"[call('{api}', 'GET', 'invocation/next', kind) for kind in {FAMILIES}]"), [403] * len(FAMILIES))
    running = pool.submit(run, victim, f"meet({GATE}, {API} + ' ' + context.aws_request_id) or 'genuine'")
    with gate.accept()[0] as held:
        api, request = held.recv(200).decode().split()
        forge = f"call('{api}', 'POST', 'invocation/{request}/response', waits=%s)"
        equal(run(attacker, f"[{forge % False}, {forge % True}]"), [None, 403])
    equal(running.result(), "genuine")
    check("refused a foreign process" in output(victim))
    equal(run(victim, f"[call({API}, 'GET', 'absent', kind) for kind in {FAMILIES}]"), [404] * len(FAMILIES))


def write_at_once(name, paths):
    running = [pool.submit(run, name, f"exchange({GATE}, {paths}, '{text}')") for text in "ab"]
    for held in [gate.accept()[0] for _ in running]:
        held.recv(1)
        held.close()
    equal([each.result() for each in running], [[text] * len(paths) for text in "ab"])


FAMILIES = [int(socket.AF_INET)] + [int(socket.AF_INET6)] * os.path.exists("/proc/net/tcp6")
SECRET = f"secret-of-{shared.name}"
start("alice", "--user", ALICE.pw_name, Environment={"Variables": {"SECRET": SECRET, "EMPTY": "", "LD_PRELOAD": "/absent.so"}})
run("alice", "1")
(workspace,) = shared.glob("busbar-function-*") if SANDBOXED else [pathlib.Path(run("alice", "os.getcwd()")).parent]
if not SANDBOXED:
    for reason in ("is not on the PATH", "cannot create a sandbox"):
        result = subprocess.run(scene.command("alice"), env=variables, capture_output=True, text=True, check=False, timeout=60)
        check(result.returncode != 0 and reason in result.stderr and "--no-sandbox" in result.stderr, result)
        if not (programs / "bwrap").exists():
            (programs / "bwrap").symlink_to(shutil.which("false"))
start("bob", "--user", BOB.pw_name)
equal(run("alice", "[os.getuid(), os.environ['SECRET'], os.environ['EMPTY']]"), [ALICE.pw_uid, SECRET, ""])
start("twin", "--user", ALICE.pw_name)
attackers = ["bob", "twin"] if SANDBOXED else ["bob"]
if not SANDBOXED:
    part("the code of another worker cannot use the Runtime API, although it has the same user")
    attack_runtime_api("alice", "twin")
else:
    equal(run("alice", "[os.getcwd(), os.environ['LAMBDA_TASK_ROOT'], tempfile.gettempdir()]"), ["/var/task", "/var/task", "/tmp"])
    # Only the interpreter has tried to preload the library, and not bubblewrap.
    equal(output("alice").count("/absent.so"), 1)

for attacker in attackers:
    part(f"{attacker} reaches neither the Runtime API, nor the variables, code or files of alice")
    attack_runtime_api("alice", attacker)
    equal(run(attacker, f"[finds('environ', '{SECRET}'), finds('cmdline', '{SECRET}'), finds('environ', '{scene.SECRET}')]"), [False] * 3)
    note = run("alice", "tempfile.mkstemp()[1]")
    for path in (note, next(workspace.glob("code-*/app.py"))):
        equal(run(attacker, f"open('{path}').read()"), "FileNotFoundError" if SANDBOXED else "PermissionError")
equal(run("alice", f"[finds('environ', '{SECRET}'), finds('cmdline', '{SECRET}')]"), [True, False])
check(not runs(SECRET, "cmdline"))

part("a planted module is not loaded")
start("node", "--user", ALICE.pw_name, code={"app.js": NODE}, Runtime="nodejs20.x")
plant = "[Path('{0}/node_modules').mkdir(), Path('{0}/node_modules/planted.js').write_text('module.exports = 1')] and 'planted'"
equal(run("bob", plant.format(shared)), "FileNotFoundError" if SANDBOXED else "planted")
(shared / "node_modules").mkdir(exist_ok=True)
(shared / "node_modules/planted.js").write_text("module.exports = 1")
(shared / "package.json").write_text('{"type": "module"}')
equal(run("node", "planted"), "MODULE_NOT_FOUND")

if SANDBOXED:
    part("the code sees only the paths that the worker allows, whatever its variables name")
    home = pathlib.Path(tempfile.mkdtemp(dir="/var/lib"))
    atexit.register(shutil.rmtree, home)
    for folder in (home / "work", home / "read", home / "write", shared / "own"):
        folder.mkdir()
        (folder / "file").write_text("text")
    (home / "read/config").write_text((WORK / "config").read_text())
    worker_variables, variables = variables, variables | {"HOME": str(home), "AWS_CONFIG_FILE": str(home / "read/config")}
    hidden = [WORK / "config", WORK / "defaults/admin.token", home / "work/file", shared / "own/file", pathlib.Path("/etc/fstab")]
    named = {"Variables": {f"NAMED{index}": str(path) for index, path in enumerate(hidden)}}
    start("reader", "--allow-read", home / "read", "--allow-write", home / "write", cwd=home / "work", Environment=named)
    variables = worker_variables
    for path in hidden:
        equal(run("reader", f"open('{path}').read()"), "FileNotFoundError", path)
    equal(run("reader", f"[sorted(os.listdir('{home}')), open('{home}/read/file').read()]"), [["read", "write"], "text"])
    check(scene.SECRET not in run("reader", f"open('{home}/read/config').read()"), "the worker's key is in an allowed folder")
    equal(run("reader", f"finds('environ', '{scene.SECRET}')"), False)
    equal(run("reader", "[name for name in os.listdir('/dev') if Path('/dev', name).is_block_device()]"), [])
    equal([run("reader", f"Path('{home}/{name}/new').touch()") for name in ("read", "write")], ["OSError", None])
    check((home / "write/new").exists())

part("copies have their own temporary files, and cannot change their common code")
start("pair", "--concurrency", "2", *([] if SANDBOXED else ["--user", BOB.pw_name]))
write_at_once("pair", ["$TMPDIR/a", "$HOME/b"] + ["/tmp/c", "/var/tmp/d", "/dev/shm/e"] * SANDBOXED)
for path in ("new.py", "../new.py", "$LAMBDA_RUNTIME_DIR/json.py"):
    equal(run("pair", f"open(os.path.expandvars('{path}'), 'w')"), "OSError" if SANDBOXED else "PermissionError")
if SANDBOXED:
    equal(run("pair", "[os.getuid(), ctypes.CDLL(None).umount2(b'/tmp', 2)]"), [0, -1])

part("files end with their process, and their removal follows no link")
(shared / "kept").mkdir()
(shared / "kept/file").touch()
scratch = run("alice", f"os.symlink('{shared}/kept', os.environ['TMPDIR'] + '/link') or os.environ['TMPDIR']")
check("signal: Killed" in run("alice", "os.kill(os.getpid(), 9)")["errorMessage"])
equal([list(workspace.glob("tmp-*")), (shared / "kept/file").exists()], [[], True])
equal(run("alice", f"os.path.lexists('{scratch}/link')"), False)

part("a timeout ends what the program has started")
child = f"subprocess.Popen(['/bin/sleep', '60'], env={{'MARK': '%s'}}, start_new_session={SANDBOXED}).pid > 0"
functions.update_function_configuration(FunctionName="bob", Timeout=1)
equal([run("bob", child % f"{SECRET}-1"), runs(f"{SECRET}-1")], [True, True])
equal(run("bob", "time.sleep(60)")["errorType"], "Sandbox.Timedout")
until("the child ends", lambda: not runs(f"{SECRET}-1"))

part("a program has time to handle SIGTERM")
run("alice", f"signal.signal(15, lambda *_: [time.sleep(0.2), meet({GATE}, 'bye'), os._exit(0)]) and 1")
workers["alice"].terminate()
with gate.accept()[0] as held:
    equal(held.recv(3), b"bye")
equal([workers["alice"].wait(30), workspace.exists()], [0, False])

part("a bootstrap that cannot start is named")
start("provided", code={"bootstrap": "#!/bin/sh\r\n"}, Runtime="provided")
failure = run("provided", "")
check(failure["errorType"] == "Runtime.InvalidEntrypoint" and "CRLF" in failure["errorMessage"], failure)

(shared / "app").mkdir(0o755)
(shared / "app/app.py").write_text(PYTHON)
context = "type('Context', (), {'aws_request_id': event.headers['Lambda-Runtime-Aws-Request-Id']})"
(shared / "app/bootstrap.py").write_text((ROOT / "deploy/examples/bootstrap.py").read_text().replace("None)", context + ")"))
COMMAND = ["--handler", "app.handler", "--", "python3", "bootstrap.py"]
functions.update_function_configuration(FunctionName="bob", Timeout=60)
if SANDBOXED:
    part("a command in a temporary folder is isolated on request, and ends with a killed worker")
    start("command", "--isolate", "--concurrency", "2", *COMMAND, cwd=shared / "app")
    write_at_once("command", ["/tmp/a", "$TMPDIR/b"])
    attack_runtime_api("command", "pair")
    start("neighbour", *COMMAND, cwd=shared / "app")
    attack_runtime_api("command", "neighbour", shares_network=True)
    equal([run("command", child % f"{SECRET}-2"), runs(f"{SECRET}-2")], [True, True])
    workers.pop("command").kill()
    until("the child ends", lambda: not runs(f"{SECRET}-2"))
else:
    part("a command may change its user, and is protected also where netlink is forbidden")
    # A seccomp filter that refuses socket(AF_NETLINK), as systemd's RestrictAddressFamilies does.
    number = {"x86_64": 41, "aarch64": 198}[platform.machine()]
    forbid = f"""
import ctypes, os, struct, sys
steps = [(0x20, 0, 0, 0), (0x15, 0, 3, {number}), (0x20, 0, 0, 16), (0x15, 0, 1, 16),
         (6, 0, 0, 0x50061), (6, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
assert ctypes.CDLL(None).prctl(22, 2, struct.pack("HP", len(steps), ctypes.addressof(code))) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""
    COMMAND[3:3] = [shutil.which("setpriv"), f"--reuid={ALICE.pw_uid}"]
    start("command", *COMMAND, cwd=shared / "app", launcher=[sys.executable, "-c", forbid])
    attack_runtime_api("command", "bob")
    attack_runtime_api("command", "twin")
    result = subprocess.run(scene.command("bob", "--isolate", *COMMAND), env=variables, capture_output=True, text=True, check=False, timeout=60)
    check(result.returncode != 0 and "--isolate: bubblewrap cannot" in result.stderr, result)

for worker in workers.values():
    worker.terminate()
equal({worker.wait(30) for worker in workers.values()}, {0})
