"""Converts between CloudEvents and HTTP messages with the SDK: `binary`, `structured` or `read`. Input and output are JSON."""

import json
import sys

from cloudevents.core.bindings import http
from cloudevents.core.v1.event import CloudEvent

given = json.load(sys.stdin)
if sys.argv[1] == "read":
    event = http.from_http_event(http.HTTPMessage(given["headers"], given["body"].encode()))
    json.dump({**event.get_attributes(), "data": event.get_data()}, sys.stdout, default=str)
else:
    data = given.pop("data")
    write = http.to_binary_event if sys.argv[1] == "binary" else http.to_structured_event
    message = write(CloudEvent(given, data))
    json.dump({"headers": message.headers, "body": message.body.decode()}, sys.stdout)
