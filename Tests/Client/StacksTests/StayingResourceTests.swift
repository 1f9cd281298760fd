import EventModel
import StackCalls
import Stacks
import Testing

/// What a rollback retains keeps its Denies.
@Suite struct StayingResourceTests {
    private static let cautious = StackConsent(deletes: true)
    private static let retain = "|'DeletionPolicy':'Retain'"
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
    }

    private func document(_ effect: String, _ resource: String = "'*'", _ more: String = "") -> String {
        "'PolicyDocument':{'Statement':[{'Effect':'\(effect)','Action':'sqs:SendMessage','Resource':\(resource)\(more)}]}"
    }

    private func ofUser(_ id: String, _ effect: String, _ resource: String = "'*'") -> String {
        "\n\(id) IAM::Policy 'PolicyName':'\(id)','Users':['u'],\(document(effect, resource))"
    }

    private func ofQueue(_ id: String, _ queue: String = "Q") -> String {
        "\n\(id) SQS::QueuePolicy 'Queues':[@\(queue)],\(document("Deny", "'*'", ",'Sid':'\(id)','Principal':{'AWS':'444455556666'}"))"
    }

    private func rollBack(_ resources: String) -> String {
        let ids = resources.split(separator: "\n").map { "'\($0.prefix { $0 != " " })'" }.joined(separator: ",")
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':[\(ids)]"
        return bench.failure { try bench.deploy(resources + failing, consent: Self.cautious) }
    }

    @Test func aRollbackKeepsTheDeniesOfARetainedQueue() throws {
        let failure = rollBack("Q SQS::Queue 'QueueName':'q'" + Self.retain + ofQueue("Own") + ofUser("Wide", "Deny"))
        #expect(failure.contains("it has a Deny for Q") && failure.contains("Wide (Wide) is not deleted"), "\(failure)")
        #expect(try bench.attribute("Policy", of: "q")?.contains("444455556666") == true)
    }

    @Test func aRollbackDoesNotRestoreAPolicyWhoseWildcardMayProtectARetainedQueue() throws {
        try bench.deploy(ofUser("D", "Deny", "'arn:aws:sqs:*:*:a'"))
        let both =
            "'PolicyDocument':{'Statement':["
            + ["a", "q*"].map {
                "{'Effect':'Deny','Action':'sqs:SendMessage','Resource':'arn:aws:sqs:*:*:\($0)'}"
            }.joined(separator: ",") + "]}"
        let failure = rollBack(
            "Q SQS::Queue 'QueueName':'q'\(Self.retain)\nD IAM::Policy 'PolicyName':'D','Users':['u'],\(both)"
        )
        #expect(failure.contains("it has a Deny for Q, which stays"), "\(failure)")
    }

    @Test func aRetainedLogGroupDoesNotKeepTheFunctionOfItsName() throws {
        let resources =
            "Role IAM::Role \(Self.trust)\nF Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@Role.Arn"
            + "\nG Logs::LogGroup 'LogGroupName':{'Fn::Sub':'/aws/lambda/${F}'}" + Self.retain
        #expect(rollBack(resources).hasPrefix("rolledBack"))
        #expect(try bench.engine().show("app").resources.map(\.logicalID) == ["G"])
    }
}
