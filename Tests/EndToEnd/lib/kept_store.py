"""Keeps the data directory of a node, and what the API said about it, for the versions that follow."""

import json
import os
import tarfile

STORES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../stores/fixtures")


def write(name, directory, noted, parts=("data",)):
    """Writes `stores/fixtures/NAME.tar.xz` with these parts of the directory, and `stores/fixtures/NAME.json` with what was noted."""

    def entry(info):
        # RocksDB never reads its text log again.
        info.uid, info.gid, info.uname, info.gname = 0, 0, "", ""
        return None if "/rocksdb/LOG" in info.name else info

    with tarfile.open(f"{STORES}/{name}.tar.xz", "x:xz", preset=9) as archive:
        for part in parts:
            archive.add(os.path.join(directory, part), arcname=part, filter=entry)
    with open(f"{STORES}/{name}.json", "w", encoding="utf-8") as file:
        json.dump(noted, file, ensure_ascii=False, indent=1, sort_keys=True)
        file.write("\n")


def noted(name):
    """What was noted when the store was made."""
    with open(f"{STORES}/{name}.json", encoding="utf-8") as file:
        return json.load(file)


def without_heading(letter: dict) -> dict:
    """A peeked letter without the fields that were added after its store was noted."""
    return {name: value for name, value in letter.items() if name not in ("id", "eventId", "source", "detailType")}


def written_at(name: str) -> float:
    """When the store was last modified, in seconds since the epoch."""
    with tarfile.open(f"{STORES}/{name}.tar.xz") as archive:
        return max(member.mtime for member in archive)


def unpack(name, directory):
    """Puts the folder `data`, and any other parts, into a directory."""
    with tarfile.open(f"{STORES}/{name}.tar.xz") as archive:
        archive.extractall(directory)
