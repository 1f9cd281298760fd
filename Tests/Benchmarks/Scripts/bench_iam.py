"""What an IAM change and the next request cost beside few and many principals. TagQueue is the floor. Run by deploy/bench."""

import argparse
import http.client
import json
import pathlib
import statistics
import tempfile
import time
import urllib.parse

from bench_sessions import ACCOUNT, ROOT, Node, policy
from botocore.credentials import Credentials

USERS_PER_ACCOUNT = 5_000


def measure(program: str, folder: pathlib.Path, principals: int, changes: int) -> dict[str, float]:
    others = {f"{n:012}": Credentials(f"AKIABENC{n:012}", ROOT.secret_key) for n in range(1, (principals - 1) // USERS_PER_ACCOUNT + 1)}
    node = Node(program, folder, others)
    connection = http.client.HTTPConnection(node.address)

    def call(key: Credentials, service: str, **fields: str) -> str:
        body = urllib.parse.urlencode(fields).encode()
        connection.request("POST", "/", body, node.sign(key, service, {"content-type": "application/x-www-form-urlencoded"}, body))
        response = connection.getresponse()
        text = response.read().decode()
        if response.status != 200:
            raise SystemExit(text)
        return text

    try:
        roots = [ROOT, *others.values()]
        for number in range(principals):
            call(roots[number // USERS_PER_ACCOUNT], "iam", Action="CreateUser", UserName=f"u{number}")
        made = call(ROOT, "iam", Action="CreateAccessKey", UserName="u0")
        user = Credentials(*(made.split(f"<{name}>")[1].split("<")[0] for name in ("AccessKeyId", "SecretAccessKey")))
        call(ROOT, "sqs", Action="CreateQueue", QueueName="q")
        result: dict[str, float] = {"principals": principals}
        for name in ("change", "floor"):
            times, cpu = [], node.microseconds()
            for number in range(changes):
                start = time.perf_counter()
                if name == "change":
                    document = policy(Sid=f"s{number}", Action="sqs:*", Resource="*")
                    call(ROOT, "iam", Action="PutUserPolicy", UserName="u0", PolicyName="p", PolicyDocument=document)
                else:
                    call(ROOT, "sqs", Action="TagQueue", QueueUrl=f"{node.url}{ACCOUNT}/q", **{"Tag.1.Key": "k", "Tag.1.Value": str(number)})
                call(user, "sqs", Action="ListQueues")
                times.append(time.perf_counter() - start)
            result[f"{name}_median_us"] = round(statistics.median(times) * 1e6)
            result[f"{name}_cpu_us"] = round((node.microseconds() - cpu) / changes)
        return result | {"resident_mb": node.count("status", "VmRSS") >> 10}
    finally:
        node.process.kill()
        node.process.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--busbar", required=True)
    parser.add_argument("--principals", type=int, default=100_000)
    parser.add_argument("--changes", type=int, default=1_000)
    parser.add_argument("--json", action="store_true")
    options = parser.parse_args()
    for principals in (100, options.principals):
        with tempfile.TemporaryDirectory() as folder:
            result = measure(options.busbar, pathlib.Path(folder), principals, options.changes)
        print(json.dumps(result) if options.json else "  ".join(f"{name} {value}" for name, value in result.items()), flush=True)


if __name__ == "__main__":
    main()
