"""Refuses two forms of statement in new lines of Swift under Sources: a type that is named twice, and an assignment of tuples.

A line is old if BASE has the same text in any file. Each line of BASE excuses one line of today, so a moved line is old and a copy is new.
"""

import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

# The last commit without this rule.
BASE: str = "69ca40aa"
REPEATED_TYPE: str = "the type is named twice: write `let x = T(…)` or `let x: T = .init(…)`"
TUPLE_ASSIGNMENT: str = "an assignment of tuples: write one statement for each value"

EFFECTS: str = r"(?:(?:try[?!]?|await)\s+)*"
DECLARATION: re.Pattern[str] = re.compile(rf"\b(?:let|var)\s+`?\w+`?\s*:\s*([^=\n{{}};]+?)\s*=\s*{EFFECTS}\1(?:\.init)?\(")
# What continues an expression, whose type may then differ from that of its first call.
CONTINUATION: re.Pattern[str] = re.compile(r"[?!\[(]|\s*(?:\.|[-+*/%&|^<>=?!~]+\s|as\b)")
# A parenthesis that begins a statement, or the pattern of a declaration. The conditions of `if` and `guard` are neither.
STATEMENT: re.Pattern[str] = re.compile(
    r"(?:^|[{;]|\bin |^ *(?:case .*?|default):) *(?:(?!case\b|if\b|guard\b|while\b)[@\w]+(?:\(\w+\))? +)*?((?:let |var )?\()", re.MULTILINE
)
TUPLE_TYPE: re.Pattern[str] = re.compile(r"\(\s*(?:\w+\s*:|[A-Z][\w.]*(?<!\.)[?<]|(?:[A-Z]\w*\.)*[A-Z]\w*,|\[|any )")
ASSIGNED: re.Pattern[str] = re.compile(rf"(?::[^={{}};]+?)?\s+=\s+{EFFECTS}\(")
QUOTE: str = r'(#*)("""(?=\n)|")'
COMMENT_OR_QUOTE: re.Pattern[str] = re.compile(rf"//.*|{QUOTE}")


class HistoryError(Exception):
    """The old lines cannot be read."""


@dataclass(frozen=True)
class Finding:
    path: str
    line: int
    # Without white space, so that indentation does not count.
    text: str
    advice: str


def end_of_string(source: str, position: int, hashes: str, quotes: str) -> int:
    """Where the literal ends whose content begins at this position. One with single quotes ends with its line at the latest."""
    tokens = re.compile(rf"\\{hashes}[\s\S]|{quotes}{hashes}" + (r"|\n" if quotes == '"' else ""))
    depth: int = 0
    while token := (re.compile(rf"[()\n]|{QUOTE}") if depth else tokens).search(source, position):
        position = token.end()
        if token[0] == "\n" and quotes == '"':
            return token.start()
        if depth and token[2]:
            position = end_of_string(source, position, token[1], token[2])
        elif token[0].endswith("("):
            depth += 1
        elif depth:
            depth -= token[0] == ")"
        elif not token[0].startswith("\\"):
            return position
    return len(source)


def code_of(source: str) -> str:
    """The source with spaces for its comments, and quotes for its strings. Every position stays."""
    pieces: list[str] = []
    position: int = 0
    while start := COMMENT_OR_QUOTE.search(source, position):
        end: int = end_of_string(source, start.end(), start[1], start[2]) if start[2] else start.end()
        pieces += [source[position : start.start()], re.sub(".", '"' if start[2] else " ", source[start.start() : end])]
        position = end
    return "".join(pieces) + source[position:]


def group_at(code: str, start: int) -> tuple[int, bool]:
    """The position after the bracket that closes the one at `start`, and whether a comma divides what they enclose."""
    depth: int = 0
    has_comma: bool = False
    for token in re.compile(r"[][(){},]").finditer(code, start):
        has_comma |= token[0] == "," and depth == 1
        depth += (token[0] in "([{") - (token[0] in ")]}")
        if not depth:
            return token.end(), has_comma
    return len(code), False


def offences(code: str) -> Iterator[tuple[int, int, str]]:
    """The start of each offending statement, the position of its value's parenthesis, and the advice."""
    for declaration in DECLARATION.finditer(code):
        end, _ = group_at(code, declaration.end() - 1)
        if code.startswith(" {", end):
            end, _ = group_at(code, end + 1)
        if not CONTINUATION.match(code, end):
            yield declaration.start(), declaration.end() - 1, REPEATED_TYPE
    for statement in STATEMENT.finditer(code):
        end, is_tuple = group_at(code, statement.end() - 1)
        if not is_tuple or TUPLE_TYPE.match(code, statement.end() - 1):
            continue
        value: re.Match[str] | None = ASSIGNED.match(code, end)
        if value and (statement[1] != "(" or code[end] != ":") and group_at(code, value.end() - 1)[1]:
            yield statement.start(1), value.end() - 1, TUPLE_ASSIGNMENT


def findings_in(path: str, source: str) -> list[Finding]:
    code: str = code_of(source) + "\n"
    found: list[Finding] = []
    for start, value, advice in sorted(offences(code)):
        length: int = len(code[start : code.index("\n", value)].rstrip())
        found.append(Finding(path, code.count("\n", 0, start) + 1, "".join(source[start : start + length].split()), advice))
    return found


def git(root: Path, *words: str) -> str:
    done = subprocess.run(["git", *words], cwd=root, capture_output=True, encoding="utf-8", check=False)
    if done.returncode:
        raise HistoryError(f"git {words[0]} failed: {done.stderr.strip()}")
    return done.stdout


def available_base(root: Path, base: str) -> str:
    """The base, or the oldest commit of a shallow clone that lacks it."""
    try:
        git(root, "cat-file", "-e", f"{base}^{{commit}}")
    except HistoryError as error:
        if git(root, "rev-parse", "--is-shallow-repository").strip() != "true":
            raise HistoryError(f"this clone lacks the commit {base}, which tells old lines from new ones. Fetch the project's main branch") from error
        oldest: str = git(root, "rev-list", "--max-parents=0", "HEAD").split()[0]
        print(f"swift style: this clone is shallow, so only the lines after {oldest[:8]} count as new. Run git fetch --unshallow for all.")
        return oldest
    return base


def new_findings(root: Path, base: str) -> list[Finding]:
    """Compares the working tree with a commit. Only the files that differ are read."""
    base = available_base(root, base)

    def paths(command: str, *words: str) -> list[str]:
        return [path for path in git(root, command, "-z", *words, "--", "Sources").split("\0") if path.endswith(".swift")]

    diff: list[str] = ["diff", "--name-only", "--no-renames"]
    former: list[str] = paths(*diff, "--diff-filter=a", base)
    present: list[str] = sorted({*paths(*diff, base), *paths("ls-files", "--others", "--exclude-standard")})
    old: list[Finding] = [found for path in former for found in findings_in(path, git(root, "show", f"{base}:{path}"))]
    new: list[Finding] = [
        found for path in present if (root / path).is_file() for found in findings_in(path, (root / path).read_text(encoding="utf-8"))
    ]
    # Lines are first matched within their file, so that the report names the copy and not the original.
    in_file: Counter[tuple[str, str]] = Counter((found.path, found.text) for found in old)
    arrived: list[Finding] = [found for found in new if not take(in_file, (found.path, found.text))]
    departed: Counter[tuple[str, str]] = Counter(("", text) for _, text in in_file.elements())
    return [found for found in arrived if not take(departed, ("", found.text))]


def take(supply: Counter[tuple[str, str]], key: tuple[str, str]) -> bool:
    supply[key] -= 1
    return supply[key] >= 0


def main() -> int:
    try:
        findings: list[Finding] = new_findings(Path(__file__).resolve().parents[2], BASE)
    except HistoryError as error:
        sys.exit(f"swift style: {error}")
    for finding in findings:
        print(f"{finding.path}:{finding.line}: {finding.advice}")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
