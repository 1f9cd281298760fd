"""Ships each order of a batch, and reports those that must come again."""

import json
import os
from typing import Any


def handler(event: dict[str, Any], _context: object) -> dict[str, Any]:
    failures = []
    for record in event["Records"]:
        try:
            print(f"order {json.loads(record['body'])['order']} ships with {os.environ['CARRIER']}", flush=True)
        except (KeyError, TypeError, ValueError):
            failures.append({"itemIdentifier": record["messageId"]})
    return {"batchItemFailures": failures}
