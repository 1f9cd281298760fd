"""A cell whose members each have a network of their own, with a link that can be slow and whose bytes are counted."""

import base64
import json
import random
import subprocess

import cell_members  # First, because it prepares what the others read.
import namespaces
from by_hand import ACCOUNT
from harness import check, make_queue

MESSAGE_BYTES = 500_000


class Member(cell_members.Member):
    def launch(self):
        with self.place:
            super().launch()

    def limit_link(self, megabits):
        """Limits the rate towards this member, with the buffer of an ordinary router."""
        shape = ["tbf", "rate", f"{megabits}mbit", "burst", "64kb", "latency", "400ms"]
        subprocess.run(["tc", "qdisc", "replace", "dev", self.place.link, "root", *shape], check=True)

    def restore_link(self):
        subprocess.run(["tc", "qdisc", "delete", "dev", self.place.link, "root"], check=True)

    @property
    def received_bytes(self):
        """All bytes towards this member, with the headers of TLS, TCP, IP and Ethernet."""
        listing = subprocess.run(["ip", "-j", "-s", "link", "show", self.place.link], check=True, capture_output=True)
        return json.loads(listing.stdout)[0]["stats64"]["tx"]["bytes"]

    def seen_by(self, other):
        """What another member says of this one."""
        return next((member for member in other.view().get("members", []) if member["name"] == self.name), {})


def make(count):
    """The process must have no threads yet. The members keep the smallest log that a configuration allows."""
    obstacle = namespaces.enter()
    check(not obstacle, obstacle)
    ports = {"api": 8000, "admin": 9000, "peers": 7000}
    cell = cell_members.Cell([f"10.99.0.{number + 1}" for number in range(count)], ports, Member)
    for number, member in enumerate(cell.members):
        member.place = namespaces.Place(number + 1)
        member.cell_keys["logMegabytes"] = 64
    return cell


def serving(cell, among, seconds=60):
    return cell._until("a member serves", lambda: next((m for m in among if m.view().get("serving")), None), seconds)


def store(leader, megabytes, queue="bulk"):
    """Sends messages that do not compress, and returns their number."""
    sqs = leader.service("sqs")
    make_queue(sqs, ACCOUNT, queue)
    generator = random.Random(leader.view()["commitIndex"])
    count = (megabytes << 20) // MESSAGE_BYTES
    for _ in range(count):
        body = base64.b64encode(generator.randbytes(MESSAGE_BYTES)).decode()
        sqs.send_message(QueueUrl=f"{leader.api_url}/{ACCOUNT}/{queue}", MessageBody=body)
    return count


def stored(member, queue="bulk"):
    url = f"{member.api_url}/{ACCOUNT}/{queue}"
    attributes = member.service("sqs").get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    return int(attributes["ApproximateNumberOfMessages"])
