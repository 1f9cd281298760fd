"""Clients of a cell that go on while its members fail, and the book of what was acknowledged to them."""

import collections
import json
import threading
import time

from by_hand import ACCOUNT

import harness
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError, EndpointConnectionError
from harness import check, queue_arn, rule_arn, until

# A message whose receipt got lost with a member comes again after this time.
HIDDEN_SECONDS = 5
# One try a call: what such a client sees is what the cell did, without the pauses of boto3's retries.
ONCE = Config(retries={"total_max_attempts": 1}, connect_timeout=1, read_timeout=15)
# Of each kind.
SHOWN_FAILURES = 5


class Load:
    """Writers at every member's address, one that asks whichever member answers, and consumers.

    Each event and message has a key. Keys whose call was answered well are acknowledged: they must arrive.
    """

    def __init__(self, members):
        self.members = members
        self.changed = threading.Condition()
        self.acknowledged, self.received = set(), collections.Counter()
        # Failed calls of clients with boto3's retries, and failed tries of the one without.
        self.failures, self.failed_tries = collections.Counter(), collections.Counter()
        self.moves = 0
        self._completed_calls = collections.Counter()
        self.stopped = self.emptied = False
        self._since = self._gap = None
        self._prepare()
        # boto3 makes one client at a time.
        plan = [("events", None, place) for place in range(len(members))] + [("events", ONCE, 0), ("sqs", None, 1)]
        self.writers = [self._thread(self._write, number, *one) for number, one in enumerate(plan)]
        self.consumers = [self._thread(self._consume, place) for place in range(2)]

    def _prepare(self):
        """A rule for all events, whose queue takes messages of clients too."""
        events, sqs = self.members[0].service("events"), self.members[0].service("sqs")
        sqs.create_queue(QueueName="all", Attributes={"VisibilityTimeout": str(HIDDEN_SECONDS)})
        url = sqs.get_queue_url(QueueName="all")["QueueUrl"]
        policy = harness.events_may_send(queue_arn(ACCOUNT, "all"), rule_arn(ACCOUNT, "all"))
        sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": policy})
        events.put_rule(Name="all", EventPattern='{"source":["cell"]}')
        events.put_targets(Rule="all", Targets=[{"Id": "q", "Arn": queue_arn(ACCOUNT, "all")}])

    def _thread(self, body, *arguments):
        clients = self._clients(body, *arguments)
        thread = threading.Thread(target=body, args=(clients, *arguments), daemon=True)
        thread.start()
        return thread

    def _clients(self, body, *arguments):
        """A client for each member's address."""
        service, config = arguments[1:3] if body == self._write else ("sqs", ONCE)
        return [member.service(service, config) for member in self.members]

    @staticmethod
    def _url(client):
        return f"{client.meta.endpoint_url}/{ACCOUNT}/all"

    def _write(self, clients, writer, service, config, place):
        number, pause = 0, threading.Event()
        while not self.stopped:
            client = clients[place % len(clients)]
            keys = [f"{writer}-{number + n}" for n in range(5 if service == "events" else 1)]
            number += len(keys)
            began = time.monotonic()
            try:
                good = self._send(client, service, keys)
            except EndpointConnectionError:
                # Nobody listens there, which a load balancer or a list of addresses solves.
                place, self.moves = place + 1, self.moves + 1
            except (BotoCoreError, ClientError) as failure:
                place += 1
                self._fail(self.failed_tries if config else self.failures, writer, began, failure)
            else:
                self._acknowledge(good, began)
            with self.changed:
                self._completed_calls[writer] += 1
                self.changed.notify_all()
            pause.wait(0.01 if harness.LONG else 0.15)

    def _send(self, client, service, keys):
        """Sends what has these keys; returns those that were acknowledged."""
        if service == "sqs":
            client.send_message(QueueUrl=self._url(client), MessageBody=json.dumps({"detail": {"key": keys[0]}}))
            return keys
        entries = [
            {"Source": "cell", "DetailType": "numbered", "Detail": json.dumps({"key": key, "filling": "x" * 300})}
            for key in keys
        ]
        answers = client.put_events(Entries=entries)["Entries"]
        with self.changed:
            self.failures.update(answer["ErrorCode"] for answer in answers if "ErrorCode" in answer)
        return [key for key, answer in zip(keys, answers) if "EventId" in answer]

    def _fail(self, failures, writer, began, failure):
        code = failure.response["Error"]["Code"] if isinstance(failure, ClientError) else type(failure).__name__
        with self.changed:
            failures[code] += 1
            is_news = failures[code] <= SHOWN_FAILURES
        if is_news:
            print(f"  writer {writer}, after {time.monotonic() - began:.1f} s: {failure}", flush=True)

    def _acknowledge(self, keys, began):
        with self.changed:
            self.acknowledged.update(keys)
            if keys and self._since is not None and began >= self._since:
                self._gap, self._since = time.monotonic(), None
            self.changed.notify_all()

    def _consume(self, clients, place):
        pause = threading.Event()
        while not self.emptied:
            client = clients[place % len(clients)]
            url = self._url(client)
            try:
                answer = client.receive_message(QueueUrl=url, MaxNumberOfMessages=10, WaitTimeSeconds=1)
                messages = answer.get("Messages", [])
                with self.changed:
                    self.received.update(json.loads(m["Body"])["detail"]["key"] for m in messages)
                if messages:
                    gone = [{"Id": str(n), "ReceiptHandle": m["ReceiptHandle"]} for n, m in enumerate(messages)]
                    client.delete_message_batch(QueueUrl=url, Entries=gone)
            except (BotoCoreError, ClientError):
                place += 1
                pause.wait(0.05)

    def await_more(self, count=100 if harness.LONG else 50, seconds=60):
        """Waits until so many more events and messages are acknowledged."""
        with self.changed:
            goal = len(self.acknowledged) + count
            done = self.changed.wait_for(lambda: len(self.acknowledged) >= goal, timeout=seconds)
            check(done, f"{goal - len(self.acknowledged)} of {count} acknowledgements are missing after {seconds} s")

    def settled_failures(self, seconds=90):
        """The failed calls, once those in flight have completed. A call that is still retrying belongs to the previous fault."""
        with self.changed:
            before = [self._completed_calls[writer] for writer in range(len(self.writers))]
            done = self.changed.wait_for(
                lambda: all(self._completed_calls[writer] > count for writer, count in enumerate(before)), timeout=seconds
            )
            check(done, f"a call is still in flight after {seconds} s")
            return dict(self.failures)

    def gap_after(self, action, seconds=60):
        """Does something, and returns how long it took from then until a new call was acknowledged."""
        began = time.monotonic()
        action()
        with self.changed:
            # Calls from before may still be answered.
            self._gap, self._since = None, time.monotonic()
            done = self.changed.wait_for(lambda: self._gap is not None, timeout=seconds)
            check(done, f"nothing was acknowledged for {seconds} s; failures: {dict(self.failures)}")
            return self._gap - began

    def finish(self, seconds=120):
        """Ends the writers, waits until everything that was acknowledged has arrived, and returns figures."""
        self.stopped = True
        for writer in self.writers:
            writer.join(90)
            check(not writer.is_alive(), "a writer hangs")
        try:
            until("everything that was acknowledged arrives", lambda: not self._missing(), seconds)
        except AssertionError:
            missing = self._missing()
            check(False, f"{len(missing)} of {len(self.acknowledged)} are lost, for example {missing[:5]}")
        self.emptied = True
        for consumer in self.consumers:
            consumer.join(60)
        repeats = sum(self.received.values()) - len(self.received)
        return (
            f"acknowledged={len(self.acknowledged)} lost=0 repeats={repeats} failures={dict(self.failures)} "
            f"failed_tries={dict(self.failed_tries)}"
        )

    def _missing(self):
        with self.changed:
            return sorted(key for key in self.acknowledged if key not in self.received)
