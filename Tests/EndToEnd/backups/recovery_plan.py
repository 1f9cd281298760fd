"""`busbar recover` goes by what a backup contains: it notices an abandoned bucket, and another backup at the same place."""

import atexit
import os
import pathlib
import re
import shutil
import subprocess
import time

import buckets
import clock
import cluster
import free_ports
import harness
from harness import REGION, A, check, equal, part, until

WORK = pathlib.Path(harness.WORK)
CONFIG, DATA, KIT, NIGHTLY = WORK / "site/etc/hub.yaml", WORK / "site/data", WORK / "hub.kit", WORK / "nightly"
ports, former, present = free_ports.reserve_all(["api", "admin", "peer", "gossip", "enrollment"]), buckets.Directory(), buckets.Directory()
later = clock.Own()
later.set_ahead(20 * 86_400 + 3_600)


def busbar(*words, status=0, saying="", **variables):
    result = subprocess.run(
        [cluster.BUSBAR, *map(str, words)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
        timeout=300, check=False, env=os.environ | variables,
    )
    check(result.returncode == status and saying in result.stdout, words, result.stdout)
    return result.stdout


def rehearse(backup, *words, **expected):
    return busbar("recover", backup, "--kit", KIT, "--rehearse", "--scratch", WORK, *words, **expected)


def recover(backup, *words, **expected):
    return busbar("recover", backup, "--kit", KIT, "--address", "127.0.0.1", *words, **expected)


def plan(printed):
    """Without the ages, which grow."""
    return [re.sub(r"\d+ s ago", "", line) for line in re.findall(r"^ *((?:Outage|Loss|Missing): .*)", printed, re.MULTILINE)]


def serve():
    with (WORK / "log-hub").open("a") as log:
        node = subprocess.Popen([cluster.BUSBAR, "serve", "--config", CONFIG], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    atexit.register(node.kill)

    def is_ready():
        check(node.poll() is None, (WORK / "log-hub").read_text()[-3000:])
        try:
            return harness.page("/readyz", f"http://127.0.0.1:{ports['admin']}")[0] == 200
        except OSError:
            return False

    until("the node serves", is_ready, 60)
    return node


def stop(node):
    node.kill()
    node.wait()


def queues():
    url = f"https://127.0.0.1:{ports['api']}"
    return harness.patient_session(**key, region_name=REGION).client("sqs", endpoint_url=url, verify=str(CONFIG.with_name("hub.ca.pem")))


def await_next_second():
    second = int(time.time())
    until("the next second", lambda: int(time.time()) > second)


part("a cell leaves its bucket for another one")
busbar(
    "init", "--address", "127.0.0.1", "--config", CONFIG, "--data", DATA, "--kit", KIT, "--listen", f"127.0.0.1:{ports['api']}",
    "--admin-listen", f"127.0.0.1:{ports['admin']}", "--peer-port", ports["peer"], "--gossip-port", ports["gossip"],
    "--enrollment-port", ports["enrollment"],
)
node = serve()
key = dict(re.findall(r"(aws_access_key_id|aws_secret_access_key) *= *(\S+)", busbar("tenant", "add", A, "--config", CONFIG)))
queues().create_queue(QueueName="early")
busbar("backup", NIGHTLY, "--config", CONFIG)
busbar("backup", "enable", former.url, "--config", CONFIG)
await_next_second()
busbar("backup", "disable", "--yes", "--config", CONFIG)
rehearse(former.url, status=1, saying="hub serves, and has no offsite backup any more")
busbar("backup", "enable", present.url, "--config", CONFIG)
rehearse(former.url, status=1, saying=f"hub uploads to {present.url}")
busbar("doctor", "--config", CONFIG, saying="last passed: never")
queues().create_queue(QueueName="late")
busbar("backup", "enable", present.url, "--config", CONFIG)
copy = shutil.copytree(present.path, WORK / "copy", ignore=shutil.ignore_patterns("*.tmp*"))
rehearse(f"file://{copy}", saying="`busbar doctor` now shows that")
busbar("backup", WORK / "newer", "--config", CONFIG)
stop(node)
shutil.rmtree(WORK / "site")

part("20 days later, only a rehearsal that asks for the old state passes")
printed = rehearse(former.url, status=1, saying="has got nothing for 20 days", **later.variables)
check("has passed" not in printed and "20 days ago" in printed.split("\n")[2], printed)
equal(plan(recover(former.url, status=64, **later.variables)), plan(printed))
rehearse(former.url, "--until", re.search(r"add --until (\S+)\.", printed)[1], saying="has passed", **later.variables)
rehearse(NIGHTLY, saying="has passed", **later.variables)

part("the plan has the recovery point, and a bucket that is replaced is not recovered already")
planned = plan(recover(f"file://{copy}", status=64))
printed = recover(f"file://{copy}", "--yes")
equal(plan(printed), planned)
check(f"goes back to {re.search(r'recovery point is (.{19})', printed)[1]}" in planned[1], printed)
recover(f"file://{copy}", saying="is recovered already")
shutil.rmtree(copy)
shutil.copytree(present.path, copy)
recover(f"file://{copy}", "--yes", status=1, saying="was recovered from another backup")
shutil.rmtree(WORK / "site")

part("a newer directory at the same path is another backup")
recover(NIGHTLY, "--without-bucket", "--yes")
recover(NIGHTLY, "--without-bucket", saying="is recovered already")
shutil.rmtree(NIGHTLY)
shutil.move(WORK / "newer", NIGHTLY)
recover(NIGHTLY, "--without-bucket", "--yes", status=1, saying="was recovered from another backup")
recover(NIGHTLY, "--without-bucket", "--yes", "--set-aside", saying=f"the data in {DATA} is set aside")
serve()
equal(sorted(url.rsplit("/", 1)[1] for url in queues().list_queues()["QueueUrls"]), ["early", "late"])
