"""The command line of deploy/test."""

import argparse
import os
import re
from pathlib import Path

import sanitizers
from records import SliceResults
from selection import END_TO_END, SelectionError, targets_of
from slices import SLICES, Slice
from tiers import Tier


class Options(argparse.Namespace):
    all: bool
    rest: bool
    long: bool
    lint: bool
    skip_build: bool
    no_scenarios: bool
    filter: list[str]
    skip: list[str]
    allow_skip: list[str]
    timeout: int | None
    gate: bool
    slices: bool
    slice_name: str | None
    slice: Slice | None = None
    exclusive: str | None
    soak: int | None
    seed: int | None
    actions: str | None
    fuzz: int | None
    # The sanitizers to run with, one after the other.
    sanitize: list[str]
    # The test targets of the named modules; empty for all.
    targets: list[str]
    # Arguments that only `swift test` understands.
    swift_arguments: list[str]

    @property
    def selects_everything(self) -> bool:
        return not (self.targets or self.filter or self.skip or self.swift_arguments or self.slice)

    @property
    def tier(self) -> Tier:
        """Modules and patterns select among all tests."""
        if self.rest:
            return Tier.REST
        return Tier.ALL if self.all or self.long or not self.selects_everything else Tier.CORE

    @property
    def has_scenarios(self) -> bool:
        return not self.no_scenarios and (not self.targets or END_TO_END in self.targets)

    @property
    def has_swift_tests(self) -> bool:
        return self.targets != [END_TO_END]

    @property
    def for_swift_test(self) -> list[str]:
        arguments = [f"--filter={text}" for text in self.filter] + [f"--skip={text}" for text in self.skip]
        return arguments + (["--skip-build"] if self.skip_build else []) + self.swift_arguments


def pattern(text: str) -> str:
    try:
        # pytest prints the IDs of scenarios with their folder.
        return re.compile(text.removeprefix("Tests/EndToEnd/")).pattern
    except re.error as error:
        raise argparse.ArgumentTypeError(f"'{text}' is not a regular expression: {error}") from error


def parse_slice(parser: argparse.ArgumentParser, given: Options, rest: list[str], root: Path) -> Options:
    """The options of the run that the slice is a part of. Nothing may narrow it, because its pass is recorded."""
    defaults: Options = parser.parse_args([], Options())
    if rest or any(value != getattr(defaults, name) for name, value in vars(given).items() if name not in ("slice_name", "allow_skip")):
        parser.error("--slice goes only with --allow-skip")
    if given.slice_name and given.slice_name not in SLICES:
        parser.error(f"unknown slice '{given.slice_name}'; choose from: {', '.join(SLICES)}")
    part: Slice = SLICES[given.slice_name] if given.slice_name else SliceResults(root).next()
    options: Options = parse(part.arguments, root)
    options.slice = part
    options.allow_skip = given.allow_skip
    return options


def parse(arguments: list[str], root: Path) -> Options:
    parser = argparse.ArgumentParser(
        prog="deploy/test",
        usage="%(prog)s [MODULE...] [OPTION...]",
        description="Installs what is missing, and builds and runs the core tests, or those of the named modules.",
        epilog="Any other option hands the Swift tests to `swift test`. docs/internals/development.md lists the environment variables.",
        allow_abbrev=False,
    )
    for flag, text in {
        "--all": "run all tests and the linters",
        "--rest": "run what --all adds to the core",
        "--long": "as --all, with long repetitions, heavy external programs, the upgrade test, and the benchmark and fuzz builds",
        "--lint": "only run the linters and the tests of the scripts",
        "--no-scenarios": "with --all, --rest or --long, leave out the end-to-end scenarios",
        "--gate": "with EndToEnd --long, run only the scenarios of the release gate",
        "--slices": "print the last result of each slice, and fail unless all have passed since the feature freeze",
        "--skip-build": "run the tests that were built last",
    }.items():
        parser.add_argument(flag, action="store_true", help=text)
    for flag, text in {
        "--filter": "run only the tests that match",
        "--skip": "leave out the tests that match",
        "--allow-skip": "with CI=true, accept skipped tests whose name or reason matches",
    }.items():
        parser.add_argument(flag, action="append", default=[], type=pattern, metavar="REGEX", help=text)
    parser.add_argument("--timeout", type=int, metavar="SECONDS", help="after how long a test counts as hung")
    parser.add_argument(
        "--slice", dest="slice_name", nargs="?", const="", metavar="NAME", help="run and record a slice of the long checks; by default the next in turn"
    )
    parser.add_argument("--exclusive", choices=["only", "skip"], help="with --long, select by whether a scenario needs the machine for itself")
    parser.add_argument("--soak", type=int, metavar="MINUTES", help="only run operator actions and faults against real processes")
    parser.add_argument("--seed", type=int, metavar="NUMBER", help="with --soak, decides the actions; by default a random one")
    parser.add_argument("--actions", metavar="KIND,...", help="with --soak, draw only these kinds of action")
    parser.add_argument("--fuzz", type=int, nargs="?", const=60, metavar="SECONDS", help="only run each fuzzer, by default for 60 s")
    parser.add_argument(
        "--sanitize",
        action="append",
        default=[],
        nargs="?",
        choices=sanitizers.KINDS,
        help="run with this sanitizer, or with both; by default the end-to-end tests with the most threads",
    )
    options, rest = parser.parse_known_args(arguments, Options())
    if options.slices and arguments != ["--slices"]:
        parser.error("--slices takes no other argument")
    if options.slice_name is not None:
        return parse_slice(parser, options, rest, root)
    first_option = next((index for index, word in enumerate(rest) if word.startswith("-")), len(rest))
    options.swift_arguments = rest[first_option:]
    options.sanitize = [kind for kind in sanitizers.KINDS if kind in options.sanitize or not all(options.sanitize)]
    options.long = options.long or os.environ.get("BUSBAR_LONG") == "1"
    try:
        options.targets = sorted({target for module in rest[:first_option] for target in targets_of(module, root)})
    except SelectionError as error:
        parser.error(str(error))
    if options.timeout is not None and options.timeout <= 0:
        parser.error("--timeout must be a positive number of seconds")
    if options.soak is None and (options.seed is not None or options.actions):
        parser.error("--seed and --actions need --soak")
    if options.soak is not None and (options.soak <= 0 or options.lint or not options.selects_everything):
        parser.error("--soak takes a positive number of minutes, and no selection of tests")
    if options.fuzz is not None and (options.fuzz <= 0 or options.targets or options.swift_arguments):
        parser.error("--fuzz takes a positive number of seconds; select fuzzers with --filter and --skip")
    if sum(map(bool, (options.lint, options.soak, options.fuzz, options.sanitize))) > 1:
        parser.error("--lint, --soak, --fuzz and --sanitize exclude each other")
    if options.lint and not options.selects_everything:
        parser.error("--lint takes no selection of tests, and no options of swift test")
    if options.timeout and (options.lint or options.soak or options.fuzz):
        parser.error("--timeout has no effect with --lint, --soak or --fuzz")
    if options.all and options.rest:
        parser.error("--all and --rest exclude each other")
    if (options.all or options.rest) and (options.lint or options.soak or options.fuzz or options.sanitize or options.swift_arguments):
        parser.error("--all and --rest go with none of --lint, --soak, --fuzz, --sanitize and the options of swift test")
    is_other_mode: bool = bool(options.lint or options.soak or options.fuzz or options.sanitize)
    if options.no_scenarios and (is_other_mode or options.tier is Tier.CORE or not options.selects_everything):
        parser.error("--no-scenarios needs --all, --rest or --long, and takes no selection of tests")
    if options.exclusive and (is_other_mode or not options.long or options.targets != [END_TO_END]):
        parser.error("--exclusive needs EndToEnd and --long")
    if options.gate and (is_other_mode or not options.long or options.targets != [END_TO_END]):
        parser.error("--gate needs EndToEnd and --long")
    if options.swift_arguments and END_TO_END in options.targets:
        parser.error(f"the scenarios do not take {options.swift_arguments[0]}; BUSBAR_BINARY selects their program")
    if not re.fullmatch(r"\d{0,5}", os.environ.get("BUSBAR_CLOCK_AHEAD_DAYS", "")):
        parser.error("BUSBAR_CLOCK_AHEAD_DAYS must be a number of days, such as 1826")
    return options
