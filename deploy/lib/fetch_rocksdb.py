"""Unpacks conda-forge's build of RocksDB: fetch_rocksdb.py VERSION DIRECTORY.

Only the headers and the shared library are kept. The library runs with Debian 12's own C++ runtime and compression libraries.
"""

import asyncio
import shutil
import sys
import tempfile
from pathlib import Path

from rattler import Gateway, Platform, install

# The builds that were tested. For other platforms, the package is only compared with the channel's own checksum.
PINNED: dict[tuple[str, str], str] = {
    ("9.10.0", "linux-64"): "f6e08802734c7b49bfc7cb7aebb9415df0e1d09b217d64e0009b0fa0a90489bf",
}


async def fetch(version: str, directory: Path, work: Path) -> None:
    platform = Platform.current()
    pinned = PINNED.get((version, str(platform)))
    found = await Gateway(cache_dir=work / "index").query(
        ["conda-forge"], [platform], [f"rocksdb=={version}"], recursive=False
    )
    records = [
        record
        for group in found
        for record in group
        if record.build.endswith("_default") and record.sha256 and pinned in (None, record.sha256.hex())
    ]
    if not records:
        sys.exit(f"conda-forge does not have the expected build of RocksDB {version} for {platform}")
    prefix = work / "prefix"
    await install(records[:1], prefix, cache_dir=work / "packages", show_progress=False)
    shutil.copytree(prefix / "include/rocksdb", directory / "include/rocksdb")
    (directory / "lib").mkdir()
    for library in (prefix / "lib").glob("librocksdb.so*"):
        shutil.copy(library, directory / "lib", follow_symlinks=False)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        asyncio.run(fetch(sys.argv[1], Path(sys.argv[2]), Path(temporary)))
