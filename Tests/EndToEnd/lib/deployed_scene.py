"""What the tests and the benchmark of deployed functions share."""

import by_hand  # noqa: F401

# isort: split
import atexit
import io
import json
import subprocess
import zipfile

import cluster
import session_tools as tools
from harness import A, until
from session_tools import WORK

SECRET = f"a-secret-of-forty-characters-{A}"


def zipped(files, method=zipfile.ZIP_DEFLATED):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, content in files.items():
            info = zipfile.ZipInfo(name)
            info.external_attr = 0o100755 << 16
            archive.writestr(info, content, method)
    return buffer.getvalue()


def create(functions, name, code, **settings):
    defaults = {"Runtime": "python3.11", "Handler": "app.handler", "Timeout": 60, "Role": f"arn:aws:iam::{A}:role/code"}
    return functions.create_function(FunctionName=name, Code={"ZipFile": code}, **defaults | settings)


def environment(url, **variables):
    (WORK / "config").write_text(f"[profile a]\naws_access_key_id = AKIATEST{A}\naws_secret_access_key = {SECRET}\n")
    return tools.environment(url, **{"TMPDIR": str(WORK), "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_ACCESS_KEY_ID": f"AKIATEST{A}"} | variables)


def command(name, *options):
    return [cluster.BUSBAR, "function", "run", "--name", name, "--profile", "a", *options, *([] if "--" in options else cluster.sandbox_options())]


def start_worker(functions, name, *options, **variables):
    worker = subprocess.Popen(command(name, *options), env=environment(functions.meta.endpoint_url, **variables))
    atexit.register(worker.kill)
    until("the worker polls", lambda: "StateReason" not in functions.get_function_configuration(FunctionName=name), 300)
    return worker


def invoke(functions, name, event=None):
    return json.load(functions.invoke(FunctionName=name, Payload=json.dumps(event))["Payload"])
