import SansIO
import StackTemplates
import Stacks
import Testing

@testable import StackClient

@Suite struct StackProjectTests {
    private static let template = """
        Parameters:
          A: {Type: String}
          B: {Type: String, NoEcho: true}
        Resources:
          Bus: {Type: "AWS::Events::EventBus", Properties: {Name: "{{resolve:ssm:/bus}}"}}
        """

    private func given(_ options: ProjectOptions) throws -> String {
        let values = try GivenValues(options, environment: ["SET": " s\n", "EMPTY": ""])
        let tags: [String] = values.tags?.map { "#\($0.key)=\($0.value)" } ?? []
        return (values.parameters.map { "\($0.key)=\($0.text)" } + tags).joined(separator: "|")
    }

    private func given(file text: String) throws -> String {
        var options = ProjectOptions(path: "")
        let folder = try ProjectFolder(["values": text])
        options.parameterLists = ["file://" + folder["values"]]
        return try given(options)
    }

    @Test func theUsualFilesOfParametersAreRead() throws {
        let cases: [(String, String)] = [
            (
                #"[{"ParameterKey": "A", "ParameterValue": "x y"}, {"ParameterKey": "B", "UsePreviousValue": true}]"#,
                "A=x y"
            ),
            (#"["A=x=y", "B="]"#, "A=x=y|B="),
            (#"{"Parameters": {"A": "1"}, "Tags": {"team": "shop"}}"#, "A=1|#team=shop"),
            ("- ParameterKey: A\n  ParameterValue: 012345678901", "A=012345678901"),
            ("A: [x, 1.10]\nB: no\nParameters: 3", "A=x,1.10|B=no|Parameters=3"),
            ("[]", ""),
        ]
        for (text, expected) in cases { #expect(try given(file: text) == expected) }
    }

    @Test func optionsOverrideFilesAndKeepEveryCharacter() throws {
        let folder = try ProjectFolder(["one": "A: 1\nB: 1\nE: 1", "two": "E: 2", "secret": "\u{FEFF} p w\r\n"])
        var options = ProjectOptions(path: "")
        options.parameterLists = [folder["one"], folder["two"]]
        options.parameters = [#"A={"a": "b=c, d"}"#]
        options.parameterFiles = ["B=\(folder["secret"])"]
        options.parameterVariables = ["C=SET"]
        #expect(try given(options) == "E=2|A={\"a\": \"b=c, d\"}|B= p w|C= s\n")
    }

    @Test func mistakesInValuesRepeatNone() {
        let changes: [((inout ProjectOptions) -> Void, String)] = [
            ({ $0.parameters = ["hunter2"] }, "write --parameter KEY=VALUE"),
            ({ $0.parameters = ["A=hunter2", "A=x"] }, "A is given twice"),
            ({ $0.parameterVariables = ["A=hunter2"] }, "not set or empty"),
            ({ $0.parameterVariables = ["A=EMPTY"] }, "not set or empty"),
            ({ $0.parameterFiles = ["A=/hunter2"] }, "No such file"),
            ({ ($0.tags, $0.removesTags) = (["a=hunter2"], true) }, "--no-tags"),
        ]
        var refusals: [(String, String)] = []
        for (change, words) in changes {
            var options = ProjectOptions(path: "")
            change(&options)
            refusals.append((outcome { try given(options) }, words))
        }
        let files: [(String, String)] = [
            ("A=hunter2", "values:1: this is no list"), ("B: 1\nA: {x: hunter2}", "values:2: a value must be a text"),
            ("A: ['hunter2,x']", "values:1: a value must be"),
            ("- A=hunter2\n- A=x", "values:2: this key stands twice"),
            ("- ParameterValue: hunter2", "values:1: this entry lacks"),
            ("Parameters: {}\nStackPolicy: hunter2", "values:2: beside"),
        ]
        for (text, words) in files { refusals.append((outcome { try given(file: text) }, words)) }
        for (found, words) in refusals { #expect(found.contains(words) && !found.contains("hunter2")) }
    }

    @Test func aFolderStandsForItsOnlyProject() throws {
        let cases: [([String], String)] = [
            (["template.yml", "manifest.json"], "/template.yml"), (["cdk.json", "cdk.out/manifest.json"], "/cdk.out"),
            (["template.yaml", "template.json"], "more than one project"), (["cdk.json"], "run cdk synth"),
            (["stack.yaml"], "name the template's file"),
        ]
        for (files, words) in cases {
            let folder = try ProjectFolder(Dictionary(uniqueKeysWithValues: files.map { ($0, "{}") }))
            let found = outcome { try StackProject.locate(folder.path) }
            #expect(found.contains(words))
        }
    }

    @Test func valuesGoToTheParametersOfTheTemplate() throws {
        var options = ProjectOptions(path: try ProjectFolder(["template.yaml": Self.template]).path)
        var warnings: [String] = []
        func read() throws -> [String] {
            let project = try StackProject(options, environment: ["SET": "s"]) { warnings.append($0) }
            return project.stacks[0].request.parameters.map { "\($0.name)=\($0.text)" }
        }
        #expect(outcome(of: read).contains("add --name NAME"))
        options.name = "shop"
        options.parameters = ["shop:A=own", "ssm:/bus=orders"]
        options.parameterVariables = ["A=SET", "B=SET"]
        #expect(try read() == ["ssm:/bus=orders", "B=s", "A=own"])
        #expect(warnings.count == 1 && warnings[0].contains("parameter A is shown and recorded"))
        options.parameters = ["C=1"]
        #expect(outcome(of: read).contains("parameter C"))
    }

    /// The third vector of RFC 7914, which has these costs.
    @Test func secretsAreDigestedWithScrypt() {
        let digest = ScryptDigester().digest(of: Array("pleaseletmein".utf8), salt: Array("SodiumChloride".utf8))
        #expect(Hexadecimal.text(digest) == "7023bdcb3afd7348461c06cd81fd38ebfda8fbba904f8e3ea9b543f6545da1f2")
    }
}
