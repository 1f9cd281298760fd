"""Three NATS servers on loopback with a JetStream stream of three replicas that synchronises each write.

Each line on the standard input is a number of seconds for which messages are published; the answer is a line of JSON. The end
of the input ends the servers. Run by bench_cell.py, with the Python that has nats-py.
"""

import argparse
import asyncio
import collections
import json
import os
import shutil
import socket
import subprocess
import sys
import time

import nats
from nats.js.api import StorageType

STREAM, SUBJECT = "bench", "bench.events"


def free_ports(count):
    probes = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [probe.getsockname()[1] for probe in probes]
    for probe in probes:
        probe.close()
    return ports


class Servers:
    """The three processes, on fresh data."""

    def __init__(self, binary, directory):
        self.directory = directory
        shutil.rmtree(directory, ignore_errors=True)
        os.makedirs(directory)
        ports = free_ports(6)
        self.urls = [f"nats://127.0.0.1:{port}" for port in ports[:3]]
        self.addresses = {f"n{number}": ("127.0.0.1", port) for number, port in enumerate(ports[:3])}
        routes = ", ".join(f"nats://127.0.0.1:{port}" for port in ports[3:])
        self.processes = []
        for number in range(3):
            place = os.path.join(directory, str(number))
            with open(place + ".conf", "w", encoding="utf-8") as file:
                file.write(
                    f"server_name: n{number}\nhost: 127.0.0.1\nport: {ports[number]}\nmax_payload: 1MB\n"
                    f'jetstream {{ store_dir: "{place}", sync_interval: always }}\n'
                    f"cluster {{ name: bench, host: 127.0.0.1, port: {ports[3 + number]}, routes: [{routes}] }}\n"
                )
            self.processes.append(subprocess.Popen([binary, "-c", place + ".conf", "-l", place + ".log"]))

    def stop(self):
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()
        shutil.rmtree(self.directory, ignore_errors=True)


async def ignore(_):
    """Errors of connections are told by the calls that fail; the client would print each one."""


async def until_it_works(attempt, seconds=90):
    """Tries again while the servers are still finding each other."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return await attempt()
        except Exception as failure:  # noqa: BLE001 - whatever servers without a leader lead to
            if time.monotonic() > deadline:
                raise SystemExit(f"the servers do not form a cluster: {failure}") from None
            await asyncio.sleep(0.2)


async def connect(servers):
    """A client, once the stream has its three replicas."""
    client = await until_it_works(lambda: nats.connect(servers.urls, connect_timeout=2, error_cb=ignore))
    manager = client.jetstream(timeout=3)
    await until_it_works(
        lambda: manager.add_stream(name=STREAM, subjects=[SUBJECT], num_replicas=3, storage=StorageType.FILE)
    )
    return client, client.jetstream(timeout=30)


def publish(address, body, seconds, in_flight):
    """Publishes with so many messages in flight; returns how many were acknowledged, and the figures.

    This function speaks the protocol itself. nats-py takes three quarters of a core for it, which halves the result on two cores.
    """
    message = b"PUB %s answers %d\r\n%s\r\n" % (SUBJECT.encode(), len(body), body)
    times, under_way = [], collections.deque()
    with socket.create_connection(address, timeout=30) as server:
        server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        server.sendall(b'CONNECT {"verbose":false}\r\nSUB answers 1\r\n')
        began = now = time.monotonic()
        rest = b""
        while True:
            if now < began + seconds:
                count = in_flight - len(under_way)
                under_way.extend([now] * count)
                server.sendall(message * count)
            if not under_way:
                break
            received = server.recv(1 << 16)
            lines, _, rest = (rest + received).rpartition(b"\n")
            if not received or b'"error"' in lines or b"-ERR" in lines:
                raise SystemExit(f"NATS did not take a message: {lines[-300:]}")
            if b"PING\r" in lines:
                server.sendall(b"PONG\r\n")
            now = time.monotonic()
            # A stream acknowledges the messages of a connection in their order.
            times += [now - under_way.popleft() for _ in range(lines.count(b'"seq"'))]
    times.sort()
    return len(times), {
        "messages_per_second": len(times) / (now - began),
        "p50_ms": times[len(times) // 2] * 1000, "p99_ms": times[len(times) * 99 // 100] * 1000,
    }


async def measure(servers, stream, options, seconds):
    """Publishes at the leader of the stream, as the load of a cell goes to its active node."""
    before = await stream.stream_info(STREAM)
    count, figures = publish(servers.addresses[before.cluster.leader], b"x" * options.bytes, seconds, options.in_flight)
    stored = (await stream.stream_info(STREAM)).state.last_seq - before.state.last_seq
    if stored != count:
        raise SystemExit(f"NATS has acknowledged {count} messages, and stored {stored}")
    await stream.purge_stream(STREAM)
    return figures


async def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", required=True)
    parser.add_argument("--directory", required=True)
    parser.add_argument("--bytes", type=int, required=True)
    parser.add_argument("--in-flight", type=int, required=True)
    options = parser.parse_args()
    servers = Servers(options.server, options.directory)
    try:
        client, stream = await connect(servers)
        print("ready", flush=True)
        for line in sys.stdin:
            print(json.dumps(await measure(servers, stream, options, float(line))), flush=True)
        await client.close()
    finally:
        servers.stop()


asyncio.run(main())
