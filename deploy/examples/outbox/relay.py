"""Puts the rows of a PostgreSQL outbox on a bus: relay.py BUS. See docs/guides/outbox.md.

PGHOST, PGDATABASE and the other variables of libpq name the database, and AWS_ENDPOINT_URL the node.
"""

import os
import sys
import time
from typing import Any

import boto3
import psycopg
from botocore.config import Config
from botocore.exceptions import ClientError

NEXT: str = "SELECT id, key::text, source, detail_type, detail::text FROM outbox WHERE error IS NULL ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
# The errors that are the fault of one event. All others end the relay, and leave the row for its next start.
REFUSALS: set[str] = {"InvalidArgument", "MalformedDetail", "NotAuthorizedForSourceException", "ValidationException"}
# A node may close the connection of a much larger request before it responds.
MAXIMUM_BYTES: int = 1 << 20


def put(events: Any, key: str, entry: dict[str, str]) -> str | None:
    """Returns why the event is refused, or None once it is durable."""

    def add_key(request: Any, **_: object) -> None:
        request.headers["Idempotency-Key"] = key

    if sum(len(text.encode()) for text in entry.values()) > 2 * MAXIMUM_BYTES:
        return f"the event is larger than {MAXIMUM_BYTES} bytes"
    events.meta.events.register("before-sign", add_key)
    try:
        [result] = events.put_events(Entries=[entry])["Entries"]
    except ClientError as error:
        result = {"ErrorCode": error.response["Error"]["Code"], "ErrorMessage": error.response["Error"]["Message"]}
    finally:
        events.meta.events.unregister("before-sign", add_key)
    if "ErrorCode" not in result:
        return None
    reason: str = f"{result['ErrorCode']}: {result['ErrorMessage']}"
    if result["ErrorCode"] not in REFUSALS:
        sys.exit(reason)
    return reason


def relay_one(database: Any, events: Any, bus: str) -> bool:
    """The row stays until the bus has the event. One row for each call keeps a repeated request the same, byte for byte."""
    with database.transaction():
        row = database.execute(NEXT).fetchone()
        if row is None:
            return False
        number, key, source, detail_type, detail = row
        if refusal := put(events, key, {"EventBusName": bus, "Source": source, "DetailType": detail_type, "Detail": detail}):
            print(f"row {number} is refused: {refusal}", file=sys.stderr)
            database.execute("UPDATE outbox SET error = %s WHERE id = %s", [refusal, number])
        else:
            # AWS, and Busbar with strictCompatibility, accept and drop the events for a bus that does not exist.
            events.describe_event_bus(Name=bus)
            database.execute("DELETE FROM outbox WHERE id = %s", [number])
        return True


def main(bus: str) -> None:
    events = boto3.client("events", endpoint_url=os.environ["AWS_ENDPOINT_URL"], config=Config(retries={"mode": "standard", "max_attempts": 10}))
    events.describe_event_bus(Name=bus)
    with psycopg.connect(autocommit=True, client_encoding="utf8") as database:
        while True:
            if not relay_one(database, events, bus):
                time.sleep(0.2)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
