"""Translates between JSON text, in which the generators work, and the CBOR of Smithy RPC v2."""

import io
import json
import struct

from botocore.parsers import RpcV2CBORParser

HEADERS = {"content-type": "application/cbor", "smithy-protocol": "rpc-v2-cbor"}


def head(kind, number):
    return bytes([kind << 5 | number]) if number < 24 else bytes([kind << 5 | 26]) + struct.pack(">I", number)


def encoded(value):
    if isinstance(value, str):
        text = value.encode(errors="surrogatepass")
        return head(3, len(text)) + text
    if isinstance(value, dict):
        return head(5, len(value)) + b"".join([encoded(key) + encoded(member) for key, member in value.items()])
    if isinstance(value, list):
        return head(4, len(value)) + b"".join(map(encoded, value))
    if value is None or isinstance(value, bool):
        return {None: b"\xf6", True: b"\xf5", False: b"\xf4"}[value]
    if isinstance(value, int) and abs(value) < 1 << 32:
        return head(0, value) if value >= 0 else head(1, -1 - value)
    return b"\xfb" + struct.pack(">d", value)


def request_body(body, headers):
    """The body in the protocol that the headers name. One that is no JSON stays as it is."""
    if "smithy-protocol" not in headers or isinstance(body, bytes):
        return body
    try:
        return encoded(json.loads(body))
    except (ValueError, RecursionError):
        return body


def response_text(body, is_cbor):
    if not is_cbor or not body:
        return body.decode(errors="replace")
    return json.dumps(RpcV2CBORParser().parse_data_item(io.BufferedReader(io.BytesIO(body))), separators=(",", ":"), default=str)
