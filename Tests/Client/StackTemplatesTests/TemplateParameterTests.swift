import Testing

@testable import StackTemplates

@Suite struct TemplateParameterTests {
    private func mistakes(_ declaration: String, _ value: String) throws -> [String] {
        let text = "{'Parameters': {'A': {\(declaration)}}, 'Resources': {'R': {'Type': 'T'}}}"
        return try TemplateText.mistakes(text, ["A=\(value)"])
    }

    @Test func constraintsAreCheckedAndNeverShowASecret() throws {
        // The declaration, a value that it accepts, one that it refuses, and the reason.
        let table = """
            'Type': 'Number' | -1.5e2 | 0x77 | it must be a number
            'Type': 'List<Number>' | 1, 2 | 1,nan | it must be a number
            'Type': 'Number', 'MinValue': 78 | 78 | 77 | it must be at least 78
            'Type': 'Number', 'MaxValue': '76' | 76 | 77 | it must be at most 76
            'Type': 'Number', 'AllowedValues': [1, 2] | 2.0 | 77 | it must be one of
            'Type': 'String', 'MinLength': 3 | abc | éé | its length must be at least 3
            'Type': 'String', 'MaxLength': 2 | éé | 777 | its length must be at most 2
            'Type': 'String', 'AllowedValues': [true, false] | true | True | it must be one of
            'Type': 'CommaDelimitedList', 'AllowedValues': ['a', 'b'] | a, b | a,77 | it must be one of
            'Type': 'AWS::EC2::VPC::Id', 'AllowedPattern': '[a-z]+' | ab | ab77 | it must match
            'Type': 'String', 'MaxLength': 1, 'ConstraintDescription': 'one letter' | a | 77 | at most 1 (one letter)
            """
        for row in table.split(separator: "\n") {
            let columns = row.split(separator: " | ").map(String.init)
            let shown = String(columns[2].split(separator: ",").last ?? "")
            #expect(try mistakes(columns[0], columns[1]) == [], "\(row)")
            let open = try mistakes(columns[0], columns[2]).joined()
            #expect(open.contains("line 1: the parameter 'A' does not accept '\(shown)'") && open.contains(columns[3]))
            let secret = try mistakes(columns[0] + ", 'NoEcho': true", columns[2]).joined()
            #expect(secret.contains(columns[3]) && !secret.contains(shown), "\(secret)")
        }
    }

    @Test func defaultsRepeatsAndLongValuesAreChecked() throws {
        let text = "{'Parameters': {'A': {'Type': 'Number', 'Default': 'x'}}, 'Resources': {'R': {'Type': 'T'}}}"
        let cases = [[], ["A=1", "A=2"], ["A=" + String(repeating: "1", count: 4_097)], ["A=1", "a=1"]]
        let expected = [
            "line 1: the parameter 'A' does not accept 'x': it must be a number", "the parameter 'A' is given twice",
            "line 1: the parameter 'A' is longer than 4096 bytes",
            "the template does not have these parameters: 'a' (did you mean 'A'?)",
        ]
        #expect(try cases.flatMap { try TemplateText.mistakes(text, $0) } == expected)
    }

    @Test func patternsMatchWholeValues() throws {
        // The pattern, a text that matches, and one that does not.
        let table = #"""
            ^\d{12}$ 111122223333 1111222233334
            ^$|^arn:aws[a-z-]*:.+ arn:aws-cn:x arn:aws:
            (\d{1,3}\.){3}\d{1,3}/(?:8|16) 10.0.0.0/16 10.0.0/16
            [\w-.]+@[^\s@]+ a-b.c@d a@b@c
            (?=.*[0-9])(?!.*x).{3,} ab1 ax1
            [a-z-]+(?<!-) a-b ab-
            (?i)[a-c]+(?:x|y)?? aBcY abd
            [\p{L}\p{N}\x2D\u00a7]* é1-\#u{A7} é_
            []a][\D\S]\W ]1. ]1a
            (a*)*(a|ab){2}c aabac abc
            """#
        for row in table.split(separator: "\n") {
            let columns = row.split(separator: " ").map(String.init)
            let pattern = try AllowedPattern(columns[0])
            var steps = 10_000
            let results = columns.dropFirst().map { pattern.matches($0, steps: &steps) }
            #expect(results == [true, false], "\(row)")
        }
        for source in [
            "(", ")", "*", "a{2,1}", "a{", "[b-a]", "\\", "a*+", "\\b", String(repeating: "(", count: 9_999),
        ] {
            #expect(throws: PatternReader.Failure.self, "\(source.prefix(9))") { try AllowedPattern(source) }
        }
    }

    @Test func noPatternTakesLong() throws {
        var steps = 10_000
        let backtracking = try AllowedPattern("(a+)+b").matches(String(repeating: "a", count: 200), steps: &steps)
        let endless = try AllowedPattern("((a?){999999999}){999999999}").matches("a", steps: &steps)
        #expect(backtracking == false && endless == nil)
    }
}
