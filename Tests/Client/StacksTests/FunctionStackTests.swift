import EventModel
import SansIO
import StackCalls
import StackResources
import Stacks
import Testing

/// Whole deployments of a function with an alias, and of a role.
@Suite struct FunctionStackTests {
    private static let function = """
        F Serverless::Function 'FunctionName':'f','Runtime':'python3.12','Handler':'a.b','CodeUri':'src','AutoPublishAlias':'live'
        """

    private func request(_ more: String = "", on bench: EngineBench) throws -> StackRequest {
        try bench.request("\(Self.function)\n\(more)", "'Transform':'AWS::Serverless-2016-10-31'")
    }

    /// The version behind a qualifier, and which of the texts its code has.
    private func code(_ qualifier: String, on bench: EngineBench) throws -> String {
        let found = try bench.call(.lambda, "GetFunctionConfiguration", "'FunctionName':'f','Qualifier':'\(qualifier)'")
        let text = try ["one", "two", "three"].first {
            try bench.scene.code.archive(ofFile: "code", containing: $0).sha256 == found["CodeSha256"]?.string
        }
        return "\(found["Version"]?.string ?? "") \(text ?? "")"
    }

    /// The node warns of each call that has the field.
    @Test func theDefaultArchitectureIsNotSent() throws {
        let bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
        let stated = try bench.request(
            "\(Self.function),'Architectures':['x86_64']",
            "'Transform':'AWS::Serverless-2016-10-31'"
        )
        try bench.deploy(stated)
        let bodies = bench.scene.calls.filter { $0.service == .lambda }.map {
            String(decoding: $0.request.content, as: UTF8.self)
        }
        #expect(bodies.contains { $0.contains("ZipFile") } && !bodies.contains { $0.contains("Architectures") })
        #expect(try bench.changes(stated) == nil)
    }

    @Test func newCodeMovesTheAliasAndARollbackRestoresIt() throws {
        let bench = try EngineBench()
        for text in ["one", "two"] {
            bench.scene.code.files["src"] = text
            try bench.deploy(try request(on: bench), consent: StackConsent())
            #expect(try bench.changes(try request(on: bench)) == nil)
        }
        #expect(try [code("live", on: bench), code("1", on: bench)] == ["2 two", "1 one"])

        bench.scene.code.files["src"] = "three"
        let broken = "Bad Logs::LogStream 'LogGroupName':'none'|'DependsOn':'FAliaslive'"
        let failure = bench.failure { try bench.deploy(try request(broken, on: bench)) }
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
        #expect(try [code("live", on: bench), code("$LATEST", on: bench)] == ["2 two", "$LATEST two"])

        bench.scene.code.files["src"] = "one"
        try bench.deploy(try request(on: bench))
        #expect(try code("live", on: bench) == "4 one")
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func aRoleThatUsesAPolicyOfItsStackChangesNoPlan() throws {
        let bench = try EngineBench()
        let resources = """
            Policy IAM::ManagedPolicy 'PolicyDocument':\(TypeBench.allowing("sqs:*"))
            Role IAM::Role 'ManagedPolicyArns':[@Policy],'PermissionsBoundary':@Policy,\
            'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })
            """
        try bench.deploy(resources)
        #expect(try bench.changes(resources) == nil)
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == [])
    }

    @Test func theLogGroupThatAFunctionHasMadeIsNotTheStacks() throws {
        let bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
        try bench.deploy(try request(on: bench))
        try bench.call(.logs, "CreateLogGroup", "'logGroupName':'/aws/lambda/f'")
        let claim = try request("Log Logs::LogGroup 'LogGroupName':{'Fn::Sub':'/aws/lambda/${F}'}", on: bench)
        let failure = bench.failure { try bench.deploy(claim) }
        #expect(failure.hasPrefix("refused") && failure.contains("/aws/lambda/f exists already"), "\(failure)")
        try bench.delete()
        #expect(try bench.inventory(isComplete: true) == ["f"])
    }
}
