import EventModel
import Foundation
import Glibc
import TemplateTree
import Testing

@testable import StackClient

@Suite struct TemplateDocumentTests {
    @Test func valuesHaveTheMeaningThatCloudFormationGivesThem() throws {
        let cases: [(String, String)] = [
            (
                "a: !Ref 12\nb: !Condition C\nc: !GetAZs",
                #"{"a":{"Ref":"12"},"b":{"Condition":"C"},"c":{"Fn::GetAZs":""}}"#
            ),
            ("- !GetAtt A.B.C\n- !GetAtt [A, B]", #"[{"Fn::GetAtt":["A","B.C"]},{"Fn::GetAtt":["A","B"]}]"#),
            ("a: !If [C, !Sub '${X}', !Ref 'Y']", #"{"a":{"Fn::If":["C",{"Fn::Sub":"${X}"},{"Ref":"Y"}]}}"#),
            ("a: !Base64\n  Fn::Sub: |\n    x\n", #"{"a":{"Fn::Base64":{"Fn::Sub":"x\n"}}}"#),
            (
                "[2012-10-17, 012345678901, no, 1:30, 0x1F, !!str 1]",
                #"["2012-10-17","012345678901","no","1:30","0x1F","1"]"#
            ),
            ("{a: 1.10, b: True, c: ~, 007: 111122223333}", #"{"a":1.10,"b":true,"c":null,"007":111122223333}"#),
            ("---\n- &r !Ref A\n- *r\n...\n", #"[{"Ref":"A"},{"Ref":"A"}]"#),
            (
                "- &a {x: 1, y: 1}\n- {<<: [*a, {x: 2, z: 2}], y: 3, '=': 4}",
                #"[{"x":1,"y":1},{"y":3,"=":4,"x":1,"z":2}]"#
            ),
            ("{\n\t\"a\"\t:\t\"\\ud83d\\ude00\\/\",\n\t\"<<\": [1e3]\n}", #"{"a":"😀/","<<":[1e3]}"#),
            (#"a: "\U0001F600""#, #"{"a":"😀"}"#),
        ]
        for (text, json) in cases { #expect(try TemplateDocument.parse(text).value.text == json) }
    }

    @Test func aValueHasTheLineOfItsKey() throws {
        let yaml = "# note\na:\n  - x\n\n  - b:\n      !Ref y\nc: 1"
        #expect(try TemplateDocument.parse(yaml).lines == [2, 2, 3, 5, 5, 5, 7])
        let json = "\n{\"a\":\n  [\"x\",\n\n  {\"b\":\n 1}],\n\"c\": 1}"
        #expect(try TemplateDocument.parse(json).lines == [2, 2, 3, 5, 5, 7])
    }

    @Test func mistakesHaveALineAndRepeatNoValue() {
        let cases: [(String, String)] = [
            ("a: hunter2\nb: 1\na: 2", "line 3: a stands twice (first on line 1)"),
            ("1: hunter2\n'1': 2", "line 2: this key stands twice (first on line 1)"),
            ("{\"a\": \"hunter2\",\n\"a\": 2}", "line 2: this key stands twice (first on line 1)"),
            (
                "{\"a\": [\"x\", // hunter2\n\"y\"]}",
                "line 1: this is not JSON (unexpected character): JSON has no comments"
            ),
            ("{\"a\": \"hunter2\",\n}", "line 2: this is not JSON (unexpected character): remove the comma"),
            ("{\"a\": \"hunter2\"\n", "line 2: this is not JSON (unexpected end of text)"),
            ("{\"a\": 1}\n{\"a\": \"hunter2\"}", "line 2: this is not JSON (unexpected content"),
            ("// hunter2\n{\"a\": 1}", "JSON has no comments"),
            (#"{"a": !Ref hunter2}"#, "JSON has no short tags"),
            (#"a: "hunter2\ud83d\ude00""#, "write an emoji itself"),
            ("a:\n\tb: hunter2", "line 2 has a tab"),
            ("a: 1\nb: {{resolve:ssm:hunter2}}", "line 2"),
            ("a: 1\nb: {{hunter2}}", "line 2: a key must be a plain text"),
            ("a: 1\nb: !!binary hunter2", "line 2: templates cannot use this tag"),
            ("a: 1\nb: !!int hunter2", "line 2: a tag cannot convert"),
            ("a: 1\n<<: hunter2", "line 2: << merges mappings"),
            ("a: &a\n  b: *a", "line 2 has an alias"),
            ("a: 1\n---\nb: hunter2", "line 2 begins a second document"),
            ("# hunter2\n", "the file is empty"),
        ]
        for (text, words) in cases {
            let found = outcome { try TemplateDocument.parse(text) }
            #expect(found.contains(words) && !found.contains("hunter2"), "\(found)")
        }
    }

    @Test func charactersOfWordProcessorsGetAWarning() throws {
        var warnings: [String] = []
        _ = try TemplateDocument.parse("a: Grüße\nb: !Ref “x”\nc: '“x”'") { warnings.append($0) }
        #expect(warnings.count == 1 && warnings[0].hasPrefix("line 2 has typographic quotes"))
    }

    /// Without the bounds, hashing the key or searching for the repeated one would never end.
    @Test func explodingAndDeepFilesAreRefusedBeforeTheyAreBuilt() {
        let doubling = "a0: &a0 x\n" + (1...60).map { "a\($0): &a\($0) [*a\($0 - 1), *a\($0 - 1)]\n" }.joined()
        let chain = "a0: &a0 x\n" + (1...5_000).map { "a\($0): &a\($0) [*a\($0 - 1)]\n" }.joined()
        let brackets = String(repeating: "[", count: 100_000)
        let cases: [(String, String)] = [
            (doubling, "line 19: with its aliases"), (doubling + "? *a60\n: x", "line 19: with its aliases"),
            (doubling + "a0: x", "line 19: with its aliases"), (chain, "line 64: values are nested more than 64"),
            ("a: " + brackets, "line 1: values are nested"), ("{\"a\":\n" + brackets, "line 2: values are nested"),
            (String(repeating: "- ", count: 5_000), "line 1: values are nested"),
        ]
        for (text, words) in cases {
            let found = outcome { try TemplateDocument.parse(text) }
            #expect(found.hasPrefix(words), "\(found.prefix(200))")
        }
    }

    /// Hashing or comparing such a text takes quadratic time.
    @Test(arguments: ["\u{301}", #"\u0301"#, #"\\u0301"#])
    func longRunsOfMarksAreRefusedBeforeTheyAreCompared(mark: String) throws {
        let forms: [String] = [
            "a: 1\n\"bMARKS\": 1", "a: 1\nb: \"cMARKS\"", "{\"a\": 1,\n\"bMARKS\":\n1}", "{\"a\":\n\"bMARKS\"}",
        ]
        let longest: String = String(repeating: mark, count: 128)
        for form in forms {
            _ = try TemplateDocument.parse(form.replacing("MARKS", with: longest))
            let text: String = form.replacing("MARKS", with: longest + mark)
            let found: String = outcome { try TemplateDocument.parse(text) }
            #expect(found.hasPrefix("line 2: a key or a value has more than 128 combining marks"), "\(form)")
        }
    }

    @Test func whatIsNoTextFileIsRefusedWithoutWaiting() throws {
        let folder = try ProjectFolder()
        try folder.write("zip", [0x50, 0x4B, 3, 4, 0, 0])
        try folder.write("latin", Array("a: 1\nb: ".utf8) + [0xFC])
        try folder.write("large", [UInt8](repeating: 0x23, count: TemplateDocument.maximumBytes + 1))
        mkfifo(folder["pipe"], 0o600)
        let cases: [(String, String)] = [
            (folder["zip"], "not text in UTF-8"), (folder["latin"], "not text in UTF-8"),
            (folder["large"], "more than 1048576 bytes"), (folder["pipe"], "nothing was written"),
            (folder["none"], "No such file"), (folder.path, "is a folder"), ("/dev/zero", "device"),
        ]
        for (path, words) in cases {
            let found = outcome { try TemplateDocument.read(path) }
            #expect(found.contains(words), "\(found)")
        }
    }
}
