"""Makes the program of docs/reference/pattern-library.md, in a package that depends on this repository by URL, and compares what it prints."""

import os
import re
import shutil
import subprocess
import tempfile

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))


def git(place, *arguments):
    names = ["-c", "user.name=test", "-c", "user.email=test@localhost", "-c", "commit.gpgsign=false"]
    subprocess.run(["git", "-C", place] + names + list(arguments), check=True, stdout=subprocess.DEVNULL)


with open(os.path.join(ROOT, "docs/reference/pattern-library.md"), encoding="utf-8") as file:
    manifest, program, printed = re.findall(r"^```(?:swift)?\n(.*?)^```$", file.read(), re.M | re.S)

with tempfile.TemporaryDirectory() as work:
    # The sources as they are, whether they are committed or not.
    origin = os.path.join(work, "busbar")
    os.mkdir(origin)
    shutil.copy(os.path.join(ROOT, "Package.swift"), origin)
    shutil.copytree(os.path.join(ROOT, "Sources"), os.path.join(origin, "Sources"))
    git(origin, "init", "--quiet", "--initial-branch", "main")
    git(origin, "add", "--all")
    git(origin, "commit", "--quiet", "--message", "sources")

    user = os.path.join(work, "payments")
    os.makedirs(os.path.join(user, "Sources/payments"))
    address = re.search(r'url: "(.*?)"', manifest).group(1)
    with open(os.path.join(user, "Package.swift"), "w", encoding="utf-8") as file:
        file.write(manifest.replace(address, "file://" + origin))
    with open(os.path.join(user, "Sources/payments/main.swift"), "w", encoding="utf-8") as file:
        file.write(program)

    # Nothing stays in the user's cache, and the library is built faster without optimisation.
    options = ["--package-path", user, "--disable-dependency-cache", "-Xswiftc", "-Onone"]
    options += ["-debug-info-format", "none", "--disable-index-store"]
    run = subprocess.run(["swift", "run", *options], capture_output=True, text=True, check=False)
    assert run.returncode == 0, run.stdout + run.stderr
    assert run.stdout == printed, f"printed {run.stdout!r} instead of {printed!r}"
    fetched = os.listdir(os.path.join(user, ".build/checkouts"))
    assert fetched == ["busbar"], f"the library needs other packages: {fetched}"
