"""A promotion supersedes nothing while its node would not serve: on a revoked machine, and on one that would wait for it."""

import json
import re
import shutil

import buckets
import installed_hosts
import namespaces
from harness import A, check, equal, part, until
from installed_hosts import USER, Host

CONFIG = "/etc/busbar/hub.yaml"
PROMOTE = f"sudo busbar promote --config {CONFIG} --start"


def has_succeeded(host, command, text=""):
    status, printed, _ = host.attempt(command)
    return status == 0 and text in printed


def restore(host):
    """Restores the bucket in place of the node's store, without its list of members."""
    host.kill()
    host.run("mv /var/lib/busbar/hub/members.json /var/lib/busbar/")
    status, printed, error = host.attempt(f"sudo busbar restore {bucket.url} --config {CONFIG}")
    check(status == 0 and "no table declares" not in error, printed, error)


def refusal(host):
    status, printed, error = host.attempt(PROMOTE)
    check(status == 1 and "would not serve:\n  - " in error, printed, error)
    equal([name for name in bucket.objects() if "incarnations/" in name], [])
    return error


installed_hosts.prepare("")
first, second = (Host(namespaces.Place(number)) for number in (1, 2))
bucket = buckets.Fake(host=namespaces.HUB)

part("a cell with a continuous backup replaces its first machine")
first.run(f"sudo busbar init --address {first.place.host}")
file, secret = first.etc / "busbar/hub.yaml", first.etc / "busbar/bucket.secret"
secret.write_text(buckets.SECRET)
shutil.chown(secret, USER)
secret.chmod(0o600)
section = bucket.section(credentials={"id": buckets.KEY_ID, "secretFile": "/etc/busbar/bucket.secret"}, intervalSeconds=1)
file.write_text(f"{file.read_text()}\noffsite: {json.dumps(section)}\n")
first.run("sudo systemctl start busbar@hub")
until("the backup is current", lambda: has_succeeded(first, "sudo busbar backup --status", ": current\n"), 60)
first.run(f"sudo busbar tenant add {A}")
token = max(first.run("sudo busbar cell invite").split(), key=len)
second.run(f"sudo busbar join {token} --start")
until("the second member leads", lambda: has_succeeded(first, "sudo busbar cell hand-over"), 60)
until("the first one is removed", lambda: has_succeeded(second, "sudo busbar cell remove hub-1"), 60)
first.kill()
second.run("sudo busbar cell revoke hub-1 --yes")
uploaded = set(bucket.objects())
second.run("sudo busbar tenant add 777788889999")
until("the bucket has that", lambda: sum("/changes/" in name for name in set(bucket.objects()) - uploaded) >= 1, 60)

part("the revoked machine does not supersede the serving one")
restore(first)
error = refusal(first)
check("hub-1 is revoked" in error, error)
second.run("sudo busbar tenant add 888899990000")

part("nor does a member that would wait for the revoked one")
restore(second)
error = refusal(second)
check("revoked members: hub-1" in error and "hub-2 is revoked" not in error, error)

part("alone, it is promoted and serves")
second.run("mv /var/lib/busbar/members.json /var/lib/busbar/hub/")
check(re.search(r"incarnation \d+-", second.run(PROMOTE)))
until("it has the tenant", lambda: has_succeeded(second, "sudo busbar tenant list", A), 60)
until("its backup is current", lambda: has_succeeded(second, "sudo busbar backup --status", ": current\n"), 60)
