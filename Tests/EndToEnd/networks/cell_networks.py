"""A grant with its CA and a limit hold after a failover and a restore."""

import os

from by_hand import ACCOUNT

# isort: split

import cell_members
import harness
import settings_tools as tools
import webhook
from harness import check, entry, equal, part, put, until
from private_server import Authority, PrivateServer
from settings_tools import ask, busbar

authority = Authority("private", "IP:127.0.0.1")
server = PrivateServer("127.0.0.1", authority)
GRANT = ["network", "put", "erp", "--to", ACCOUNT, "--network", "127.0.0.1", "--port", str(server.port), "--authorities", authority.file]
cell = cell_members.Cell()
for member in cell.members:
    member.extra["endpoints"] = tools.sealing()
cell.start().await_active()


def expect_both(member):
    events, sqs = member.service("events"), member.service("sqs")
    server.expect(put(events, entry(1, source="erp"))[0])
    [event] = put(events, entry(1, source="leak"))
    dead = sqs.get_queue_url(QueueName="dead")["QueueUrl"]
    # A failover may repeat the letter of an earlier event.
    letter = until("the dead letter", lambda: [m for m in [harness.receive(sqs, dead, wait=20)] if event in m["Body"]], 60)[0]
    check("networks.hosts" in letter["MessageAttributes"]["ERROR_MESSAGE"]["StringValue"], letter)


part("commands on a standby are in force without a hand-over")
leader = cell.await_active()
standby = cell.others(leader)[0]
ask(standby, *GRANT, says="in force")
ask(standby, "network", "put", "hosts", "--to", "*", "--no-public-hosts", says="in force")
check(leader.is_active)
harness.make_queue(leader.service("sqs"), ACCOUNT, "dead")
for name, url in {"erp": f"https://127.0.0.1:{server.port}/", "leak": "https://leak.invalid/"}.items():
    webhook.route(leader.service("events"), ACCOUNT, name, url)
expect_both(leader)
equal(len(tools.history(leader, "networks")), 2)

part("the next leader has never seen the file of the CA")
os.remove(authority.file)
leader.kill()
leader = cell.await_active(among=cell.others(leader))
expect_both(leader)

part("a restore")
backup = os.path.join(harness.WORK, "backup")
ask(leader, "backup", backup)
cell.kill()
os.rename(leader.data, leader.data + ".original")
leader.everyone = [leader]
busbar("restore", backup, "--data", leader.data)
leader.start()
until("the restored cell serves", lambda: harness.page("/readyz", leader.admin_url)[0] == 200)
expect_both(leader)
cell.kill()
