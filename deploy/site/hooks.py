"""Lets MkDocs build pages that are written for the repository's web view, and makes the search work from files."""

import logging
import posixpath
import re
import shutil
from pathlib import Path
from typing import Any

from mkdocs.plugins import event_priority

LOG = logging.getLogger("mkdocs.hooks.manual")
INDEX = "README.md"
DECISIONS = "internals/decisions"
LINK = re.compile(r"\[((?:[^\[\]`]|`[^`]*`)+)\]\(([^)\s]+)\)")
ITEM = re.compile(r"( *)([-*]|\d+\.) +(?=\S)")
# The search prefers pages about tasks. It leaves out the project's records, which share most words with them.
BOOSTS = {"guides/": 1.4, "operations/": 1.4, "changelog.md": 0.5, "internals/": 0.5}
UNSEARCHED = (INDEX, f"{DECISIONS}/", "internals/aws/")


def menu(index: str) -> list[dict[str, Any]]:
    """A section for each heading of the index, with the pages in the first column of its table."""
    top: list[dict[str, Any]] = [{"Contents": INDEX}]
    section = group = top
    for line in index.splitlines():
        if line.startswith("## "):
            section = group = []
            top.append({line[3:]: section})
        elif line.startswith("### "):
            group = []
            section.append({line[4:]: group})
        elif row := re.match(r"\| \[(.+?)\]\(([^)#]+)\)", line):
            group.append({row[1].replace("`", ""): row[2]})
    return top


def on_config(config: Any) -> None:
    config.nav = menu(Path(config.docs_dir, INDEX).read_text(encoding="utf-8"))


def site_link(link: re.Match[str], page: str, docs: Path) -> str:
    """The site has only docs/, so a link to another file of the repository becomes its path."""
    text, target = link.groups()
    path = posixpath.normpath(posixpath.join(posixpath.dirname(page), target.partition("#")[0]))
    if "://" in target:
        return link[0]
    if path == DECISIONS:
        return f"[{text}]({target.rstrip('/')}/{INDEX})"
    if not path.startswith("../"):
        return link[0]
    if not (docs / path).exists():
        LOG.warning("%s links to %s, which does not exist", page, target)
    return f"`{path[3:]}`" if path.endswith(text.strip("`")) else f"{text} (`{path[3:]}`)"


def with_strict_lists(markdown: str) -> str:
    """Python-Markdown needs four spaces for each level of a list, and empty lines where CommonMark needs none."""
    lines: list[str] = []
    columns: list[int] = []  # Where the content of each open item begins.
    is_code = False
    for line in markdown.split("\n"):
        indent = len(line) - len(line.lstrip(" "))
        is_fence = line.lstrip().startswith("```")
        item = None if is_code else ITEM.match(line)
        follows_text = bool(lines and lines[-1].strip())
        if not is_code and line.strip():
            depth = len(columns)
            if item and indent >= (columns[-1] if columns else 0) + 4:
                item = None
            if item and follows_text and not columns and item[2] not in ("-", "*", "1."):
                item = None
            if item or is_fence or not follows_text:
                columns = [column for column in columns if column <= indent]
            if follows_text and (is_fence or (item and not is_plain_sibling(lines, depth, len(columns)))):
                lines.append("")
        if columns and line.strip():
            line = "    " * len(columns) + line[min(indent, columns[-1]) :]
        lines.append("    " * len(columns) + line.lstrip() if item else line)
        if item:
            columns.append(item.end())
        if is_fence:
            is_code = not is_code
            if not is_code:
                lines.append("")
    return "\n".join(lines)


def is_plain_sibling(lines: list[str], former_depth: int, depth: int) -> bool:
    """Whether an item continues a list whose last item is a single paragraph."""
    start = max((number + 1 for number, line in enumerate(lines) if not line.strip()), default=0)
    first = ITEM.match(lines[start])
    return former_depth == depth + 1 and first is not None and len(first[1]) == 4 * depth


def on_page_markdown(markdown: str, page: Any, config: Any, **_: Any) -> str:
    name = page.file.src_uri
    boost = next((value for prefix, value in BOOSTS.items() if name.startswith(prefix)), 1)
    page.meta["search"] = {"boost": boost, "exclude": name.startswith(UNSEARCHED)}
    parts = re.split(r"(^ *```.*?^ *```)", with_strict_lists(markdown), flags=re.MULTILINE | re.DOTALL)
    for number in range(0, len(parts), 2):
        text = LINK.sub(lambda link: site_link(link, name, Path(config.docs_dir)), parts[number])
        # In a table, Python-Markdown would show the backslash before a bar in code.
        parts[number] = re.sub(r"(?m)^ *\|.*", lambda row: re.sub(r"`[^`]*`", lambda code: code[0].replace("\\|", "|"), row[0]), text)
    return "".join(parts)


def finish(config: Any) -> None:
    """Turns the search's index into a script, because a page from file:// may load no data. Removes unused files."""
    site = Path(config.site_dir)
    index = (site / "search/search_index.json").read_text(encoding="utf-8")
    (site / "search/search_index.js").write_text(f"var __index = {index}", encoding="utf-8")
    for folder in ("lunr", "workers"):
        shutil.rmtree(site / "assets/javascripts" / folder)
    for file in [*site.glob("assets/**/*.map"), *site.glob("sitemap.*"), site / "404.html"]:
        file.unlink()


on_post_build = event_priority(-100)(finish)
