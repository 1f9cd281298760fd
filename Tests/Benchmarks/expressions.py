"""Times expressions on an event of 1.1 KB from bytes to bytes, beside jsonatapy. Fails if Busbar is slower.

Usage: expressions.py PATH_OF_ExpressionBenchmark
"""

import json
import subprocess
import sys
import time

import jsonatapy

RUNS, ROUNDS = 20, 5_000
EVENT = json.dumps({
    "version": "0", "id": "6a7e8feb-b491-4cf7-a9f1-bf3703467718", "detail-type": "Order placed", "source": "shop",
    "account": "111122223333", "time": "2026-01-15T12:34:56Z", "region": "us-east-1", "resources": [],
    "detail": {
        "id": "A-1042", "customer": {"first": "Ada", "last": "Lovelace", "country": "gb"},
        "items": [{"sku": f"SKU-{number}", "price": 10.5 + number, "quantity": number + 1} for number in range(5)], "note": "x" * 600,
    },
}, separators=(",", ":"))
# @ stands for the event's detail.
EXPRESSIONS = {
    "a path": "@.customer.last",
    "five computed fields": """{"order": @.id, "name": @.customer.first & " " & @.customer.last, "country": $uppercase(@.customer.country),
        "total": $sum(@.items.(price * quantity)), "large": $count(@.items) > 3}""",
}


def ours(text: str) -> tuple[float, object]:
    template = "{% " + text.replace("@", "$events.Data.detail") + " %}"
    microseconds, result = subprocess.check_output([sys.argv[1], template, EVENT, str(ROUNDS)], text=True).splitlines()
    return float(microseconds), json.loads(result)


def theirs(text: str) -> tuple[float, object]:
    evaluate = jsonatapy.compile(text.replace("@", "detail")).evaluate_json
    start = time.perf_counter()
    for _ in range(ROUNDS):
        evaluate(EVENT)
    return (time.perf_counter() - start) / ROUNDS * 1e6, json.loads(evaluate(EVENT))


is_slower = False
for name, expression in EXPRESSIONS.items():
    runs = [(ours(expression), theirs(expression)) for _ in range(RUNS)]
    assert all(own[1] == other[1] for own, other in runs), f"the results differ: {runs[0]}"
    own, other = (min(run[side][0] for run in runs) for side in (0, 1))
    print(f"{name}: Busbar {own:.2f} µs, jsonatapy {other:.2f} µs")
    is_slower |= own > other
sys.exit(is_slower)
