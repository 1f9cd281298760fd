"""Selects the Python and shell files to lint, and the linters' command lines."""

import re
import subprocess
from pathlib import Path

EXEMPT_LIST: str = "Tests/Runner/lint-exempt.txt"


def language(file: Path) -> str | None:
    if file.suffix:
        return {".py": "python", ".sh": "shell"}.get(file.suffix)
    with file.open("rb") as content:
        interpreter = re.match(rb"#!.*\b(python|(ba|da)?sh\b)", content.readline(200))
    if not interpreter:
        return None
    return "python" if interpreter[1] == b"python" else "shell"


def is_test(path: str) -> bool:
    return re.match(r"Tests/((\w+/)?\w+Tests/|EndToEnd/|Runner/test_)", path) is not None


def exempt_files(root: Path) -> set[str]:
    return {line for line in (root / EXEMPT_LIST).read_text().splitlines() if line and not line.startswith("#")}


def project_files(root: Path) -> list[str]:
    """All files, committed or not, except build products and the data of nodes."""
    folders = [name for name in (".ci", "Sources", "Tests", "certs", "deploy", "docs") if (root / name).is_dir()]
    command = ["find", *folders, "(", "-name", ".build*", "-o", "-name", "data", ")", "-prune", "-o", "-type", "f", "-print"]
    return sorted(subprocess.check_output(command, cwd=root, text=True).splitlines())


def commands(root: Path) -> dict[str, list[str]]:
    """The arguments of each linter."""
    exempt = exempt_files(root)
    languages = {path: language(root / path) for path in project_files(root) if path not in exempt}
    python = [path for path, name in languages.items() if name == "python"]
    shell = [path for path, name in languages.items() if name == "shell"]
    typed = [path for path in python if not is_test(path)]
    mypy = ["--strict", "--follow-imports=silent", "--ignore-missing-imports", "--scripts-are-modules"]
    return {
        "ruff": ["check", "--no-cache", "--quiet", *python],
        "mypy": [*mypy, "--cache-dir=.build-tools/lint/cache", *typed],
        "shellcheck": ["--external-sources", *shell],
    }
