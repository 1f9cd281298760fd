"""Prints the components of a release as a CycloneDX document: components.py IMAGE PACKAGE_RESOLVED.

The property `busbar:in` says whether the Debian package has a component too, or only the image.
"""

import json
import sys
import tarfile
import urllib.parse
from pathlib import Path
from typing import IO

LABEL: str = "busbar.contents."


def member(archive: tarfile.TarFile, name: str) -> IO[bytes]:
    file = archive.extractfile(name)
    if file is None:
        sys.exit(f"components.py: {name} in the image is not a file")
    return file


def read_image(path: str) -> tuple[dict[str, str], set[str]]:
    """The version of each component, and the names of those that come with the program."""
    with tarfile.open(path) as image:
        [manifest] = json.load(member(image, "manifest.json"))
        labels: dict[str, str] = json.load(member(image, manifest["Config"]))["config"]["Labels"]
        with tarfile.open(fileobj=member(image, manifest["Layers"][-1])) as layer:
            lines = member(layer, "usr/share/doc/busbar/versions").read().decode().splitlines()
    versions = {name.removeprefix(LABEL): version for name, version in labels.items() if name.startswith(LABEL)}
    return versions, {line.split()[0] for line in lines}


def component(name: str, version: str, path: str, places: str) -> dict[str, object]:
    purl = f"pkg:{path}@{urllib.parse.quote(version, safe='')}"
    return {"type": "library", "name": name, "version": version, "purl": purl, "properties": [{"name": "busbar:in", "value": places}]}


def main(image: str, resolved: str) -> None:
    versions, with_program = read_image(image)
    product = {"type": "application", "name": "busbar", "version": versions.pop("busbar")}
    components = []
    for name, version in sorted(versions.items()):
        kind, places = ("generic", "package,image") if name in with_program else ("deb/debian", "image")
        components.append(component(name, version, f"{kind}/{urllib.parse.quote(name)}", places))
    for pin in json.loads(Path(resolved).read_text())["pins"]:
        source = pin["location"].removeprefix("https://").removesuffix(".git")
        components.append(component(pin["identity"], pin["state"]["version"], f"swift/{source}", "package,image"))
    document = {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": product}, "components": components}
    print(json.dumps(document, indent=2))


if __name__ == "__main__":
    main(*sys.argv[1:])
