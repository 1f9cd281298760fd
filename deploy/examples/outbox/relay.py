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
from botocore.exceptions import ClientError, ConnectionError, HTTPClientError

# SKIP LOCKED would overtake the row of another relay, even of one whose machine has died.
NEXT: str = "SELECT id, key::text, source, detail_type, detail::text FROM outbox WHERE error IS NULL ORDER BY id LIMIT 1 FOR UPDATE"
# The server ends the transaction of a relay that has gone silent, which frees its row.
LEASE: str = "SET LOCAL idle_in_transaction_session_timeout = '30s'"
# By default, TCP takes hours to notice that the database's machine has died.
TIMEOUTS: dict[str, int] = {"connect_timeout": 10, "keepalives_idle": 10, "keepalives_interval": 5, "tcp_user_timeout": 30_000}
# The errors that are the fault of one event.
REFUSALS: set[str] = {"InvalidArgument", "MalformedDetail", "NotAuthorizedForSourceException", "ValidationException"}
# The errors that pass, besides those with a status from 500 on. All others end the relay, and leave the row for its next start.
OUTAGES: set[str] = {"InternalException", "InternalFailure", "ServiceUnavailable", "ThrottlingException"}
# A node may close the connection of a much larger request before it responds.
MAXIMUM_BYTES: int = 1 << 20


class Outage(Exception):
    """The bus cannot take an event now."""


def is_outage(error: Exception) -> bool:
    if isinstance(error, ClientError):
        return error.response["Error"]["Code"] in OUTAGES or error.response["ResponseMetadata"]["HTTPStatusCode"] >= 500
    # After a failover, the database's name may still lead to a standby.
    ended = (psycopg.OperationalError, psycopg.errors.IdleInTransactionSessionTimeout, psycopg.errors.ReadOnlySqlTransaction)
    return isinstance(error, (Outage, ConnectionError, HTTPClientError, *ended))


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
        if is_outage(error):
            raise
        result = {"ErrorCode": error.response["Error"]["Code"], "ErrorMessage": error.response["Error"]["Message"]}
    finally:
        events.meta.events.unregister("before-sign", add_key)
    if "ErrorCode" not in result:
        return None
    reason: str = f"{result['ErrorCode']}: {result['ErrorMessage']}"
    if result["ErrorCode"] in OUTAGES:
        raise Outage(reason)
    if result["ErrorCode"] not in REFUSALS:
        sys.exit(reason)
    return reason


def relay_one(database: Any, events: Any, bus: str) -> bool:
    """The row stays until the bus has the event. One row for each call keeps a repeated request the same, byte for byte."""
    with database.transaction():
        database.execute(LEASE)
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
    # The relay repeats calls itself, with the row's key. So a call ends before the lease does.
    config = Config(retries={"total_max_attempts": 1}, connect_timeout=5, read_timeout=20)
    events = boto3.client("events", endpoint_url=os.environ["AWS_ENDPOINT_URL"], config=config)
    while True:
        try:
            events.describe_event_bus(Name=bus)
            with psycopg.connect(autocommit=True, client_encoding="utf8", **TIMEOUTS) as database:
                while True:
                    if not relay_one(database, events, bus):
                        time.sleep(0.2)
        except Exception as error:
            if not is_outage(error):
                raise
            print(f"trying again in a second: {error}", file=sys.stderr)
            time.sleep(1)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
