"""The installation steps, with repositories in a scratch folder. Nothing is installed on the system."""

import hashlib
import os
import platform
import shutil
import subprocess
import tempfile
import unittest
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BACKPORT = "0.22.1-1~bpo12+1"


def sha256(path):
    return hashlib.sha256(path.read_bytes()).hexdigest()


class Scratch(unittest.TestCase):
    def setUp(self):
        self.tree = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("deploy/lib/common.sh", (ROOT / "deploy/lib/common.sh").read_text())

    def write(self, name, text):
        path = self.tree / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def shell(self, script, succeeds=True):
        environment = {
            "PATH": os.environ["PATH"],
            "APT_CONFIG": f"{self.tree}/apt.conf",
            "BUSBAR_CONDA_CHANNEL": f"file://{self.tree}/channel",
            "BUSBAR_DEBIAN_ARCHIVE": f"copy:{self.tree}/archive",
            "GNUPGHOME": str(self.tree),
        }
        command = ["bash", "-euo", "pipefail", "-c", '. deploy/lib/common.sh; as_root() { "$@"; }\n' + script]
        done = subprocess.run(command, cwd=self.tree, env=environment, capture_output=True, text=True, timeout=600, check=False)
        self.assertEqual(done.returncode == 0, succeeds, done.stdout + done.stderr)
        return done.stdout + done.stderr


@unittest.skipUnless(shutil.which("gpg") and shutil.which("gpg-agent"), "needs GnuPG")
class BackportTests(Scratch):
    """The real apt downloads and verifies the packages, with the scratch folder as its root."""

    def setUp(self):
        super().setUp()
        self.addCleanup(self.shell, "gpgconf --kill gpg-agent")
        self.make_key("debian")
        self.shell("gpg --export debian >keyring.gpg; mkdir -p var/cache/apt/archives/partial etc/apt/{apt.conf,preferences}.d")
        status = self.write("var/lib/dpkg/status", "")
        self.write("apt.conf", f'Dir "{self.tree}"; Dir::State::status "{status}"; APT::Get::Download-Only "1"; APT::Sandbox::User "";\n')
        self.write("etc/apt/sources.list", f"deb [signed-by={self.tree}/keyring.gpg] copy:{self.tree}/mirror bookworm main\n")
        self.publish("mirror", "bookworm", "0.15.0-1")

    def make_key(self, name):
        self.shell(f"gpg --batch --passphrase '' --quick-generate-key {name} ed25519 sign never")

    def publish(self, server, suite, version, key="debian"):
        packages = {"libraft-dev": f"Depends: libraft0 (= {version}), libuv1\n", "libraft0": ""}
        if suite == "bookworm":
            packages["libuv1"] = ""
        file = self.write(f"{server}/{suite}.deb", f"{server} {version}")
        fields = f"Version: {version}\nArchitecture: all\nFilename: {file.name}\nSize: {file.stat().st_size}\nSHA256: {sha256(file)}\n"
        folder = f"{server}/dists/{suite}"
        stanzas = [f"Package: {name}\n{fields}{rest}" for name, rest in packages.items()]
        index = self.write(f"{folder}/main/binary-all/Packages", "\n".join(stanzas))
        head = f"Codename: {suite}\nDate: Sat, 01 Jan 2000 00:00:00 UTC\nComponents: main\nArchitectures: all\n"
        if server == "archive":
            head += "Valid-Until: Sat, 08 Jan 2000 00:00:00 UTC\n"
        if suite != "bookworm":
            head += "NotAutomatic: yes\n"
        self.write(f"{folder}/Release", f"{head}SHA256:\n {sha256(index)} {index.stat().st_size} main/binary-all/Packages\n")
        if key:
            self.shell(f"gpg --batch --local-user {key} --output {folder}/InRelease --clearsign {folder}/Release")

    def install(self, succeeds=True):
        """Returns the server and version of what apt would install."""
        self.output = self.shell('debian_keyring=$PWD/keyring.gpg; install_backport bookworm "libraft-dev=0.22.1-*" etc/apt', succeeds)
        return [file.read_text() for file in self.tree.glob("var/cache/apt/archives/libraft-dev*.deb")]

    def test_the_mirror_comes_first(self):
        self.publish("mirror", "bookworm-backports", BACKPORT)
        self.publish("archive", "bookworm-backports", BACKPORT)
        self.assertEqual(self.install(), [f"mirror {BACKPORT}"])

    def test_the_backports_are_archived(self):
        self.publish("archive", "bookworm-backports", BACKPORT)
        self.assertEqual(self.install(), [f"archive {BACKPORT}"])

    def test_the_mirror_has_another_version(self):
        self.publish("mirror", "bookworm-backports", "0.22.10-1")
        self.publish("archive", "bookworm-backports", BACKPORT)
        self.assertEqual(self.install(), [f"archive {BACKPORT}"])

    def test_the_whole_release_is_archived(self):
        shutil.rmtree(self.tree / "mirror")
        self.publish("archive", "bookworm", "0.15.0-1")
        self.publish("archive", "bookworm-backports", BACKPORT)
        self.assertEqual(self.install(), [f"archive {BACKPORT}"])

    def test_the_archive_needs_debians_signature(self):
        self.make_key("stranger")
        for key in (None, "stranger"):
            self.publish("archive", "bookworm-backports", BACKPORT, key)
            self.assertEqual(self.install(succeeds=False), [])
            self.assertIn("is not signed", self.output)

    def test_a_changed_package_is_refused(self):
        self.publish("archive", "bookworm-backports", BACKPORT)
        self.write("archive/bookworm-backports.deb", f"changed {BACKPORT}")
        self.assertEqual(self.install(succeeds=False), [])
        # The copy method of apt 3 compares the hashes itself, and gives no reason. So the test shows that only the content was wrong.
        self.assertRegex(self.output, r"Failed to fetch \S+/bookworm-backports\.deb +(Hash Sum mismatch|Undetermined Error)")
        self.write("archive/bookworm-backports.deb", f"archive {BACKPORT}")
        self.assertEqual(self.install(), [f"archive {BACKPORT}"])


@unittest.skipUnless(all(map(shutil.which, ("curl", "unzip", "zstd"))), "needs the packages of deploy/setup")
class RocksDBTests(Scratch):
    def setUp(self):
        super().setUp()
        for name in ("include/rocksdb/c.h", "lib/librocksdb.so.9.10.0", "bin/ldb"):
            self.write(f"channel/{name}", "contents")
        self.shell("tar -c --zstd -f pkg-rocksdb.tar.zst -C channel include lib bin")
        self.package = self.tree / "channel/rocksdb.conda"
        with zipfile.ZipFile(self.package, "w") as package:
            package.write(self.tree / "pkg-rocksdb.tar.zst", "pkg-rocksdb.tar.zst")
        self.pin(platform.machine())

    def pin(self, processor):
        self.write("deploy/lib/conda-packages.txt", f"rocksdb=9.10.0 {processor} rocksdb.conda {sha256(self.package)}\n")

    def install(self, succeeds=True):
        output = self.shell("install_packages() { :; }; debian_suite() { echo bookworm; }; exclusively rocksdb install_rocksdb", succeeds)
        self.assertEqual([path.name for path in self.tree.glob(".build-tools/*") if path.is_dir()], ["rocksdb"] if succeeds else [])
        return output

    def test_it_is_downloaded_once(self):
        self.install()
        self.assertEqual(sorted(os.listdir(self.tree / ".build-tools/rocksdb")), ["include", "lib"])
        self.assertEqual((self.tree / ".build-tools/rocksdb/lib/librocksdb.so.9.10").read_text(), "contents")
        self.package.unlink()
        self.install()

    def test_another_hash_is_refused(self):
        self.package.write_bytes(self.package.read_bytes() + b"\0")
        self.assertIn("pinned SHA-256", self.install(succeeds=False))

    def test_a_failed_download_names_the_remedy(self):
        self.package.unlink()
        self.assertIn("BUSBAR_CONDA_CHANNEL", self.install(succeeds=False))

    def test_a_processor_without_a_pin_needs_its_own_build(self):
        self.pin("other")
        self.assertIn("no build of RocksDB 9.10.0 is pinned", self.install(succeeds=False))
        self.write(".build-tools/rocksdb/lib/librocksdb.so.9.10.0", "")
        self.install()


class StepTests(Scratch):
    def test_package_lists_are_updated_only_when_needed(self):
        apt = 'apt_get() { echo "$1" >>calls; grep -q update calls; }; dpkg-query() { :; }'
        self.shell(f"{apt}; install_packages first; install_packages second")
        self.assertEqual((self.tree / "calls").read_text().split(), ["install", "update", "install", "install"])

    def test_a_silent_step_shows_progress(self):
        output = self.shell("progress_seconds=0.01; mkfifo lines; with_progress Build head -n 1 lines 2<>lines")
        self.assertIn("Build: still running", output)

    def test_a_step_stops_at_its_first_failure(self):
        output = self.shell("step() { false; echo continued; }; with_progress Build exclusively tool step", succeeds=False)
        self.assertNotIn("continued", output)


@unittest.skipUnless(shutil.which("clang"), "needs Swift's clang")
class HeaderTests(Scratch):
    def check_first_error(self, file, expected):
        includes = "-I headers -I Sources/System/CStore/include -I Sources/System/CAllocator/include"
        output = self.shell(f"clang -E -o /dev/null -nostdinc {includes} {file}", succeeds=False)
        self.assertIn(f"{expected}: run deploy/setup", next(line for line in output.splitlines() if "error:" in line))

    def test_the_first_error_says_what_to_do(self):
        system = shutil.copytree(ROOT / "Sources/System", self.tree / "Sources/System")
        for name in ("stdbool.h", "stddef.h", "stdint.h"):
            self.write(f"headers/{name}", "")
        for file in [*system.glob("*/shim.h"), *system.glob("CStore/*.cpp"), system / "CAllocator/options.c"]:
            self.check_first_error(file, "is missing")
        self.write("headers/raft.h", "#define RAFT_VERSION_NUMBER 1500\n")
        self.check_first_error(system / "CRaft/shim.h", "libraft 0.22.1")
        self.write("headers/rocksdb/version.h", "#define ROCKSDB_MAJOR 7\n#define ROCKSDB_MINOR 8\n")
        for file in system.glob("CStore/*.cpp"):
            self.check_first_error(file, "RocksDB 9.10")
