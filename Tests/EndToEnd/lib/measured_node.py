"""A capped node whose calls are measured, with a slow destination and a second account that keeps calling."""

import contextlib
import heapq
import http.client
import os
import re
import struct
import subprocess
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import cbor_json
import harness
import wire_client
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from capped_node import CappedNode
from harness import A, B

# Only for releases that count no steps: the CPU time for which a call may wait.
STALL_SECONDS = 8
STEPS, MEMORY = "busbar_account_steps_total", "busbar_memory_reserved_bytes"


class Failure(Exception):
    """The node cannot go on."""


class Figures:
    """What all nodes of a run have measured."""

    def __init__(self):
        self.inputs, self.peak_kilobytes, self.peak_activity = 0, 0, ""
        # The other account's waits: seconds by the clock, seconds of the node's CPU time, and what ran meanwhile.
        self.waits = []
        # The turns that the node has logged as long: milliseconds and operation.
        self.turns = []

    def show(self):
        print(f"{self.inputs} inputs; {len(self.waits)} calls of the other account")
        print(f"at most {self.peak_kilobytes >> 10} MB of resident memory, in {self.peak_activity}")
        for wait in [max(self.waits), *heapq.nlargest(5, self.waits, key=lambda wait: wait[1])]:
            print("the other account waited for {:.3f} s, with {:.2f} s of CPU time, in {}".format(*wait))
        for turn in heapq.nlargest(5, self.turns):
            print("a turn took {} ms, in {}".format(*turn))


figures = Figures()


class SlowDestination(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def respond(self):
        threading.Event().wait(3)
        with contextlib.suppress(OSError):  # The node has given up.
            self.rfile.read(int(self.headers.get("content-length", 0)))
            self.send_response(200)
            self.send_header("content-length", "7")
            self.end_headers()
            self.wfile.write(b'{"v":1}')

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = do_HEAD = do_OPTIONS = respond


class Server(ThreadingHTTPServer):
    request_queue_size = 1_000


def start_destination():
    """Returns its address."""
    server = Server(("127.0.0.1", 0), SlowDestination)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"127.0.0.1:{server.server_port}"


def root_key(account):
    return Credentials(f"AKIATEST{account}", f"a-secret-of-forty-characters-{account}")


class MeasuredNode(CappedNode):
    def __init__(self, name):
        super().__init__(name, partners=[{"domain": "example.com", "account": A}])
        check = subprocess.run([self.program, "config", "check", self._write_configuration()], capture_output=True, text=True, check=False)
        # Earlier releases have neither a ledger nor counted steps.
        self.counts_steps = "memoryMegabytes is not a known key" not in check.stdout + check.stderr
        if not self.counts_steps:
            del self.extra["memoryMegabytes"]
        self.counts = Path(self.directory, "counts")
        # The node's CPU time at the start of each thread's open call.
        self.open_calls = {}
        self.has_stalled = False
        self.activity = ""

    @property
    def configuration(self):
        value = super().configuration
        value["accounts"][0]["organization"] = {"id": "o-a1b2c3d4e5"}
        return value

    def start(self):
        library = Path(self.directory, "allocations.so")
        subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("allocations.c")], check=True)
        self.counts.write_bytes(bytes(16))
        with harness.variables(LD_PRELOAD=str(library), ALLOCATION_COUNTS=str(self.counts)):
            super().start()
        for task in (self.keep_calling, self.end_stalls):
            threading.Thread(target=task, args=[self.process], daemon=True).start()
        return self

    def peak(self, process):
        kilobytes = super().peak(process)
        if kilobytes > figures.peak_kilobytes:
            figures.peak_kilobytes, figures.peak_activity = kilobytes, self.activity
        return kilobytes

    def note_turns(self):
        """Call it once before each end of the process."""
        figures.turns += [(int(line["milliseconds"]), line["operation"]) for line in self.log() if line["message"] == "a turn took long"]

    def allocated(self):
        return struct.unpack("QQ", self.counts.read_bytes())[1]

    def cpu_seconds(self):
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def resident(self):
        return int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{self.process.pid}/status").read_text())[1]) << 10

    def series(self, name):
        """The values of one series by their labels, without those of the other account."""
        return {key.removeprefix(name): value for key, value in self.metrics().items() if key.startswith(name + "{") and B not in key}

    def send(self, method, path, body, headers, key=None, service=None):
        """Returns status and response. The status is 0 if the node closed the connection, as it may for a request that is too large."""
        request = AWSRequest(method, f"http://127.0.0.1:{self.ports['api']}{path}", headers, wire_client.encoded(cbor_json.request_body(body, headers)))
        if key:
            SigV4Auth(key, service, harness.REGION).add_auth(request)
        try:
            self.open_calls[threading.get_ident()] = self.cpu_seconds()
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.ports["api"], timeout=600)) as connection:
                connection.request(method, path, request.data, dict(request.headers))
                response = connection.getresponse()
                return response.status, cbor_json.response_text(response.read(), "smithy-protocol" in response.headers)
        except TimeoutError as error:
            raise Failure("the node does not respond") from error
        except (OSError, http.client.HTTPException) as error:
            with contextlib.suppress(subprocess.TimeoutExpired):
                status = self.process.wait(0.5)
                cause = "exceeded 1 GB" if status == -9 else f"ended with status {status}: {self.log()[-1]['message'][:300]}"
                raise Failure(f"a call waited for {STALL_SECONDS} s of CPU time" if self.has_stalled else f"the node {cause}") from error
            return 0, str(error)
        finally:
            self.open_calls.pop(threading.get_ident(), None)

    def call_as_other_account(self):
        return self.send("POST", "/", "{}", {"x-amz-target": "AWSEvents.ListRules"}, root_key(B), "events")

    def keep_calling(self, process):
        with contextlib.suppress(Failure, OSError):  # The main thread reports the end of the node.
            while process.poll() is None:
                start, used, activity = time.monotonic(), self.cpu_seconds(), self.activity
                self.call_as_other_account()
                wait = (time.monotonic() - start, self.cpu_seconds() - used, activity if activity == self.activity else f"{activity} or later")
                figures.waits.append(wait)
                threading.Event().wait(0.1)

    def end_stalls(self, process):
        with contextlib.suppress(OSError):  # The process has ended.
            while process.poll() is None and not self.counts_steps:
                now = self.cpu_seconds()
                if now - min(self.open_calls.copy().values(), default=now) > STALL_SECONDS:
                    self.has_stalled = True
                    process.kill()
                threading.Event().wait(0.2)
