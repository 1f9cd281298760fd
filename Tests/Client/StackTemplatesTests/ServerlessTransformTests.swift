import EventModel
import Foundation
import StackTemplates
import TemplateTree
import TestSupport
import Testing

/// `sam_oracle.py` checks that the fixtures are what AWS's translator gives.
@Suite struct ServerlessTransformTests {
    private func fixture(_ name: String) throws -> TemplateNode {
        let file = ProjectRoot.url.appending(path: "Tests/EndToEnd/stacks/sam_fixtures/\(name).json")
        return TemplateNode(try JSONValue(parsing: Array(try Data(contentsOf: file))))
    }

    /// Every value has a line of its own.
    private func numbered(_ text: String) throws -> TemplateNode {
        var lines = Array(1...text.utf8.count)[...]
        return TemplateNode(try JSONValue(parsing: text), lines: &lines, otherwise: 0)
    }

    private func template(function members: String) throws -> TemplateNode {
        try numbered(
            """
            {"Transform": "AWS::Serverless-2016-10-31",
             "Parameters": {"Stage": {"Type": "String"}},
             "Conditions": {"IsOn": {"Fn::Not": [{"Fn::Equals": [{"Ref": "Stage"}, "off"]}]}, "IsOwn": {"Fn::Equals": [{"Ref": "Stage"}, "own"]}},
             "Globals": {"Function": {"CodeUri": "code", "Handler": "app.handler", "Runtime": "python3.11"}},
             "Resources": {"F": {"Type": "AWS::Serverless::Function", \(members)}, "FTaken": {"Type": "AWS::SQS::Queue"}}}
            """
        )
    }

    /// The properties of each resource, as far as they are known before a deployment.
    private func deployed(_ root: TemplateNode, stage: String) throws -> [String: StackValue] {
        let inputs = StackInputs(
            partition: "aws",
            region: "us-east-1",
            account: "111122223333",
            stackName: "shop",
            stackID: "id",
            parameters: [StackInputs.Value(name: "Stage", text: stage)]
        )
        let bound = try StackTemplate(root).bound(to: inputs)
        var result: [String: StackValue] = [:]
        for resource in bound.resources {
            result[resource.logicalID] = try bound.evaluate(resource.properties) { _ in nil }
        }
        return result
    }

    /// With sorted keys, and with a single action in a list.
    private func canonical(_ node: TemplateNode?) -> String {
        guard let node else { return "missing" }
        if let elements = node.list { return "[\(elements.map { canonical($0) }.joined(separator: ","))]" }
        guard let members = node.members else { return node.value.text }
        let texts = members.map {
            "\($0.key):"
                + ($0.key == "Action" && $0.value.text != nil ? "[\(canonical($0.value))]" : canonical($0.value))
        }
        return "{\(texts.sorted().joined(separator: ","))}"
    }

    private func without(_ keys: [String], _ node: TemplateNode) -> TemplateNode {
        guard let members = node.members else { return node }
        let kept = members.filter { !keys.contains($0.key) }.map {
            TemplateNode.Member(key: $0.key, value: without(keys, $0.value))
        }
        return TemplateNode(line: node.line, .mapping(kept))
    }

    private func problems(_ root: TemplateNode) -> [TemplateError] {
        do { _ = try ServerlessTransform.expand(root) } catch { return error.errors }
        return []
    }

    @Test(arguments: ["functions", "policies", "events"])
    func theExpansionIsThatOfAWS(name: String) throws {
        let expansion = try ServerlessTransform.expand(try fixture("\(name).template"))
        let expected = try fixture("\(name).expanded")
        #expect(expansion.unsupported == [] && expansion.root["Globals"] == nil)
        for section in ["Conditions", "Resources", "Outputs"] {
            let members = expansion.root[section]?.members ?? []
            #expect(members.map(\.key).sorted() == (expected[section]?.members ?? []).map(\.key).sorted())
            for member in members {
                // These two do for a version what the hash in its logical id does on AWS.
                let isVersion = member.value["Type"]?.text == "AWS::Lambda::Version"
                let found =
                    isVersion ? without(["FunctionProperties", "UpdateReplacePolicy"], member.value) : member.value
                #expect(canonical(found) == canonical(expected[section]?[member.key]), "\(member.key)")
            }
        }
    }

    @Test func whatAWSRefusesIsRefusedWithItsLine() throws {
        for example in try #require(try fixture("refused").members) {
            let root = try template(function: String(example.value.value.text.dropFirst().dropLast()))
            let found = problems(root)
            let lines = try #require(root["Resources"]?["F"]).lines
            #expect(
                found.count == 1 && found[0].message.contains(example.key) && lines.contains(found[0].line ?? 0),
                "\(example.key): \(found)"
            )
        }
    }

    @Test func everythingElseIsListedOnceWithItsLine() throws {
        let root = try numbered(
            """
            {"Globals": {"Api": {"Cors": "'*'"}, "Function": {"DeploymentPreference": {"Type": "Canary10Percent5Minutes"}}},
             "Resources": {
              "Table": {"Type": "AWS::Serverless::SimpleTable", "Connectors": {"C": {}}},
              "G": {"Type": "AWS::Serverless::Function", "Properties": {"Role": "arn:role", "Policies": "AWSLambdaRole", "FunctionUrlConfig": {"AuthType": "NONE"}}},
              "F": {"Type": "AWS::Serverless::Function", "Properties": {"Timeoot": 3, "Policies": [{"S3ReadPolicy": {"BucketName": "b"}}],
                "EventInvokeConfig": {"DestinationConfig": {"OnFailure": {"Type": "S3Bucket", "Destination": "arn:bucket"}}},
                "Events": {"Get": {"Type": "Api"}, "Put": {"Type": "Api"}, "Q": {"Type": "SQS", "Properties": {"Queue": "q", "Topics": []}}}}}}}
            """
        )
        let expansion = try ServerlessTransform.expand(root)
        let paths = [
            "Globals Api", "Globals Function DeploymentPreference", "Resources Table Connectors",
            "Resources G Properties Policies",
            "Resources F Properties Timeoot", "Resources F Properties Policies 0 S3ReadPolicy",
            "Resources F Properties EventInvokeConfig DestinationConfig OnFailure Type",
            "Resources F Properties Events Get Type",
            "Resources F Properties Events Put Type", "Resources F Properties Events Q Properties Topics",
        ]
        let lines: [Int?] = paths.map { path in
            path.split(separator: " ").reduce(root as TemplateNode?) { $1 == "0" ? $0?.list?.first : $0?[String($1)] }?
                .line
        }
        #expect(expansion.unsupported.map(\.line) == lines, "\(expansion.unsupported)")
        let types = ["Table", "GUrl", "ServerlessRestApi"].map { expansion.root["Resources"]?[$0]?["Type"]?.text }
        #expect(types == ["AWS::Serverless::SimpleTable", "AWS::Lambda::Url", "AWS::Serverless::Api"])
        let event = try #require(root["Resources"]?["F"]?["Properties"]?["Events"]?["Q"])
        let mapping = try #require(expansion.root["Resources"]?["FQ"])
        #expect(Set(mapping.lines).isSubset(of: event.lines))
    }

    @Test func parametersReachTheAliasTheVersionAndTheStateOfARule() throws {
        let root = try template(
            function: """
                "Properties": {"AutoPublishAlias": {"Ref": "Stage"}, "Environment": {"Variables": {"STAGE": {"Ref": "Stage"}}}, "Events": {
                  "A": {"Type": "Schedule", "Properties": {"Schedule": "rate(1 day)", "Enabled": {"Ref": "Stage"}}},
                  "B": {"Type": "Schedule", "Properties": {"Schedule": "rate(1 day)", "Enabled": {"Fn::If": ["IsOn", false, true]}}}}}
                """
        )
        for (stage, states) in [
            ("true", "ENABLED DISABLED"), ("false", "DISABLED DISABLED"), ("off", "DISABLED ENABLED"),
        ] {
            let resources = try deployed(root, stage: stage)
            let copy = resources["FVersion"]?["FunctionProperties"]
            let found = [
                resources["FAlias"]?["Name"], copy?["Environment"]?["Variables"]?["STAGE"], copy?["Code"],
                resources["FA"]?["State"],
                resources["FB"]?["State"],
            ]
            #expect(found.compactMap { $0?.text }.joined(separator: " ") == "\(stage) \(stage) code \(states)")
        }
        #expect(
            try ServerlessTransform.expand(root).root["Resources"]?["FVersion"]?["UpdateReplacePolicy"]?.text
                == "Retain"
        )
    }

    @Test func aConditionalRoleNeedsTheConditionOfItsFunctionToo() throws {
        let root = try template(
            function:
                #""Condition": "IsOn", "Properties": {"Role": {"Fn::If": ["IsOwn", "arn:role", {"Ref": "AWS::NoValue"}]}}"#
        )
        let ids = try ["on", "own", "off"].map { try deployed(root, stage: $0).keys.sorted() }
        #expect(ids == [["F", "FRole", "FTaken"], ["F", "FTaken"], ["FTaken"]])
    }

    @Test func copiesOfGlobalsCannotFillTheMemory() throws {
        let functions = (0..<400).map { #""F\#($0)": {"Type": "AWS::Serverless::Function"}"# }.joined(separator: ",")
        let globals = #"{"Function": {"Description": "\#(String(repeating: "x", count: 500_000))"}}"#
        let root = TemplateNode(try JSONValue(parsing: #"{"Globals": \#(globals), "Resources": {\#(functions)}}"#))
        #expect(problems(root).map(\.message) == ["The functions expand to more than 16 MiB"])
    }
}
