"""The CPU time of PutEvents with a session beside a user's key, and the memory and disk of many sessions. Run by deploy/bench."""

import argparse
import http.client
import json
import pathlib
import re
import statistics
import subprocess
import tempfile
import urllib.parse

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

ACCOUNT, REGION = "111122223333", "us-east-1"
FIELDS = ("AccessKeyId", "SecretAccessKey", "SessionToken")
PUT = {"content-type": "application/x-amz-json-1.1", "x-amz-target": "AWSEvents.PutEvents"}
ROOT = Credentials("AKIABENCHMARKROOTKEY", "a-secret-of-forty-characters-for-a-bench")


def policy(**fields: object) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", **fields}]})


def entries(count: int, size: int) -> bytes:
    return json.dumps({"Entries": [{"Source": "bench", "DetailType": "t", "Detail": json.dumps({"n": "n" * size})}] * count}).encode()


class Node:
    """A node without an audit log and a history, which would grow with every call."""

    def __init__(
        self, program: str, folder: pathlib.Path, others: dict[str, Credentials] | None = None, settings: dict[str, object] | None = None,
    ) -> None:
        roots = {ACCOUNT: ROOT, **(others or {})}
        self.folder = folder
        configuration = {
            "cell": "bench", "node": "bench-1", "data": str(folder / "data"), "listeners": [{"host": "127.0.0.1", "port": 0}],
            "accounts": [{"id": account, "keys": [{"id": key.access_key, "secret": key.secret_key}]} for account, key in roots.items()],
            "admin": {"host": "127.0.0.1", "port": 0}, "encryption": {"enabled": False},
            "log": {"format": "json"}, "audit": {"enabled": False}, "store": {"historyMegabytes": 0}, **(settings or {}),
        }
        (folder / "busbar.yaml").write_text(json.dumps(configuration))
        command = [program, "serve", "--config", str(folder / "busbar.yaml")]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        log = ""
        for line in self.process.stdout or []:
            log += line
            if "serving the API" in line:
                self.address: str = json.loads(line)["address"].rpartition("/")[2]
            if "the node serves" in line:
                self.url = f"http://{self.address}/"
                return
        raise SystemExit(f"the node did not start: {log}")

    def prepare(self) -> tuple[str, dict[str, Credentials]]:
        """Returns a role, and the key of a user and a session with the same policy."""
        session = boto3.Session(ROOT.access_key, ROOT.secret_key, region_name=REGION)
        iam, sts = (session.client(name, endpoint_url=self.url) for name in ("iam", "sts"))
        rights = {"PolicyName": "put", "PolicyDocument": policy(Action="events:PutEvents", Resource="*")}
        iam.create_user(UserName="bench")
        iam.put_user_policy(UserName="bench", **rights)
        trust = policy(Action="sts:AssumeRole", Principal={"AWS": ACCOUNT})
        role = iam.create_role(RoleName="bench", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        iam.put_role_policy(RoleName="bench", **rights)
        keys = {
            "key": iam.create_access_key(UserName="bench")["AccessKey"],
            "session": sts.assume_role(RoleArn=role, RoleSessionName="botocore-session-1800000000")["Credentials"],
        }
        return role, {name: Credentials(*map(key.get, FIELDS)) for name, key in keys.items()}

    def sign(self, key: Credentials, service: str, headers: dict[str, str], body: bytes) -> dict[str, str]:
        request = AWSRequest("POST", self.url, headers, body)
        SigV4Auth(key, service, REGION).add_auth(request)
        return dict(request.headers)

    def microseconds(self) -> float:
        return sum(int(file.read_text().split()[0]) for file in pathlib.Path(f"/proc/{self.process.pid}/task").glob("*/schedstat")) / 1e3

    def count(self, file: str, name: str) -> int:
        return int(re.findall(rf"^{name}:\s+(\d+)", pathlib.Path(f"/proc/{self.process.pid}/{file}").read_text(), re.MULTILINE)[0])


def cost(node: Node, key: Credentials, body: bytes, calls: int) -> float:
    """The node's CPU time for a call. No rule matches, so that no write hides the cost of the session."""
    (node.folder / "body").write_bytes(body)
    headers = [f"--header={name}: {value}" for name, value in node.sign(key, "events", PUT, body).items()]
    start = node.microseconds()
    output = subprocess.check_output(["h2load", "--h1", "-c16", f"-n{calls}", "-d", str(node.folder / "body"), *headers, node.url], text=True)
    if f" {calls} 2xx" not in output:
        raise SystemExit(output)
    return (node.microseconds() - start) / calls


def many(node: Node, role: str, count: int) -> list[dict[str, float]]:
    """Issues sessions and uses each once."""
    connection, body = http.client.HTTPConnection(node.address), entries(1, 100)

    def post(data: bytes, headers: dict[str, str]) -> str:
        connection.request("POST", "/", data, headers)
        response = connection.getresponse()
        if response.status != 200:
            raise SystemExit(response.read().decode())
        return response.read().decode()

    form = urllib.parse.urlencode({"Action": "AssumeRole", "RoleArn": role, "RoleSessionName": "many"}).encode()
    signed = node.sign(ROOT, "sts", {"content-type": "application/x-www-form-urlencoded"}, form)
    rows: list[dict[str, float]] = []
    written, start = node.count("io", "write_bytes"), node.microseconds()
    for number in range(1, count + 1):
        text = post(form, signed)
        post(body, node.sign(Credentials(*(re.findall(f"<{name}>([^<]*)", text)[0] for name in FIELDS)), "events", PUT, body))
        if number == 1 or number % max(1, count // 4) == 0:
            rows.append({
                "sessions": number, "memoryMegabytes": node.count("status", "VmRSS") // 1024,
                "writtenKilobytes": (node.count("io", "write_bytes") - written) // 1024,
                "issueAndFirstCallMicroseconds": round((node.microseconds() - start) / number),
            })
    return rows


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busbar", required=True)
    parser.add_argument("--calls", type=int, default=30_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--sessions", type=int, default=100_000)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    rows: list[dict[str, float]] = []
    with tempfile.TemporaryDirectory() as folder:
        node = Node(options.busbar, pathlib.Path(folder))
        try:
            role, keys = node.prepare()
            for count, size in ((1, 100), (10, 1_000)):
                rounds = [{name: cost(node, key, entries(count, size), options.calls) for name, key in keys.items()} for _ in range(options.rounds)]
                key, session = (statistics.median(each[name] for each in rounds) for name in keys)
                rows.append({"entries": count, "keyMicroseconds": round(key, 1), "sessionMicroseconds": round(session, 1), "ratio": round(session / key, 3)})
            rows += many(node, role, options.sessions)
        finally:
            node.process.kill()
            node.process.wait()
    for row in rows:
        print(json.dumps(row) if options.json else "  ".join(f"{name} {value}" for name, value in row.items()))


if __name__ == "__main__":
    main()
