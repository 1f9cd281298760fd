"""Reads the output of `busbar --experimental-dump-help`."""

import re
from typing import Any


def abstract_and_default(argument: dict[str, Any]) -> tuple[str, str]:
    """An option with a whole number has its default at the end of its abstract."""
    abstract: str = argument.get("abstract", "")
    if number := re.fullmatch(r"(.*) \(default: (-?\d+)\)", abstract, re.DOTALL):
        return number[1], number[2]
    return abstract, argument.get("defaultValue", "")
