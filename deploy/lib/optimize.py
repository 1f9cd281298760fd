"""Optimizes a finished release build with a profile and ThinLTO (decision 94).

Arguments: the build folder, the output folder, and the command that trains. It gets the instrumented program as its last argument.
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

# The modules in which events spend their time. Those that take longest to compile come first.
MODULES: list[str] = [
    "EmbeddedStore", "Router", "Transport", "NIOPosix", "EventPattern", "NIOCore", "HTTPTargets", "AWSWire", "AccessPolicy", "Queues",
    "Authorization", "Delivery", "Consensus", "QueuesAPI", "EventModel", "SansIO", "Encryption", "SigV4", "HTTP2", "TLS", "Arrivals",
    "StorePorts",
]

# The options with which SwiftPM asks for objects, and for its own bookkeeping.
OUTPUT_FLAGS: set[str] = {"-c", "-emit-dependencies", "-emit-objc-header", "-parseable-output", "-serialize-diagnostics"}
OUTPUT_OPTIONS: set[str] = {"-emit-module-path", "-emit-objc-header-path", "-num-threads", "-output-file-map"}

COMPILE: list[str] = ["-c", "-O2", "-fPIC", "-ffunction-sections", "-Wno-override-module"]
INSTRUMENT: list[str] = ["-fprofile-generate", "-mllvm", "-vp-counters-per-site=2"]
# Without the first option, lld would discard the sections in which Swift's runtime looks for types.
LINK: list[str] = [
    "-z", "nostart-stop-gc", "-z", "keep-text-section-prefix", "--lto-O2",
    "-mllvm", "-enable-ext-tsp-block-placement", "-mllvm", "-enable-split-machine-functions",
]


class Failure(Exception):
    pass


@dataclass(frozen=True)
class Command:
    arguments: list[str]
    outputs: list[str]


class Build:
    """The commands with which SwiftPM has made the release build."""

    def __init__(self, folder: Path) -> None:
        self.manifest: str = (folder / "release.yaml").read_text()

    def command(self, target: str, kind: str) -> Command:
        found = re.search(rf'^  "C\.{target}-[\w.-]+-release\.{kind}":\n((?:    .*\n)+)', self.manifest, re.MULTILINE)
        fields: dict[str, str] = dict(re.findall(r"^    (args|outputs): (.*)", found[1], re.MULTILINE)) if found else {}
        if len(fields) != 2:
            raise Failure(f"release.yaml has no command for {target}: the module is gone, or SwiftPM's format has changed")
        return Command(arguments=json.loads(fields["args"]), outputs=json.loads(fields["outputs"]))

    def objects(self, module: str) -> list[str]:
        return [name for name in self.command(module, "module").outputs if name.endswith(".o")]

    def unoptimized_objects(self) -> set[str]:
        modules: list[str] = re.findall(r'^  "C\.(\w+)-[\w.-]+-release\.module":', self.manifest, re.MULTILINE)
        return {name for module in modules if "-Onone" in self.command(module, "module").arguments for name in self.objects(module)}


def without_outputs(arguments: list[str]) -> list[str]:
    kept: list[str] = []
    words = iter(arguments)
    for word in words:
        if word in OUTPUT_OPTIONS:
            next(words)
        elif word not in OUTPUT_FLAGS:
            kept.append(word)
    return kept


def replacing(objects: list[str], former: list[str], new: str) -> list[str]:
    """Puts one object in the place of those of a module."""
    if not former or not set(former) <= set(objects):
        raise Failure(f"the program is not linked from the objects that {new} replaces")
    return [new if name == former[0] else name for name in objects if name not in former[1:]]


def run(*command: str | Path) -> None:
    # The compilers are faster with jemalloc and huge pages.
    environment: dict[str, str] = os.environ | {"LD_PRELOAD": "libjemalloc.so.2", "MALLOC_CONF": "thp:always"}
    if subprocess.run(command, env=environment, check=False).returncode != 0:
        raise Failure(f"{Path(command[0]).name} has failed to make {command[-1]}")


def make(file: Path, inputs: list[Path], *command: str | Path) -> None:
    """Runs the command unless the file is newer than its inputs and this script. An interruption leaves no partial file."""
    if file.exists() and all(file.stat().st_mtime_ns > source.stat().st_mtime_ns for source in [*inputs, Path(__file__)]):
        return
    partial: Path = file.with_name(f"partial-{file.name}")
    run(*command, "-o", partial)
    partial.replace(file)


def for_all_modules(title: str, step: Callable[[str], None]) -> None:
    print(f"\n==> {title}", flush=True)
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        list(pool.map(step, MODULES))


class Optimizer:
    def __init__(self, build: Build, folder: Path) -> None:
        self.build: Build = build
        self.folder: Path = folder
        self.profile: Path = folder / "busbar.profdata"
        self.linker: list[str] = build.command("busbar", "exe").arguments
        # The system's LLVM cannot read the IR and the profiles of Swift's.
        self.tools: Path = Path(self.linker[0]).resolve().parent

    def emit(self, module: str) -> None:
        """Writes the IR as text, because the compiler crashes while it writes bitcode."""
        arguments: list[str] = without_outputs(self.build.command(module, "module").arguments)
        inputs: list[Path] = [Path(name) for name in self.build.objects(module)]
        make(self.folder / f"{module}.ll", inputs, *arguments, "-emit-module-path", self.folder / f"{module}.swiftmodule", "-emit-ir")

    def instrument(self, module: str) -> None:
        source: Path = self.folder / f"{module}.ll"
        make(self.folder / f"{module}.instrumented.o", [source], self.tools / "clang", *COMPILE, *INSTRUMENT, source)

    def optimize(self, module: str) -> None:
        source: Path = self.folder / f"{module}.ll"
        options: list[str] = [f"-fprofile-use={self.profile}", "-flto=thin", "-Werror=profile-instr-out-of-date"]
        make(self.folder / f"{module}.optimized.o", [source, self.profile], self.tools / "clang", *COMPILE, *options, source)

    def link(self, kind: str, program: Path, *options: str | Path) -> None:
        place: int = self.linker.index("-o")
        arguments: list[str] = self.linker[:place] + self.linker[place + 2:]
        listing: str = next(word for word in arguments if word.startswith("@"))
        arguments.remove(listing)
        objects: list[str] = shlex.split(Path(listing[1:]).read_text())
        for module in MODULES:
            objects = replacing(objects, self.build.objects(module), str(self.folder / f"{module}.{kind}.o"))
        # Many objects have a copy of the same helper function, and the linker keeps the first.
        unoptimized: set[str] = self.build.unoptimized_objects()
        objects.sort(key=lambda name: name in unoptimized)
        own: Path = self.folder / f"{kind}.objects"
        own.write_text("\n".join(map(shlex.quote, objects)))
        make(program, [own], *arguments, f"@{own}", *options)

    def link_instrumented(self, program: Path) -> None:
        writer: Path = self.folder / "profile_writer.o"
        run(self.tools / "clang", "-c", "-O2", "-fPIC", "-Wall", "-Werror", Path(__file__).with_name("profile_writer.c"), "-o", writer)
        runtime: Path | None = next(self.tools.parent.glob(f"lib/clang/*/lib/*/libclang_rt.profile-{os.uname().machine}.a"), None)
        if runtime is None:
            raise Failure(f"the toolchain in {self.tools.parent} lacks LLVM's profile runtime")
        self.link("instrumented", program, writer, runtime, "-Xlinker", "--undefined=__llvm_profile_runtime")

    def train(self, command: list[str]) -> None:
        profiles: Path = self.folder / "profiles"
        if profiles.exists():
            shutil.rmtree(profiles)
        profiles.mkdir()
        # The runtime would otherwise set the second variable itself. That moves the environment, behind which Swift looks for the arguments.
        variables: dict[str, str] = {"BUSBAR_PROFILES": str(profiles), "__LLVM_PROFILE_RT_INIT_ONCE": "1", "LLVM_PROFILE_FILE": os.devnull}
        if subprocess.run(command, env=os.environ | variables, check=False).returncode != 0:
            raise Failure("the training has failed")
        written: list[Path] = sorted(profiles.glob("*.profraw"))
        if not written:
            raise Failure("the training has written no profile")
        run(self.tools / "llvm-profdata", "merge", *written, "-o", self.profile)


def optimize(build: Path, folder: Path, training: list[str]) -> None:
    program: Path = folder / "busbar"
    instrumented: Path = folder / "busbar-instrumented"
    folder.mkdir(parents=True, exist_ok=True)
    program.unlink(missing_ok=True)
    optimizer: Optimizer = Optimizer(Build(build), folder)
    for_all_modules(f"Writing the IR of {len(MODULES)} modules", optimizer.emit)
    for_all_modules("Instrumenting them", optimizer.instrument)
    optimizer.link_instrumented(instrumented)
    optimizer.train([*training, str(instrumented)])
    for_all_modules("Optimizing the modules with the profile", optimizer.optimize)
    optimizer.link("optimized", program, "-use-ld=lld", *(word for option in LINK for word in ("-Xlinker", option)))


if __name__ == "__main__":
    try:
        optimize(Path(sys.argv[1]).resolve(), Path(sys.argv[2]).resolve(), sys.argv[3:])
    except Failure as failure:
        sys.exit(f"optimize: {failure}")
