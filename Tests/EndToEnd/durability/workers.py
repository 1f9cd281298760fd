"""A pool of workers whose processes are killed: each message is processed, and none waits behind the backlog after a failure.

Workers wait for messages with long polling, extend the visibility timeout while they work (a heartbeat), give some messages back,
and delete a message when it is done. Every second, one that has a message is killed, and a new one takes its place. There is a
standard queue with a backlog, and a FIFO queue whose groups must stay in order. With the path of a Python that has Celery, its
workers run instead.

After each failure, the messages of the backlog are counted that come between the moment when the message is visible again and its
next receipt.

Variable: BUSBAR_WORKER_SECONDS, how long messages are sent.
"""

import bisect
import os
import random
import signal
import subprocess
import sys
import threading
import time
import urllib.parse

import harness
from harness import check, equal, part, until

SECONDS = int(os.environ.get("BUSBAR_WORKER_SECONDS", "6"))
TIMEOUT, HEARTBEAT, POOL, GROUPS = 4, 1, 6, 5
# How many messages of the backlog may come before one that is visible again. Each worker may have just received one.
AHEAD = 5 * POOL
# How long a receive waits, and how long a message that is visible again may wait: it must not need a new receive.
LONG_POLL, PATIENCE = 20, 15
IDLE = ("done", "left")


def work(url, path):
    """One worker: it writes a line for each receipt, each heartbeat and each message that is done."""
    sqs, log = harness.client("sqs", "a"), os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)

    def note(what, number, count=0):
        os.write(log, f"{what} {number} {count} {time.time()} {os.getpid()}\n".encode())

    while True:
        answer = sqs.receive_message(
            QueueUrl=url, WaitTimeSeconds=LONG_POLL, VisibilityTimeout=TIMEOUT,
            MessageSystemAttributeNames=["ApproximateReceiveCount"],
        )
        for message in answer.get("Messages", []):
            number, handle = message["Body"], message["ReceiptHandle"]
            count = message["Attributes"]["ApproximateReceiveCount"]
            note("got", number, count)
            if int(number) % 50 == 13 and count == "1":
                # The worker cannot process the message now, and gives it back for the others.
                note("left", number)
                sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=handle, VisibilityTimeout=0)
                continue
            # Every fiftieth message takes longer than the timeout.
            end = time.monotonic() + (TIMEOUT + 1 if int(number) % 50 == 7 else random.uniform(0.1, 0.4))
            while (rest := end - time.monotonic()) > 0:
                time.sleep(min(rest, HEARTBEAT))
                if rest > HEARTBEAT:
                    note("kept", number)
                    sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=handle, VisibilityTimeout=TIMEOUT)
            note("done", number)
            sqs.delete_message(QueueUrl=url, ReceiptHandle=handle)


class Pool:
    """Processes of which one is killed after each pause; `busy` tells the ids of those that have a message."""

    def __init__(self, size, start, busy, pause=1):
        self.start, self.busy, self.pause, self.workers = start, busy, pause, [start() for _ in range(size)]
        self.kills, self.is_over = 0, threading.Event()
        self.thread = threading.Thread(target=self.kill_some)
        self.thread.start()

    def kill_some(self):
        pause = self.pause
        while not self.is_over.wait(pause):
            busy = self.busy()
            index = next((n for n, worker in enumerate(self.workers) if worker.pid in busy), None)
            has_killed = index is not None and self.kill(index)
            # If no worker had a message, one will soon.
            pause = self.pause if has_killed else 0.05

    def kill(self, index):
        """Kills a worker that still has its message, and starts another one. Returns false if it is done."""
        worker = self.workers[index]
        worker.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, worker.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        if worker.pid not in self.busy():
            worker.send_signal(signal.SIGCONT)
            return False
        worker.kill()
        worker.wait()
        self.workers[index] = self.start()
        self.kills += 1
        return True

    def rest(self):
        """Kills nobody any more."""
        self.is_over.set()
        self.thread.join()

    def stop(self):
        self.rest()
        for worker in self.workers:
            worker.kill()
            worker.wait()


def lines(path):
    with open(path, encoding="ascii") as file:
        for line in file:
            what, number, count, at, process = line.split()
            yield what, int(number), int(count), float(at), int(process)


def busy(path):
    """The processes that have a message."""
    last = {process: what for what, _, _, _, process in lines(path)} if os.path.exists(path) else {}
    return {process for process, what in last.items() if what not in IDLE}


def done(path):
    """The messages that are done, in order."""
    return [number for what, number, *_ in lines(path) if what == "done"] if os.path.exists(path) else []


def send(sqs, url, first, count, is_fifo):
    for start in range(first, first + count, 10):
        entries = [{"Id": str(n), "MessageBody": str(n)} for n in range(start, min(start + 10, first + count))]
        if is_fifo:
            entries = [{**e, "MessageGroupId": str(int(e["Id"]) % GROUPS), "MessageDeduplicationId": e["Id"]} for e in entries]
        check("Failed" not in sqs.send_message_batch(QueueUrl=url, Entries=entries))


def waits_after_failures(path):
    """How messages waited between the moment when they were visible again and the next receipt: for each, how long, and how many
    others came for the first time before it and after it.

    The receive counts tell if a message was received in between by a worker that was killed before it could say so. That message did
    not wait, but was hidden.
    """
    first, ends, receipts, waits = {}, {}, {}, []
    for what, number, receipt, at, _ in lines(path):
        if what == "got":
            first.setdefault(number, at)
            if number in ends and receipt == receipts[number] + 1:
                waits.append((ends[number], at))
            receipts[number] = receipt
        if what in ("got", "kept", "left"):
            ends[number] = at if what == "left" else at + TIMEOUT
    times = sorted(first.values())
    places = [(end - begin, bisect.bisect(times, begin), bisect.bisect(times, end)) for begin, end in waits]
    return [(seconds, after - before, len(times) - after) for seconds, before, after in places]


def check_waits(name, path, pool, count):
    """Checks that there were failures, and that no message waited behind the backlog after one.

    Returns the longest wait in seconds, and the size of the backlog.
    """
    waits = waits_after_failures(path)
    check(pool.kills and waits, f"{pool.kills} kills and {len(waits)} repetitions")
    longest, ahead, backlog = map(max, zip(*waits))
    print(
        f"{name}: {count} messages, {pool.kills} kills, {len(waits)} repetitions, the latest {longest:.2f} s after the message was "
        f"visible again; {ahead} of {backlog} others came before one"
    )
    check(ahead <= AHEAD, f"{ahead} other messages came before one that was visible again")
    return longest, backlog


def run_pool(name, backlog, rate, is_fifo=False):
    sqs = harness.client("sqs", "a")
    url = sqs.create_queue(QueueName=name, Attributes={"FifoQueue": "true"} if is_fifo else {})["QueueUrl"]
    path = os.path.join(harness.WORK, f"{name}.log")
    send(sqs, url, 0, backlog, is_fifo)
    pool = Pool(POOL, lambda: subprocess.Popen([sys.executable, "-u", __file__, "work", url, path]), lambda: busy(path))
    sent = backlog
    try:
        until("the workers work", lambda: done(path), 60)
        for _ in range(SECONDS):
            send(sqs, url, sent, rate, is_fifo)
            sent += rate
            time.sleep(1)
        pool.rest()
        until(f"all messages of {name} are done", lambda: len(set(done(path))) == sent, 60 + sent // 2)
        until(f"nothing is left in {name}", lambda: is_empty(sqs, url), 60)
    finally:
        pool.stop()
    longest, waiting = check_waits(name, path, pool, sent)
    check(longest < PATIENCE, f"a message waited for {longest} s after a failure")
    return path, sent, waiting


def is_empty(sqs, url):
    """Whether a queue has no messages, visible or not."""
    found = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    return all(value == "0" for name, value in found.items() if name.startswith("ApproximateNumberOfMessages"))


def run_celery(python):
    """Celery's workers with kombu. Each task writes when it begins and when it is done."""
    credentials = harness.boto3.Session(profile_name="a").get_credentials()
    keys = ":".join(urllib.parse.quote(key, safe="") for key in (credentials.access_key, credentials.secret_key))
    path = os.path.join(harness.WORK, "celery.log")
    with open(path, "w", encoding="ascii"):
        pass
    here = os.path.dirname(os.path.abspath(harness.__file__))
    environment = {
        **os.environ, "BUSBAR_BROKER": f"sqs://{keys}@{harness.ENDPOINT.removeprefix('http://')}", "BUSBAR_TASKS": path,
        "PYTHONPATH": here, "PYTHONDONTWRITEBYTECODE": "1",
    }
    output = open(os.path.join(harness.WORK, "celery.txt"), "w+", encoding="utf-8")
    worker = [python, "-m", "celery", "-A", "celery_tasks", "worker", "--pool", "solo", "--without-gossip", "--without-mingle"]
    count = 10 * SECONDS
    sending = [python, "-c", f"import celery_tasks; celery_tasks.send({count})"]
    subprocess.run(sending, env=environment, check=True, timeout=60 + SECONDS)
    # These workers need some seconds to start.
    pool = Pool(
        3, lambda: subprocess.Popen(worker, env=environment, cwd=here, stdout=output, stderr=output), lambda: busy(path), pause=4
    )
    try:
        until("the workers work", lambda: done(path), 60)
        time.sleep(SECONDS)
        pool.rest()
        until("all tasks are done", lambda: len(set(done(path))) == count, 60 + count)
        until("no task is left", lambda: is_empty(harness.client("sqs", "a"), "celery"), 60)
    except AssertionError:
        output.seek(0)
        print(output.read()[-4_000:], file=sys.stderr)
        raise
    finally:
        pool.stop()
        output.close()
    check_waits("Celery", path, pool, count)


def main():
    part("a standard queue with a backlog")
    _, _, waiting = run_pool("pool", backlog=25 * SECONDS, rate=5)
    check(waiting > 2 * AHEAD, f"the backlog had only {waiting} messages")

    part("a FIFO queue")
    path, sent, _ = run_pool("pool.fifo", backlog=20, rate=5, is_fifo=True)
    first = list(dict.fromkeys(done(path)))
    for group in range(GROUPS):
        equal([n for n in first if n % GROUPS == group], list(range(group, sent, GROUPS)), f"group {group}")


if sys.argv[1:2] == ["work"]:
    work(*sys.argv[2:])
elif sys.argv[1:]:
    run_celery(sys.argv[1])
else:
    main()
