"""Tests of the rule for new lines of Swift."""

import itertools
import unittest

from swift_style import HistoryError, findings_in, new_findings
from test_slices import RepositoryCase

OLD = "let a: A = A(1)\n(b, c) = (1, 2)\n"


def lines(source):
    return [finding.line for finding in findings_in("A.swift", source)]


class FormTests(unittest.TestCase):
    def test_a_type_that_is_named_twice(self):
        starts = ["let", "var", "    private static let", "if ok { let"]
        types = ["T", "A.B", "Set<Int>", "[String: Int]"]
        for start, name, space, effect, call in itertools.product(starts, types, " \n", ["", "try ", "try await "], ["()", "(\nf(1)\n)", ".init(1) { 2 }"]):
            source = f"{start} x: {name} ={space}{effect}{name}{call}\nnext()"
            self.assertEqual(lines(source), [1], source)

    def test_an_assignment_of_tuples(self):
        starts = ["", "    let ", "private(set) var ", "init() { ", "case .a(let b): ", "default: ", "run { a in ", "f(); "]
        for start, target, value in itertools.product(starts, ["(a, b)", "(self.a[0], _,\nc)", "(Self.a, b)"], [" (c, d)", "\ntry (f(1), [2])"]):
            self.assertEqual(lines(f"{start}{target} ={value}"), [1], start + target + value)
        self.assertEqual(lines("let (a, b): (Int, [A: B]) = (1, [:])"), [1])

    def test_other_statements_are_allowed(self):
        for source in (
            "let x = T(1)", "let x: T = .init(1)", "let x: T = Tree(1)", "let x: T? = T(1)", "let x: any P = T(1)", "let x: T = T.make(1)",
            "let x: Int = Int(a) + 1", "let x: Int = Int(a) ?? 0", "let x: T = T(a)\n    .next()", "let x: T = T(a) { 1 }.next",
            "let (a, b) = pair(1, 2)", "(a, b) = pair", "let x: (Int, Int) = (1, 2)", "let x:\n    (Int, Int) = (1, 2)", "x = (1, 2)",
            "if case (1, 2) = (a, b) {}", "guard case let (a?, b?) = (c, d) else {}", "func f(a: (Int, Int) = (1, 2))", "(a, b) == (c, d)",
            "// let x: T = T()", 'f("{ (a, b) = (c, d)")', 'f("""\nlet x: T = T()\n""")', 'f(#"""\n"""\nlet x: T = T()\n"""#)',
        ):
            self.assertEqual(lines(source), [], source)

    def test_a_string_hides_no_code(self):
        for literal in ('"//"', r'"\""', r'"\\"', r'"\(f(")"))"', r'#"\"#', r'#"\#(a)"#', '"("', '#"""#'):
            self.assertEqual(lines(f"f({literal}); (a, b) = ({literal}, 1)\nlet x: T = T({literal})"), [1, 2], literal)


class HistoryTests(RepositoryCase):
    def setUp(self):
        super().setUp()
        self.base = self.commit({"Sources/M.swift": OLD})

    def new(self):
        return [f"{finding.path}:{finding.line}" for finding in new_findings(self.root, self.base)]

    def test_old_lines_may_move(self):
        self.assertEqual(self.new(), [])
        self.git("mv", "Sources/M.swift", "Sources/Ä B.swift")
        self.commit({})
        self.assertEqual(self.new(), [])
        self.write({"Sources/Ä B.swift": "\n    (b, c) = (1, 2)  // Why.\n", "Sources/C.swift": "package let a: A = A(1)\n"})
        self.assertEqual(self.new(), [])

    def test_a_copied_or_edited_line_is_new_whether_committed_or_not(self):
        self.write({"Sources/A.swift": "let a: A = A(1)\n", "Sources/M.swift": OLD.replace("2", "3"), "Tests/A.swift": OLD})
        self.assertEqual(self.new(), ["Sources/A.swift:1", "Sources/M.swift:2"])
        self.commit({})
        self.assertEqual(self.new(), ["Sources/A.swift:1", "Sources/M.swift:2"])

    def test_a_clone_needs_the_base_commit(self):
        self.commit({"Sources/A.swift": "let z: Z = Z()\n"})
        self.git("clone", self.root.as_uri(), "whole")
        self.git("clone", "--depth=1", self.root.as_uri(), "shallow")
        self.assertEqual([finding.path for finding in new_findings(self.root / "whole", self.base)], ["Sources/A.swift"])
        (self.root / "shallow/Sources/B.swift").write_text("let y: Y = Y()\n")
        self.assertEqual([finding.path for finding in new_findings(self.root / "shallow", self.base)], ["Sources/B.swift"])
        with self.assertRaisesRegex(HistoryError, "lacks the commit 12345678.* Fetch"):
            new_findings(self.root, "12345678")
