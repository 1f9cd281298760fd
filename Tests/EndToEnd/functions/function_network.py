"""What deployed code reaches. The argument is the worker's user, `root` or `ordinary`. It needs root.

The outside is a second network namespace. The host has no route when its worker starts.
"""

import by_hand  # noqa: F401 (first, because it prepares what the others read)

# isort: split
import atexit
import hashlib
import json
import os
import pathlib
import shutil
import signal
import socket
import stat
import struct
import subprocess
import sys
import tempfile
import threading

import boto3
import cluster
import namespaces
from deployed_scene import create, invoke, zipped
from harness import REGION, check, equal, part, until
from namespaces import HUB
from session_tools import WORK

CODE = '''
import hashlib, os, socket, ssl, threading, urllib.error, urllib.request

def handler(event, context):
    try:
        return eval(event)
    except OSError as error:
        return type(error).__name__

def greeting(host, port):
    with socket.create_connection((host, port), 30) as client:
        return client.makefile().readline().strip()

def echo(port, megabytes):
    with socket.create_connection(("127.0.0.1", port), 60) as client:
        threading.Thread(target=lambda: (client.sendall(bytes(range(256)) * 4096 * megabytes), client.shutdown(socket.SHUT_WR))).start()
        return hashlib.sha256(client.makefile("rb").read()).hexdigest()

def datagram(host, port, device=b"", waits=True):
    with socket.socket(socket.AF_INET6 if ":" in host else socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(30)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, device)
        client.sendto(b"from the code", (host, port))
        return client.recv(100).decode() if waits else None

def status(path, url=os.environ["AWS_ENDPOINT_URL"], body=None):
    context = ssl.create_default_context(cafile=os.environ.get("AWS_CA_BUNDLE"))
    try:
        return urllib.request.urlopen(url + path, body, context=context, timeout=30).status
    except urllib.error.HTTPError as error:
        return [error.code, error.read().decode()]
'''
SWITCH = [] if sys.argv[1] == "root" else ["setpriv", "--reuid", "61001", "--regid", "61001", "--clear-groups"]
HAS_IPV6 = os.path.exists("/proc/net/if_inet6")
REFUSED = "ConnectionRefusedError"
KEY = {"aws_access_key_id": "AKIANETWORK", "aws_secret_access_key": "a-secret-of-the-network-test"}


def ip(words):
    subprocess.run(["ip", *words.split()], check=True)


def background(work, *arguments):
    threading.Thread(target=work, args=arguments, daemon=True).start()


def family(host):
    return socket.AF_INET6 if ":" in host else socket.AF_INET


def serve(host, name):
    """A server that says its name, and then echoes. Returns its port."""
    server = socket.create_server((host, 0), family=family(host))

    def talk(client):
        with client:
            client.sendall(f"{name}\n".encode())
            while data := client.recv(65_536):
                client.sendall(data)

    def accept():
        while True:
            background(talk, server.accept()[0])

    background(accept)
    return server.getsockname()[1]


def bound(host, port=0):
    server = socket.socket(family(host), socket.SOCK_DGRAM)
    server.bind((host, port))
    return server


def respond(server, response):
    def work():
        while True:
            data, client = server.recvfrom(512)
            server.sendto(response(data), client)

    background(work)


def resolve(query):
    """Every name has the address of the outside."""
    record = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 60, 4) + socket.inet_aton("10.99.0.1")
    return query[:2] + struct.pack("!5H", 0x8180, 1, 1, 0, 0) + query[12:query.index(0, 12) + 5] + record


def start_node(*options):
    words = [cluster.BUSBAR, "dev", "--temporary", "--port", "0", "--json", "--key", "a={aws_access_key_id}:{aws_secret_access_key}".format(**KEY)]
    node = subprocess.Popen([*words, *options], stdout=subprocess.PIPE, cwd=WORK, env=os.environ | {"TMPDIR": str(WORK)})
    atexit.register(node.kill)
    report = json.loads(node.stdout.readline())
    functions = boto3.client("lambda", REGION, endpoint_url=report["endpoint"], **KEY)
    create(functions, "f", zipped({"app.py": CODE}))
    return report, functions


class Worker:
    def __init__(self, functions, url, *options, path=os.environ["PATH"]):
        self.functions, self.log = functions, pathlib.Path(tempfile.mkstemp(dir=WORK)[1])
        variables = {name.upper(): value for name, value in KEY.items()} | {"PATH": f"{own}/bin:{path}", "AWS_REGION": REGION, "TMPDIR": str(own)}
        words = [*SWITCH, cluster.BUSBAR, "function", "run", "--name", "f", "--endpoint", url, *map(str, options)]
        with self.log.open("w") as log:
            self.process = subprocess.Popen(words, env=variables, stderr=log, cwd="/")
        atexit.register(lambda: (self.process.kill(), print(self.log.read_text(), file=sys.stderr)))

    def __enter__(self):
        until("the worker has the code", lambda: self.process.poll() is not None or "loaded version" in self.log.read_text())
        equal(self.process.poll(), None)
        until("the worker polls", lambda: "StateReason" not in self.functions.get_function_configuration(FunctionName="f"))
        return self

    def __exit__(self, failure, *_):
        helpers = self.children()
        self.process.terminate()
        if not failure:
            equal(self.process.wait(60), 0)
            until("its processes end", lambda: not any(map(is_running, helpers)))

    def __call__(self, expression):
        return invoke(self.functions, "f", expression)

    def children(self):
        return [int(pid) for file in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/children") for pid in file.read_text().split()]

    def fails(self, text):
        check(self.process.wait(60) != 0 and text in self.log.read_text(), self.log.read_text())


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] != "Z"
    except OSError:
        return False


def reaches_node(worker):
    """The node has the request, and finds no signature."""
    response = worker("status('/2015-03-31/functions')")
    check("MissingAuthenticationToken" in str(response), response)


equal(namespaces.enter(), None)
ip(f"addr del {HUB}/24 dev hub")
own = pathlib.Path(tempfile.mkdtemp(dir="/tmp"))
atexit.register(shutil.rmtree, own)
(own / "bin").mkdir()
for name, target in (("python3", "/usr/bin/python3"), ("bwrap", shutil.which("bwrap")), ("setpriv", shutil.which("setpriv"))):
    (own / "bin" / name).symlink_to(target)
# These mounts exist only in this test. The device has the mode that udev gives it, which a container may lack.
(own / "resolv.conf").write_text("nameserver 127.0.0.53\n")
subprocess.run(["mount", "--bind", own / "resolv.conf", "/etc/resolv.conf"], check=True)
subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "devices", "/dev/net"], check=True)
os.mknod("/dev/net/tun", stat.S_IFCHR, os.makedev(10, 200))
os.chmod("/dev/net/tun", 0o666)
if SWITCH:
    os.chown(own, 61001, 61001)

report, functions = start_node("--certs", WORK / "dev-certs")
shutil.copyfile(WORK / "dev-certs/ca.pem", own / "ca.pem")
private, allowed, apart = serve("127.0.0.1", "private"), serve("127.0.0.1", "allowed"), serve("127.0.0.2", "apart")
respond(bound("127.0.0.1", allowed), bytes.upper)
respond(bound("127.0.0.53", 53), resolve)
abstract = socket.socket(socket.AF_UNIX)
abstract.bind("\0service")
abstract.listen()

with Worker(functions, report["endpoint"], "--allow-port", allowed, "--allow-port", f"127.0.0.2:{apart}") as worker:
    part("without a route, the code reaches the node's API, but not its admin API")
    reaches_node(worker)
    for path, body in (("/metrics", None), ("/usage", None), ("/tail", b"{}")):
        equal(worker(f"status('{path}', body={body})")[0], 403, path)
    check("deployed code" in worker("status('/metrics')")[1] and "no other host" not in worker.log.read_text())

    part("of loopback, it reaches only the allowed ports and the resolver")
    equal([worker(f"greeting('{host}', {private})") for host in ("127.0.0.1", "localhost", "0.0.0.0")], [REFUSED] * 3)
    equal(worker("socket.socket(socket.AF_UNIX).connect('\\0service')"), REFUSED)
    equal([worker(f"greeting('{host}', {allowed})") for host in ("127.0.0.1", "localhost")], ["allowed"] * 2)
    equal([worker(f"greeting('127.0.0.{last}', {apart})") for last in (2, 1)], ["apart", REFUSED])
    equal(worker(f"echo({allowed}, 16)"), hashlib.sha256(b"allowed\n" + bytes(range(256)) * 4096 * 16).hexdigest())
    equal(worker(f"[datagram('127.0.0.1', {allowed}) for _ in range(300)]"), ["FROM THE CODE"] * 300)
    equal(worker("socket.gethostbyname('outside.example.')"), "10.99.0.1")
    files = lambda: len(os.listdir(f"/proc/{worker.process.pid}/fd"))
    before = files()
    equal(worker(f"len({{greeting('127.0.0.1', {allowed}) for _ in range(100)}})"), 1)
    until("the relays close", lambda: files() < before + 10)

    part("it reaches the outside and the host's own address once the host has them")
    ip(f"addr add {HUB}/24 dev hub")
    outside = namespaces.Place(1)
    ip("route add default via 10.99.0.1")
    with outside:
        remote = serve("10.99.0.1", "outside")
    equal([worker(f"greeting('10.99.0.1', {remote})"), worker(f"greeting('{HUB}', {serve(HUB, 'host')})")], ["outside", "host"])

if HAS_IPV6:
    ip("addr add fd00:99::fe/64 dev hub nodad")
    with outside:
        ip("addr add fd00:99::1/64 dev uplink nodad")
        remote6 = serve("fd00:99::1", "outside")
    until("the host has a link-local address", lambda: "fe80" in pathlib.Path("/proc/net/if_inet6").read_text())

with Worker(functions, report["secureEndpoint"], "--ca", own / "ca.pem") as worker:
    part("with TLS and a route, it reaches the node and the outside")
    reaches_node(worker)
    equal([worker("status('/metrics')")[0], worker(f"status('/metrics', '{report['endpoint']}')")], [403, "URLError"])
    equal(worker(f"greeting('10.99.0.1', {remote})"), "outside")
    if HAS_IPV6:
        equal([worker(f"greeting('fd00:99::1', {remote6})"), worker(f"greeting('::1', {serve('::1', 'private')})")], ["outside", REFUSED])

    part("neither its gateway nor its device leads to loopback")
    for host, names in [("127.0.0.1", ["127.0.0.1", "192.0.0.1"])] + [("::1", ["::1", "fe80::1"])] * HAS_IPV6:
        server = bound(host)
        for name in names:
            worker(f"datagram('{name}', {server.getsockname()[1]}, b'eth0', waits=False)")
        # Pasta forwards in order, so the datagrams would be there before this connection is.
        equal(worker(f"greeting('10.99.0.1', {remote})"), "outside")
        server.sendto(b"from the host", server.getsockname())
        equal(server.recv(100), b"from the host", host)

part("without pasta, the code reaches the node and nothing else")
with Worker(functions, report["endpoint"], path="") as worker:
    check("pasta is not on the PATH" in worker.log.read_text())
    reaches_node(worker)
    equal([worker(f"greeting('10.99.0.1', {remote})"), worker(f"greeting('127.0.0.1', {private})")], ["OSError", REFUSED])
Worker(functions, f"http://{HUB}:1", path="").fails("Install the package passt")

if not SWITCH:
    part("a node on IPv6 loopback has a token")
    if HAS_IPV6:
        report6, functions6 = start_node("--host", "::1")
        with Worker(functions6, report6["endpoint"]) as worker:
            reaches_node(worker)
            equal(worker("status('/usage')")[0], 401)
else:
    part("a pasta that cannot start is reported")
    os.chmod("/dev/net/tun", 0o600)
    Worker(functions, f"http://{HUB}:1").fails("pasta has ended")
    os.chmod("/dev/net/tun", 0o666)

part("a worker ends when its pasta does")
worker = Worker(functions, report["endpoint"]).__enter__()
[pasta] = [pid for pid in worker.children() if b"--no-map-gw" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()]
os.kill(pasta, signal.SIGKILL)
worker.fails("has lost its network")
