"""deploy/release in a small repository, in which the tests and the packager are stand-ins that record their calls."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tarfile

import harness
from harness import check, equal, part

ROOT, WORK = pathlib.Path(__file__).resolve().parents[3], pathlib.Path(harness.WORK)
TREE, CALLS, OUTPUT = WORK / "tree", WORK / "calls", WORK / "output"
VERSION = subprocess.check_output([os.environ["BUSBAR_BINARY"], "--version"], text=True).strip()
# Every step hashes the program and Terraform, which takes a second for each real one.
PROGRAM = WORK / "busbar"
PROGRAM.write_text(f"#!/bin/sh\necho {VERSION}\n")
PROGRAM.chmod(0o755)
(WORK / "terraform").symlink_to(PROGRAM)
os.environ.update(BUSBAR_BINARY=str(PROGRAM), PATH=f"{WORK}:{os.environ['PATH']}")
RECORD = f'#!/bin/bash -e\necho "${{0##*/}} $*" >>{CALLS}\n[[ "$*" != *"${{FAIL:-nothing}}"* ]]\n'
PACKAGE = f"""
files=${{*: -1}} layer=$(mktemp -d -p {WORK})
mkdir -p $layer/usr/share/doc/busbar
printf 'busbar 1\\nlibzip 1.7.3\\n' | tee $layer/usr/share/doc/busbar/versions >$files/busbar.deb
python3 deploy/lib/image.py --output $files/busbar.oci.tar --architecture amd64 --tag 1 --version 1 --revision 1 --epoch 1 \\
    --contents <(cat $files/busbar.deb; echo 'libstdc++6 1:12') $layer
"""


def commit(files):
    for name, text in files.items():
        (TREE / name).parent.mkdir(parents=True, exist_ok=True)
        (TREE / name).write_text(text)
        (TREE / name).chmod(0o755)
    git = "git -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false"
    subprocess.run(f"git init -q && git add -A && {git} commit -qm test", shell=True, cwd=TREE, check=True, capture_output=True)


def release(*options, fail="", error=None):
    CALLS.write_text("")
    command = [TREE / "deploy/release", "--program", PROGRAM, "--output", OUTPUT, *options]
    done = subprocess.run(command, env=os.environ | {"FAIL": fail}, capture_output=True, text=True, check=False)
    check(done.returncode != 0 and error in done.stderr if error else done.returncode == 0, done.stdout, done.stderr)
    return [" ".join(line.split()[:2]) for line in CALLS.read_text().splitlines()]


shutil.copytree(ROOT / "deploy", TREE / "deploy", symlinks=True, ignore=shutil.ignore_patterns("compose"))
(TREE / ".build-tools").mkdir()
(TREE / ".build-tools/helm").symlink_to(ROOT / ".build-tools/helm")
PIN = {"identity": "yams", "location": "https://github.com/jpsim/Yams.git", "state": {"version": "6.2.0"}}
commit({
    "deploy/test": RECORD, "deploy/package": RECORD + PACKAGE, "docs/changelog.md": f"## Unreleased\n## {VERSION}\n",
    ".ci/run": RECORD, "deploy/bench": RECORD, "Tests/Runner/last-release.txt": "HEAD\n",
    "Package.resolved": json.dumps({"pins": [PIN]}),
    **{name: (ROOT / name).read_text() for name in (".gitignore", "LICENSE", "Sources/Node/NodeSettings/Release.swift")},
})
# Only root may check the packages.
AS_USER = [] if os.geteuid() == 0 else ["--skip", "packages"]

part("mistakes are refused before anything runs")
equal(release("--skip", "test", error="none of these checks"), [])
equal(release("--only", "version", error="docs/changelog.md"), [])
(TREE / "docs/changelog.md").write_text(f"## {VERSION}\n")
equal(release(error="the working tree differs"), [])
commit({})

part("the run goes on after a failed check, and leaves no files")
equal(release(*AS_USER, "--skip", "chart", fail="--soak", error="these checks failed: soak"), [
    "test --slices", "run", "bench regression", "test EndToEnd", "test EndToEnd", "test --soak",
    *([] if AS_USER else ["package --check"]),
])
check(not OUTPUT.exists())

part("a resumed release has checksums, its components and a complete chart")
equal(release(*AS_USER), ["test --slices", "test --soak", "package --program"])
listed = subprocess.check_output(["sha256sum", "--check", "SHA256SUMS"], cwd=OUTPUT, text=True)
equal(set(re.findall(r"(.+): ", listed)), {file.name for file in OUTPUT.iterdir()} - {"SHA256SUMS"})
components = json.loads((OUTPUT / f"busbar-{VERSION}.cdx.json").read_text())["components"]
equal({item["purl"]: item["properties"][0]["value"] for item in components}, {
    "pkg:deb/debian/libstdc%2B%2B6@1%3A12": "image", "pkg:generic/libzip@1.7.3": "package,image",
    "pkg:swift/github.com/jpsim/Yams@6.2.0": "package,image",
})
CHART = OUTPUT / f"busbar-{VERSION}.tgz"
with tarfile.open(CHART) as chart:
    equal(chart.extractfile("busbar/alerts.yaml").read(), (ROOT / "deploy/monitoring/alerts.yaml").read_bytes())
equal(release(error="exists"), [])

part("skipped checks are recorded, and the chart has the same bytes")
former = CHART.read_bytes()
shutil.rmtree(OUTPUT)
equal(release("--skip", "chart,ci,speed", "--skip", "soak,packages"), ["test --slices", "package --program"])
equal(re.findall(r"(\w+): SKIPPED", (OUTPUT / "checks.txt").read_text()), ["chart", "ci", "speed", "soak", "packages"])
check(CHART.read_bytes() == former, "two charts of one commit differ")
