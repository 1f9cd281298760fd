"""The site that deploy/docs builds. It installs MkDocs, so these tests stay in the machine's network."""

import contextlib
import json
import re
import shutil

import pytest
from browser import Browser
from prerequisites import ROOT, TOOLS

pytestmark = pytest.mark.host_network

INDEX = "# Manual\n\n## Guides\n\n| page | content |\n|---|---|\n| [A](a.md) | a |\n"
# What a reader types, and the page that must be among the first three results.
SEARCHES = {
    "send events to a webhook": "guides/targets.html",
    "FIFO queue": "guides/queues.html",
    "event did not arrive": "guides/explain.html",
    "recover": "operations/disaster-recovery.html",
}


def build(workspace):
    site = workspace.folder()
    workspace.run(ROOT / "deploy/docs", "--output", site).succeeds()
    return site


def test_the_site_has_every_page_and_loads_nothing_from_other_hosts(workspace):
    site = build(workspace)
    for page in (ROOT / "docs").rglob("*.md"):
        built = site / page.relative_to(ROOT / "docs").with_stem("index" if page.stem == "README" else page.stem).with_suffix(".html")
        loaded = re.findall(r'<(?:script|img) [^>]*src="([^"]+)"|<link [^>]*href="([^"]+)"', built.read_text())
        assert loaded
        assert [name for name in map("".join, loaded) if not (built.parent / name).is_file()] == [], page


def test_a_broken_manual_fails_the_build(workspace):
    tree = workspace.folder()
    for folder in ("deploy/lib", "deploy/site"):
        shutil.copytree(ROOT / folder, tree / folder)
    shutil.copy(ROOT / "deploy/docs", tree / "deploy")
    TOOLS.mkdir(exist_ok=True)
    (tree / ".build-tools").symlink_to(TOOLS)
    (tree / "docs").mkdir()
    (tree / "docs/README.md").write_text(INDEX)

    def build_with(text, *options):
        (tree / "docs/a.md").write_text(f"# A\n\n## The `b` part\n\n{text}\n")
        return workspace.run(tree / "deploy/docs", *options)

    def check_failure(result, expected):
        assert result.status != 0 and expected in result.transcript, result.transcript

    build_with("1. [b](#the-b-part), and [a script](../deploy/docs):\n   ```sh\n   ls\n   ```\n2. Next.").succeeds()
    page = (tree / "dist/manual/a.html").read_text()
    assert re.search(r"<ol>\s*<li>.*a script \(<code>deploy/docs</code>\).*<pre>.*</li>\s*<li>.*Next", page, re.DOTALL)
    for link in ("gone.md", "README.md#gone", "../deploy/gone"):
        check_failure(build_with(f"[text]({link})"), "gone")
    check_failure(build_with("", "--output", tree / "deploy"), "is not empty")
    (tree / "docs/unlisted.md").write_text("# Unlisted\n")
    check_failure(build_with(""), "unlisted.md")


@pytest.mark.long
def test_chromium_searches_the_site_without_a_server(workspace):
    site = build(workspace)
    with contextlib.closing(Browser()) as browser:
        for query, page in SEARCHES.items():
            browser.open((site / "quickstart.html").as_uri())
            browser.wait("document.readyState === 'complete'")
            browser.type(query=query)
            browser.send("Input.dispatchKeyEvent", type="keyUp", key="End")
            links = "[...document.querySelectorAll('.md-search-result__item > a:first-child')].slice(0, 3)"
            browser.wait(f"{links}.some(link => link.pathname.endsWith({json.dumps(page)}))")
        assert browser.errors == []
