import EventModel
import Foundation
import StackClient
import StackTemplates
import Stacks
import TemplateTree
import TestSupport
import Testing

/// `test_cdk.py` deploys what the CDK itself writes.
@Suite struct CloudAssemblyTests {
    private static let function =
        #"{"Type": "AWS::Lambda::Function", "Properties": {"Code": {"S3Bucket": "b", "S3Key": "1.zip"}}}"#

    /// Returns the path of a `cdk.out` that has these files.
    private func write(_ files: [String: String]) throws -> String {
        let folder = try TemporaryFolders.make("assembly").appending(path: "cdk.out")
        for (name, text) in files {
            let file = folder.appending(path: name).standardized
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try Data(text.utf8).write(to: file)
        }
        return folder.path
    }

    private func manifest(_ artifacts: String...) -> String {
        #"{"version": "55.0.0", "artifacts": {\#(artifacts.joined(separator: ","))}}"#
    }

    private func stack(_ id: String, file: String = "a.json", properties: String = "", _ more: String = "") -> String {
        #""\#(id)": {"type": "aws:cloudformation:stack", "properties": {"templateFile": "\#(file)"\#(properties)}\#(more)}"#
    }

    private func stage(_ folder: String) -> String {
        #""S": {"type": "cdk:cloud-assembly", "properties": {"directoryName": "\#(folder)"}}"#
    }

    private let assetArtifact = #""assets": {"type": "cdk:asset-manifest", "properties": {"file": "assets.json"}}"#

    private func assets(_ path: String) -> String {
        #"{"files": {"1": {"source": {"path": "\#(path)", "packaging": "zip"}, "destinations": {"d": {"objectKey": "1.zip"}}}}}"#
    }

    private func onlyTemplate(_ text: String) throws -> TemplateNode {
        let assembly = try CloudAssembly(at: try write(["manifest.json": manifest(stack("A")), "a.json": text]))
        return try assembly.template(of: assembly.stacks[0])
    }

    private func failure(at path: String) -> String {
        do {
            let assembly = try CloudAssembly(at: path)
            for stack in assembly.stacks { _ = try assembly.template(of: stack) }
            return "accepted"
        } catch {
            return error.description
        }
    }

    @Test func stacksOfStagesComeAfterTheirDependenciesWithLocalCode() throws {
        let settings =
            #", "stackName": "Prod-B", "tags": {"team": "shop"}, "parameters": {"Size": "3"}, "terminationProtection": true"#
        let image = #"{"Type": "AWS::Lambda::Function", "Properties": {"Code": {"ImageUri": "i"}}}"#
        let path = try write([
            "manifest.json": manifest(stage("prod"), #""Tree": {"type": "cdk:tree"}"#),
            "prod/manifest.json": manifest(
                stack(
                    "B",
                    properties: settings,
                    #", "displayName": "Prod/B", "dependencies": ["A", "assets"], "environment": "aws://111122223333/eu-west-1""#
                ),
                stack("A", #", "displayName": "Prod/A", "environment": "aws://unknown-account/unknown-region""#),
                assetArtifact
            ),
            "prod/a.json": #"{"Resources": {\#n"F": \#(Self.function), "I": \#(image)}}"#,
            "prod/assets.json": assets("../asset.1"), "asset.1/app.py": "",
        ])
        let assembly = try CloudAssembly(at: path)
        let found = assembly.stacks.map {
            "\($0.name) \($0.displayName) \($0.account ?? "-") \($0.region ?? "-") \($0.dependencies) \($0.notes.count)"
        }
        #expect(found == ["A Prod/A - - [] 0", #"Prod-B Prod/B 111122223333 eu-west-1 ["Prod/A"] 1"#])
        let second = assembly.stacks[1]
        #expect(second.tags == [StackTag(key: "team", value: "shop")] && second.parameters.map(\.text) == ["3"])
        let resources = try assembly.template(of: second)["Resources"]
        #expect(resources?["F"]?["Properties"]?["Code"] == TemplateNode("asset.1", line: 2))
        #expect(resources?["I"]?["Properties"]?["Code"]?["ImageUri"]?.text == "i")
    }

    @Test func weakReferencesWithinAnEnvironmentBecomeExports() throws {
        let near = #"{"Fn::GetStackOutput": {"StackName": "A", "Region": {"Ref": "AWS::Region"}, "OutputName": "Bus"}}"#
        let far = #"{"Fn::GetStackOutput": {"StackName": "A", "Region": "eu-west-1", "OutputName": "Other"}}"#
        let assembly = try CloudAssembly(
            at: try write([
                "manifest.json": manifest(stack("B", file: "b.json"), stack("A")),
                "a.json": #"{"Outputs": {"Bus": {"Value": "b"}, "Other": {"Value": "o"}}}"#,
                "b.json": #"{"Metadata": [\#(near), \#(far)]}"#,
            ])
        )
        let templates = try assembly.stacks.map { try assembly.template(of: $0).value }
        let expected = [
            #"{"Outputs": {"Bus": {"Value": "b", "Export": {"Name": "A:Bus"}}, "Other": {"Value": "o"}}}"#,
            #"{"Metadata": [{"Fn::ImportValue": "A:Bus"}, \#(far)]}"#,
        ]
        #expect(templates == (try expected.map { try JSONValue(parsing: $0) }))
    }

    /// For Unicode, the sign of kelvin equals `K`.
    @Test func aReferenceFindsOnlyTheOutputWithItsBytes() throws {
        let consumer = #"{"Metadata": {"Fn::GetStackOutput": {"StackName": "A", "OutputName": "\u212Aey"}}}"#
        let producer = #"{"Outputs": {"Key": {"Value": "k"}}}"#
        let files = [
            "manifest.json": manifest(stack("A"), stack("B", file: "b.json")), "a.json": producer, "b.json": consumer,
        ]
        let assembly = try CloudAssembly(at: try write(files))
        let templates = try assembly.stacks.map { try assembly.template(of: $0).value }
        #expect(templates == (try [producer, consumer].map { try JSONValue(parsing: $0) }))
    }

    @Test(arguments: [false, true])
    func customResourcesForLogsBecomeOrdinaryOnes(providerHasAnotherUser: Bool) throws {
        let token = #""ServiceToken": {"Fn::GetAtt": ["Provider", "Arn"]}"#
        let template = try onlyTemplate(
            #"""
            {"Resources": {
              "Role": {"Type": "AWS::IAM::Role"},
              "Grant": {"Type": "AWS::IAM::Policy", "Properties": {"Roles": [{"Ref": "Role"}]}},
              "Provider": {"Type": "AWS::Lambda::Function", "Properties": {"Role": {"Fn::GetAtt": ["Role", "Arn"]}}, "DependsOn": ["Role"]},
              "Output": {"Type": "AWS::Logs::LogGroup", "Properties": {"LogGroupName": {"Fn::Join": ["", ["/aws/lambda/", {"Ref": "Provider"}]]}}},
              "Group": {"Type": "Custom::LogRetention", "Properties": {\#(token), "LogGroupName": "/g", "RetentionInDays": 7}},
              "Policy": {"Type": "Custom::CloudwatchLogResourcePolicy", "DependsOn": ["Grant"], "Properties": {\#(token), "Create": {"Fn::Join": ["", [
                "{\"action\":\"putResourcePolicy\",\"parameters\":{\"policyName\":\"p\",\"policyDocument\":\"{\\\"Resource\\\":\\\"",
                {"Fn::GetAtt": ["Group", "LogGroupName"]}, "\\\"}\"}}"]]}}},
              "Other": {"Type": "Custom::AWS", "Properties": {\#(providerHasAnotherUser ? token : "")}}}}
            """#
        )
        let resources = try #require(template["Resources"])
        let provider = providerHasAnotherUser ? ["Role", "Grant", "Provider", "Output"] : []
        #expect(resources.members?.map(\.key) == provider + ["Group", "Policy", "Other"])
        let expected = #"""
            [{"Type": "AWS::Logs::LogGroup", "Properties": {"LogGroupName": "/g", "RetentionInDays": 7}, "DeletionPolicy": "Retain", "UpdateReplacePolicy": "Retain"},
             {"Type": "AWS::Logs::ResourcePolicy", \#(providerHasAnotherUser ? #""DependsOn": ["Grant"],"# : "")
              "Properties": {"PolicyName": "p", "PolicyDocument": {"Fn::Join": ["", ["{\"Resource\":\"", {"Ref": "Group"}, "\"}"]]}}}]
            """#
        #expect(["Group", "Policy"].compactMap { resources[$0]?.value } == (try JSONValue(parsing: expected).array))
    }

    @Test func badFilesAreRefusedWithTheReason() throws {
        let valid = [
            "manifest.json": manifest(stack("A", #", "dependencies": ["assets"]"#), assetArtifact),
            "asset.1/app.py": "",
            "a.json": #"{"Resources": {"F": \#(Self.function)}}"#, "assets.json": assets("asset.1"),
            "../beside/app.py": "",
            "notes.json": #"{"/A/F": [{"type": "aws:cdk:error", "data": "no runtime"}]}"#,
        ]
        let examples: [(file: String, text: String, reason: String)] = [
            ("unused", "", "accepted"),
            ("assets.json", assets("../beside"), "assets.json:1: ../beside is outside of"),
            ("assets.json", assets("/beside"), "without --no-staging"),
            ("assets.json", assets("link"), "link is outside of"),
            ("assets.json", assets("asset.2"), "asset.2 is missing"),
            ("assets.json", #"{"files": []}"#, "an object is expected"),
            ("a.json", #"{"Resources": "#, "a.json:1:"),
            ("a.json", "[]", "a JSON object is expected"),
            ("manifest.json", #"{"name": "an extension"}"#, "no manifest of cdk synth"),
            ("manifest.json", manifest(), "has no stacks"),
            ("manifest.json", manifest(stack("A", file: "../beside/app.py")), "is outside of"),
            ("manifest.json", manifest(stage("asset.1/../again")), "is included twice"),
            ("manifest.json", manifest(#""A": {"type": "aws:cloudformation:stack"}"#), "lacks properties.templateFile"),
            ("manifest.json", manifest(stack("A", #", "environment": "here""#)), "aws://ACCOUNT/REGION"),
            ("manifest.json", manifest(stack("A", #", "dependencies": ["B"]"#)), "the dependency B is not"),
            (
                "manifest.json",
                manifest(stack("A", #", "dependencies": ["B"]"#), stack("B", #", "dependencies": ["A"]"#)), "a cycle"
            ),
            ("manifest.json", manifest(stack("A", #", "additionalMetadataFile": "notes.json""#)), "/A/F: no runtime"),
            (
                "manifest.json", manifest(stack("A", #", "metadata": {"/A": [{"type": "aws:cdk:asset"}]}"#)),
                "legacy synthesizer"
            ),
            ("manifest.json", #"{"version": "55.0.0", "missing": [{"key": "ssm:/size"}]}"#, "ssm:/size"),
        ]
        for example in examples {
            let path = try write(valid.merging([example.file: example.text]) { $1 })
            try FileManager.default.createSymbolicLink(atPath: "\(path)/link", withDestinationPath: "../beside")
            try FileManager.default.createDirectory(atPath: "\(path)/again", withIntermediateDirectories: true)
            try FileManager.default.createSymbolicLink(
                atPath: "\(path)/again/manifest.json",
                withDestinationPath: "../manifest.json"
            )
            let found = failure(at: path)
            #expect(found.contains(example.reason), "\(example.text)")
        }
    }
}
