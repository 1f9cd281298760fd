"""Finds the files on which the result of a test depends (docs/internals/releasing.md).

A file counts for every test unless it is in `OPTIONAL`. Such a file counts for the tests whose code imports or names it.
"""

import ast
import functools
import hashlib
import os
import posixpath
import re
import subprocess
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

SCENARIOS: str = "Tests/EndToEnd"
LIBRARIES: str = f"{SCENARIOS}/lib"
FUZZ: str = "Tests/Fuzz"
OPTIONAL: re.Pattern[str] = re.compile(
    r"""
    README\.md | docs/ | Sources/ | \.ci/ | \.swift-format | deploy/release | deploy/lib/records\.sh
    | Tests/(Benchmarks|EndToEnd|Fuzz|Support)/ | Tests/(\w+/)?\w+Tests/ | Tests/Runner/(test_|lint|durations)
    """,
    re.VERBOSE,
)
# Stands for the computed part of a string, such as `{name}`.
HOLE: str = "\0"
PATH: re.Pattern[str] = re.compile(rf"[\w./@*{HOLE}-]+")


@dataclass
class Code:
    """What a piece of code refers to. Comments and docstrings refer to nothing."""

    strings: set[str] = field(default_factory=set)
    imports: set[str] = field(default_factory=set)


def walk(node: ast.AST) -> Iterator[ast.AST]:
    """Leaves out docstrings, and the pieces of text in an f-string."""
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return
    yield node
    for child in ast.iter_child_nodes(node):
        if not (isinstance(node, ast.JoinedStr) and isinstance(child, ast.Constant)):
            yield from walk(child)


def read_python(text: str, test: str = "") -> Code:
    """With the name of a test, leaves out the other tests unless something refers to them."""
    statements: list[ast.stmt] = ast.parse(text).body
    used: set[str] = {node.id for statement in statements for node in walk(statement) if isinstance(node, ast.Name)} | {test}
    code: Code = Code()
    for statement in statements:
        if test and isinstance(statement, ast.FunctionDef) and statement.name.startswith("test_") and statement.name not in used:
            continue
        for node in walk(statement):
            if isinstance(node, ast.Constant) and isinstance(node.value, str):
                code.strings.add(node.value)
            elif isinstance(node, ast.JoinedStr):
                code.strings.add("".join(str(part.value) if isinstance(part, ast.Constant) else HOLE for part in node.values))
            elif isinstance(node, ast.Import):
                code.imports.update(alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom) and node.module:
                code.imports.add(node.module)
    return code


def read_swift(text: str) -> Code:
    text = re.sub(r"^\s*//.*", "", text, flags=re.MULTILINE)
    text = re.sub(r"\\#?\([^()\"\n]*\)", HOLE, text)
    imports: list[str] = re.findall(r"^[\w@() ]*\bimport (?:(?:struct|class|enum|protocol|func|typealias|let|var) )?(\w+)", text, re.MULTILINE)
    # Also the text between two strings, which is harmless, and cannot get out of step at an escaped quote.
    return Code(set(re.findall(r'"([^"\n]+)(?=")', text)), set(imports))


class Dependencies:
    """The working tree at one moment. Paths are relative to its root."""

    def __init__(self, root: Path) -> None:
        listing: str = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root, text=True)
        self._root: Path = root
        self._files: set[str] = {path for path in listing.split("\0") if path and os.path.lexists(root / path)}
        self._common: set[str] = {path for path in self._files if not OPTIONAL.match(path)}
        self._folders: dict[str, set[str]] = {}
        # The optional files by each ending of their path, and of their folders' paths.
        self._endings: dict[str, set[str]] = {}
        for path in self._files:
            parts: list[str] = path.split("/")
            for end in range(1, len(parts)):
                self._folders.setdefault("/".join(parts[:end]), set()).add(path)
            if path not in self._common and parts[0] != "Sources":
                for ending in self._endings_of(parts):
                    self._endings.setdefault(ending, set()).add(path)
        self._modules: dict[str, str] = {
            posixpath.basename(folder): folder
            for folder in self._folders
            if re.fullmatch(r"Sources/busbar|Sources/(?!busbar/)\w+/\w+|Tests/Support/\w+|Tests/(\w+/)?\w+Tests", folder)
        }
        self._hash = functools.cache(self._hash_file)
        self._code = functools.cache(self._read_code)
        self._fitting = functools.cache(self._fit)

    @staticmethod
    def _endings_of(parts: list[str]) -> Iterator[str]:
        """A single word is too common to name a folder, except that of the whole manual."""
        for end in range(1, len(parts) + 1):
            for start in range(end):
                ending: str = "/".join(parts[start:end])
                if "/" in ending or end == len(parts) or ending == "docs":
                    yield ending

    def digest(self, name: str) -> str:
        digest = hashlib.sha256(name.encode())
        for path in sorted(self.files_of(name)):
            digest.update(f"\0{path}\0{self._hash(path)}".encode())
        return digest.hexdigest()

    def files_of(self, name: str) -> set[str]:
        """`name` is the ID of a scenario, a Swift test target, a fuzzer, or a run of the soak test."""
        if ".py::" in name:
            path, _, test = name.partition("::")
            return self._of_script(f"{SCENARIOS}/{path}", test.partition("[")[0].partition("::")[0])
        if name.startswith("soak test"):
            return self._of_script(f"{SCENARIOS}/soak/soak.py")
        if self._under(f"{FUZZ}/Inputs/{name}"):
            return self._of_fuzzer(name)
        if name in self._modules and name != "RepositoryTests":
            return self._of_swift_target(name)
        return self._files

    def _under(self, folder: str) -> set[str]:
        return self._folders.get(folder, set())

    def _of_script(self, path: str, test: str = "") -> set[str]:
        subject: str = posixpath.dirname(path)
        first: set[str] = {path, f"{SCENARIOS}/conftest.py", f"{subject}/conftest.py", f"{LIBRARIES}/sitecustomize.py"} & self._files
        # Everything in the subject counts but the scripts and tests that this one does not reach.
        own: set[str] = {file for file in self._under(subject) if posixpath.dirname(file) != subject or not file.endswith(".py")}
        found: set[str] = self._reached(first, {path: self._code(path, test)})
        found |= own | self._common | self._under("Sources") | self._under(LIBRARIES) | ({f"{SCENARIOS}/pytest.ini"} & self._files)
        # It decides only the order of the tests.
        return found - {f"{SCENARIOS}/durations.txt"}

    def _of_swift_target(self, target: str) -> set[str]:
        files: set[str] = set(self._under("Sources/System"))
        seen: set[str] = set()
        pending: set[str] = {target}
        while pending:
            seen |= pending
            added: set[str] = {path for module in pending for path in self._under(self._modules[module])}
            files |= added
            imports: set[str] = {name for path in added if path.endswith(".swift") for name in self._code(path, "").imports}
            pending = (imports & self._modules.keys()) - seen
        return files | self._common | self._reached({path for path in files if path.startswith("Tests/")}, {})

    def _of_fuzzer(self, name: str) -> set[str]:
        """The package of the fuzzers has links to the modules and checks that it compiles."""
        files: set[str] = self._under(FUZZ) - self._under(f"{FUZZ}/Inputs")
        return self._common | self._with_links(files | self._under(f"{FUZZ}/Inputs/{name}"))

    def _with_links(self, files: set[str]) -> set[str]:
        found: set[str] = set(files)
        for path in files:
            if (self._root / path).is_symlink():
                target: str = os.path.relpath((self._root / path).resolve(), self._root.resolve())
                found |= self._under(target) | ({target} & self._files)
        return found

    def _reached(self, first: set[str], known: dict[str, Code]) -> set[str]:
        """These files, and what they import or name. Python files that are found are searched too."""
        found: set[str] = set()
        strings: set[str] = set()
        pending: set[str] = set(first)
        while pending:
            found |= pending
            named: set[str] = set()
            for path in pending:
                if path.endswith(".py") or (path.endswith(".swift") and path in first):
                    code: Code = known.get(path) or self._code(path, "")
                    strings |= code.strings
                    named |= self._imported(path, code)
            pending = (named | self._named(strings)) - found
        return found

    def _imported(self, path: str, code: Code) -> set[str]:
        """A library also counts if a string has its name, as for `import_module`."""
        if not path.endswith(".py"):
            return set()
        beside: set[str] = {f"{posixpath.dirname(path)}/{name}.py" for name in code.imports}
        return (beside | {f"{LIBRARIES}/{name}.py" for name in code.imports | code.strings}) & self._files

    def _named(self, strings: set[str]) -> set[str]:
        found: set[str] = set()
        for text in strings:
            for word in PATH.findall(text):
                name: str = re.sub(rf"^(\.\./|\./|{HOLE}/|/)+", "", word).rstrip("/.")
                if HOLE in name or "*" in name:
                    found |= self._computed(name, strings)
                elif "/" in name or "." in name or text == "docs":
                    found |= self._endings.get(name, set())
        return found

    def _computed(self, name: str, strings: set[str]) -> set[str]:
        """The files that fit if other strings of the test fill the holes. If there are none, all that fit.

        A hole at the end includes the suffix, so the string that fills it names its file anyway.
        """
        fitting: dict[str, set[str]] = self._fitting(name)
        endings: list[str] = [ending for ending, fillings in fitting.items() if fillings <= strings]
        if not endings and not name.endswith(HOLE):
            endings = list(fitting)
        return {path for ending in endings for path in self._endings[ending]}

    def _fit(self, name: str) -> dict[str, set[str]]:
        """The endings that a name with holes or wildcards may stand for, each with what the holes then contain."""
        if not name.startswith(("docs/", "Tests/")) and not name.endswith(".md"):
            return {}
        pattern: re.Pattern[str] = re.compile("(.+)".join(re.escape(piece).replace(r"\*", ".*") for piece in name.split(HOLE)))
        return {ending: set(match.groups()) for ending in self._endings if (match := pattern.fullmatch(ending))}

    def _read_code(self, path: str, test: str) -> Code:
        text: str = (self._root / path).read_text(encoding="utf-8")
        return read_python(text, test) if path.endswith(".py") else read_swift(text)

    def _hash_file(self, path: str) -> str:
        file: Path = self._root / path
        content: bytes = os.fsencode(file.readlink()) if file.is_symlink() else file.read_bytes()
        return f"{hashlib.sha256(content).hexdigest()} {file.lstat().st_mode & 0o100}"


def digests_of(root: Path, names: Iterable[str]) -> dict[str, str]:
    dependencies: Dependencies = Dependencies(root)
    return {name: dependencies.digest(name) for name in names}
