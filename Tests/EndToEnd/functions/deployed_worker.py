"""A worker against a scripted node: it refuses altered code, and renews a session that is about to expire."""

import deployed_scene as scene  # First, because it prepares what the others read.

# isort: split
import base64
import hashlib
import http.server
import itertools
import json
import queue
import subprocess
import threading

from harness import check, equal, part

CODE = scene.zipped({"app.py": "import os\ndef handler(event, context): return os.environ['AWS_SESSION_TOKEN']"})
sessions, answers = itertools.count(), queue.Queue()


class Node(http.server.BaseHTTPRequestHandler):
    code = CODE[:10] + b"x" + CODE[11:]

    def do_POST(self):
        request, response = self.rfile.read(int(self.headers["content-length"])).decode(), {}
        if self.path.endswith("launch"):
            number = next(sessions)
            response = {
                "Runtime": "python3.11", "Handler": "app.handler", "Version": "1", "MemorySize": 128, "Timeout": 60, "LaunchId": "l",
                "CodeSha256": base64.b64encode(hashlib.sha256(CODE).digest()).decode(), "CodeSize": len(CODE),
                "Credentials": {"SessionToken": str(number), "Seconds": 60 if number < 3 else 3600},
            }
        elif self.path.endswith("code"):
            response = {"Bytes": base64.b64encode(self.code).decode()}
        elif self.path.endswith("next"):
            response = {"RequestId": "r", "Version": "1", "LaunchId": "l", "WantsAnswer": True}
        elif self.path.partition("?")[0].endswith(("result", "outcome")):
            answers.put(request)
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(json.dumps(response).encode())


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Node)
threading.Thread(target=server.serve_forever, daemon=True).start()
variables = scene.environment(f"http://127.0.0.1:{server.server_port}")

part("altered code")
result = subprocess.run(scene.command("f"), env=variables, capture_output=True, text=True, check=False, timeout=60)
check(result.returncode != 0 and "does not have the SHA-256" in result.stderr, result)

part("renewal")
Node.code = CODE
with subprocess.Popen(scene.command("f"), env=variables) as worker:
    try:
        equal([answers.get(timeout=60) for _ in range(3)], ['"2"', '"3"', '"3"'])
    finally:
        worker.terminate()
