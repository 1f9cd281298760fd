"""Messages that fill table files, and faults for the files of a store."""

import random
import subprocess
from pathlib import Path

import cluster
from harness import check, equal


def send(sqs, url, numbers, random_bytes=12_000):
    """Sends a message of random bytes, in hexadecimal, for each number, in batches of ten."""
    for first in numbers[::10]:
        entries = [
            {"Id": str(n), "MessageBody": f"{n} {random.Random(n).randbytes(random_bytes).hex()}"}
            for n in range(first, first + 10)
        ]
        check(not sqs.send_message_batch(QueueUrl=url, Entries=entries).get("Failed"))


def number_of(message):
    return int(message["Body"].partition(" ")[0])


def largest(data, pattern):
    return max(Path(data).glob(pattern), key=lambda path: (len(path.read_bytes().rstrip(b"\0")), path))


def corrupt(path, fault="flip", position="start"):
    """Flips a bit in a file, truncates it or removes it. The file is changed in place, as a disk would."""
    if fault == "remove":
        path.unlink()
        return
    content = path.read_bytes()
    used = len(content.rstrip(b"\0"))
    offset = {"start": 100 if path.suffix == ".sst" else 0, "middle": used // 2, "end": max(0, used - 1)}[position]
    with path.open("r+b") as file:
        file.seek(offset)
        if fault == "truncate":
            file.truncate()
        elif content:
            file.write(bytes([content[offset] ^ 1]))


def busbar(status, text, *arguments):
    """Runs a command, which must end with a status and print a text."""
    result = subprocess.run([cluster.BUSBAR, *arguments], capture_output=True, text=True, timeout=120, check=False)
    output = result.stdout + result.stderr
    equal(result.returncode, status, output)
    check(text in output, output)
