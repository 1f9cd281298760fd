import EventModel
import SansIO
import StackCalls
import StackTemplates
import Stacks
import TemplateTree
import TestSupport
import Testing

/// After every deployment of a SAM function, its alias has the code and the settings that were deployed.
@Suite struct ServerlessVersionTests {
    private final class Digester: SecretDigester {
        func digest(of secret: [UInt8], salt: [UInt8]) -> [UInt8] { salt + secret.map { ~$0 } }
    }

    private static let template = """
        {"Transform": "AWS::Serverless-2016-10-31", "Parameters": {"Key": {"Type": "String", "NoEcho": true}},
         "Resources": {
          "Table": {"Type": "AWS::Serverless::SimpleTable"}, "Layer": {"Type": "AWS::Serverless::LayerVersion"},
          "F": {"Type": "AWS::Serverless::Function", "Properties": {
            "FunctionName": "f", "CodeUri": "code", "Handler": "app.handler", "Runtime": "python3.11", "AutoPublishAlias": "live",
            "Layers": [{"Ref": "Layer"}], "Environment": {"Variables": {"KEY": {"Ref": "Key"}, "TABLE": {"Ref": "Table"}}}}}}}
        """

    private let scene: StackScene

    init() throws {
        scene = try StackScene()
        try deploy(code: "first")
    }

    private func deploy(code: String, key: String = "first key", skipping more: [String] = []) throws {
        scene.code.files["code"] = code
        let random = SeededGenerator(seed: UInt64(scene.callCount + 1))
        let engine = StackEngine(
            site: scene.site(),
            holder: "test",
            digester: Digester(),
            random: random
        )
        let request = StackRequest(
            name: "shop",
            template: try StackTemplate(TemplateNode(try JSONValue(parsing: Self.template))),
            parameters: [StackInputs.Value(name: "Key", text: key)],
            skips: ["Table", "Layer", "F.Layers", "F.Environment.Variables.TABLE"] + more
        )
        try engine.waitForLease(of: "shop")
        _ = try engine.apply(try engine.plan(request), consent: StackConsent())
    }

    private func configuration(_ qualifier: String) throws -> JSONObject {
        try scene.call(.lambda, "GetFunctionConfiguration", #"{"FunctionName": "f", "Qualifier": "\#(qualifier)"}"#)
    }

    private func isAliasCurrent() throws -> Bool {
        let both = try ["live", "$LATEST"].map { try configuration($0) }
        return ["CodeSha256", "Environment"].allSatisfy { both[0][$0] != nil && both[0][$0] == both[1][$0] }
    }

    @Test func onlyAChangeOfTheCodeOrOfASecretPublishesAVersion() throws {
        let steps = [
            ("first", "first key", "1"), ("second", "first key", "2"), ("second", "second key", "3"),
            ("first", "first key", "4"),
        ]
        for (code, key, version) in steps {
            try deploy(code: code, key: key)
            let isCurrent = try isAliasCurrent()
            #expect(try configuration("live")["Version"]?.string == version && isCurrent)
        }
    }

    @Test func aSkippedFunctionKeepsItsVersionUntilItIsDeployed() throws {
        let versions = try [["F"], []].map { skips in
            try deploy(code: "second", skipping: skips)
            return try configuration("live")["Version"]?.string
        }
        #expect(versions == ["1", "2"])
        #expect(try isAliasCurrent())
    }

    @Test(arguments: [StackScene.Fault.diesAfter, .refused])
    func aRepeatedUpdateMovesTheAliasWhicheverCallFailed(fault: StackScene.Fault) throws {
        let before = scene.callCount
        try deploy(code: "counted")
        for call in stride(from: scene.callCount - before, to: 0, by: -TestScale.count(7, long: 1)) {
            let former = try configuration("live")["CodeSha256"]
            scene.inject(fault, atCall: call)
            // The fault may or may not fail this deployment.
            _ = try? deploy(code: "code \(call)")
            scene.clearFaults()
            try deploy(code: "code \(call)")
            let isCurrent = try isAliasCurrent()
            #expect(try configuration("live")["CodeSha256"] != former && isCurrent, "call \(call)")
        }
    }
}
