"""A lone node becomes a cell of three with everything that it has, and a lone node again."""

from by_hand import ACCOUNT
from cell_load import Load
from cell_members import Cell
from harness import check, equal, page, part, until


def url(member):
    return f"{member.api_url}/{ACCOUNT}/kept"


def start_alone(member):
    member.is_alone = True
    member.start()
    until(f"{member.name} is ready", lambda: page("/readyz", member.admin_url)[0] == 200, 60)


def has(member, *bodies):
    """Checks the messages of the queue, and leaves them there."""
    sqs = member.service("sqs")
    found = set()

    def all_found():
        answer = sqs.receive_message(QueueUrl=url(member), MaxNumberOfMessages=10, VisibilityTimeout=0)
        found.update(message["Body"] for message in answer.get("Messages", []))
        return found >= set(bodies)

    until(f"{bodies} are at {member.name}", all_found)
    equal(found, set(bodies), "messages")


def await_waiting(member):
    """Waits until a new node misses only the lone one."""
    until(f"{member.name} waits", lambda: member.view().get("obstacle") == f"no response from {first.name}", 60)


def make_active():
    """Makes the first member active."""
    if cell.await_active() is not first:
        first.run("cell", "hand-over", first.name)
        until(f"{first.name} is active", lambda: first.is_active)


def remove_others():
    for member in (second, third):
        first.run("cell", "remove", member.name)
        member.stop()


def reload(status, text):
    """Has the first node read its files again, and checks what it says."""
    found, output = first.ask_to_reload()
    equal(found, status, output)
    check(text in output, output)


def become(text, condition):
    """Has the first node become something else by a reload, without a refused connection."""
    moves = load.moves
    reload(0, text)
    until(text, condition, 60)
    load.await_more()
    equal(load.moves, moves, "refused connections")


cell = Cell()
first, second, third = cell.members
names = f"{second.name}, {third.name}"

part("a lone node with a message")
start_alone(first)
first.service("sqs").create_queue(QueueName="kept")
first.service("sqs").send_message(QueueUrl=url(first), MessageBody="of the lone node")
first.stop()

part("with two new nodes, it is a cell")
first.is_alone = False
cell.start()
has(third, "of the lone node")
second.service("sqs").send_message(QueueUrl=url(second), MessageBody="of the cell")

part("a member refuses to run alone while it belongs to the cell")
standby = cell.others(cell.await_active())[0]
standby.stop()
standby.is_alone = True
standby.launch()
check(standby.process.wait(60) != 0, "the member runs alone")
standby.is_alone = False
standby.start()
cell.await_whole()

part("without the other members, the first is a lone node again")
make_active()
remove_others()
first.stop()
start_alone(first)
has(first, "of the lone node", "of the cell")

part("a reload leaves it alone while the new nodes do not run")
load = Load([first])
load.await_more()
first.is_alone = False
reload(1, f"this node stays alone: no response from {names}")

part("while clients go on, a reload makes it a member of a cell")
for member in (second, third):
    member.wipe()
    member.launch()
for member in (second, third):
    await_waiting(member)
become(f"this node becomes a member of the cell {first.cell}, with {names}", lambda: first.is_active)
cell.await_whole(120)

part("a reload leaves it in the cell while that has other members")
make_active()
first.is_alone = True
reload(1, f"this node stays a member of its cell: the cell still has {names}")

part("without them, a reload makes it a lone node")
remove_others()
alone = "the cell had no other members: this is a single node now"
become("this node becomes a single node", lambda: any(line["message"] == alone for line in first.log()))

part("no call of a client with retries has failed, and everything is there")
print("figures", load.finish())
equal(dict(load.failures), {}, "failed calls")
has(first, "of the lone node", "of the cell")
