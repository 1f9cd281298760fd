"""What one client does leaves the others their share, and what is accepted can be delivered."""

import json
import socket
import time
import urllib.parse

import boto3
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest

import harness
from harness import B, check, entry, make_queue, metrics, part, put, queue_arn, receive, until

address = urllib.parse.urlparse(harness.ENDPOINT)
events, sqs = harness.client("events", "b"), harness.client("sqs", "b")


def connect():
    return socket.create_connection((address.hostname, address.port), timeout=30)


def signed(profile, service, target, body):
    """The header and the body of a signed request."""
    request = AWSRequest("POST", harness.ENDPOINT + "/", data=body)
    request.headers["Content-Type"] = "application/x-amz-json-1.1"
    request.headers["X-Amz-Target"] = target
    SigV4Auth(boto3.Session(profile_name=profile).get_credentials(), service, harness.REGION).add_auth(request)
    fields = {"Host": address.netloc, "Content-Length": len(body), **dict(request.headers.items())}
    lines = ["POST / HTTP/1.1"] + [f"{name}: {value}" for name, value in fields.items()]
    return "\r\n".join(lines).encode() + b"\r\n\r\n", body


def send(connection, data):
    """Sends what the node takes: it may refuse before it has read everything."""
    try:
        connection.sendall(data)
    except OSError:
        pass


def head_of_answer(connection):
    answer = b""
    while b"\r\n\r\n" not in answer:
        more = connection.recv(65536)
        check(more, f"the answer ends after {answer!r}")
        answer += more
    return answer.partition(b"\r\n\r\n")[0]


def hits(limit):
    """How often clients have reached a limit."""
    found = metrics().items()
    return sum(count for name, count in found if "busbar_http_limit_hits_total" in name and f'"{limit}"' in name)


part("a body in small chunks")
head = b"POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
for size, count, status in [(64, 40_000, b" 40"), (2, 60_000, b" 400 ")]:
    with connect() as connection:
        chunk = f"{size:x}\r\n".encode() + b"x" * size + b"\r\n"
        send(connection, head + chunk * count + b"0\r\n\r\n")
        answer = head_of_answer(connection)
        check(status in answer[:14], answer)
check(hits("small_chunks") == 1, "the limit was not counted once")

part("unfinished bodies of one account")
flood = []
for _ in range(20):
    header, body = signed("a", "events", "AWSEvents.PutEvents", b"x" * (4 << 20))
    connection = connect()
    send(connection, header + body[:-100_000])
    flood.append(connection)
until("the account has its share", lambda: hits("shared_buffered_bytes") > 0)
put(events, entry(1, text="y" * 900_000))
for connection in flood:
    connection.close()

part("an event of the largest size")
url = make_queue(sqs, B, "large")
events.put_rule(Name="large", EventPattern='{"source":["large"]}')
events.put_targets(Rule="large", Targets=[{"Id": "1", "Arn": queue_arn(B, "large")}])
detail = json.dumps({"x": "y" * (1_048_576 - len("larget") - len('{"x": ""}'))})
answer = events.put_events(Entries=[{"Source": "large", "DetailType": "t", "Detail": detail}])
check(answer["FailedEntryCount"] == 0, answer)
check(len(receive(sqs, url)["Body"]) > 1_048_576, "the event was cut")

part("a message after a waiting client has gone")
url = sqs.create_queue(QueueName="left")["QueueUrl"]
header, body = signed("b", "sqs", "AmazonSQS.ReceiveMessage", json.dumps({"QueueUrl": url, "WaitTimeSeconds": 20}).encode())
with connect() as connection:
    started = time.monotonic()
    connection.sendall(header + body)
    until("the receive waits", lambda: metrics()["busbar_queue_waiters"] == 1)
    # The node sees the same FIN as after a close. Its response shows that it has, which a send on another connection could precede.
    connection.shutdown(socket.SHUT_WR)
    answer = head_of_answer(connection)
    check(b" 200 " in answer[:14], answer)
    check(time.monotonic() - started < 20, "the receive waited until its time was over")
sqs.send_message(QueueUrl=url, MessageBody="x")
check(receive(sqs, url, wait=2)["Body"] == "x", "another message")

part("too many entries")
header, body = signed("b", "events", "AWSEvents.PutEvents", b'{"Entries":[' + b"{}," * 60_000 + b"{}]}")
with connect() as connection:
    connection.sendall(header + body)
    answer = head_of_answer(connection)
check(b" 400 " in answer[:14], answer)
length = next(int(line[15:]) for line in answer.lower().split(b"\r\n") if line.startswith(b"content-length:"))
check(length < 20_000, f"an answer of {length} bytes")
