import EventModel
import StackCalls
import StackResources
import Stacks
import Testing

/// Quotas, secrets, skips and kills do not let a change remove more than its plan says.
@Suite struct SafeChangeTests {
    private static let queue = "Q SQS::Queue 'QueueName':'q'"
    private static let user = "U IAM::User 'UserName':'u'"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
    }

    private func plan(_ resources: String, name: String = "app") throws -> StackPlan {
        try bench.engine().plan(try bench.request(resources, name: name))
    }

    private func document(_ statements: [String], principal: String = "") -> String {
        let all = statements.map { (statement: String) -> String in
            let words = statement.split(separator: " ")
            return "{'Effect':'\(words[0])',\(principal)'Action':'sqs:\(words[1])','Resource':'*'}"
        }
        return "'PolicyDocument':{'Version':'2012-10-17','Statement':[\(all.joined(separator: ","))]}"
    }

    private func policy(_ id: String, of user: String = "@U", _ statements: [String]) -> String {
        "\n\(id) IAM::Policy 'Users':[\(user)],'PolicyName':'\(id)',\(document(["Allow ListQueues"] + statements))"
    }

    private static let changes = ["+Allow", "+Deny", "-Allow", "-Deny"]

    @Test func aFullRuleExchangesTargetsOnlyWithConsent() throws {
        let ids = (1...5).map { "Q\($0)" }
        func resources(_ prefix: String) -> String {
            let targets = ids.map { "{'Id':'\(prefix)\($0)','Arn':@\($0).Arn}" }.joined(separator: ",")
            return ids.map { "\n\($0) SQS::Queue" }.joined()
                + "\nA Events::Rule 'EventPattern':{'source':['x']},'Targets':[\(targets)]"
        }
        try bench.deploy(resources("a"))
        bench.scene.fault = { call in
            #expect(call.operation != "RemoveTargets")
            return nil
        }
        let failure = bench.failure { try bench.deploy(resources("b"), consent: StackConsent()) }
        #expect(failure.hasPrefix("rolledBack") && failure.contains("--accept-risks"), "\(failure)")
        bench.scene.clearFaults()
        try bench.deploy(resources("b"))
        #expect(try bench.changes(resources("b")) == nil)
    }

    private func request(_ resources: String, secrets one: String, _ other: String) throws -> StackRequest {
        let secret = "{'Type':'String','NoEcho':true}"
        return try bench.request(
            resources,
            "'Parameters':{'S':\(secret),'T':\(secret)}",
            parameters: ["S": one, "T": other]
        )
    }

    @Test(arguments: ["sqs:PurgeQueue", "sqs:DeleteQueue"]) func anEditAtASecretIsDriftAndItsDenyNeedsConsent(
        secret: String
    ) throws {
        let resources = Self.user + policy("A", ["Deny ${S}"]).replacing("'sqs:${S}'", with: "@S")
        try bench.deploy(try request(resources, secrets: "sqs:PurgeQueue", ""))
        #expect(try bench.changes(try request(resources, secrets: "sqs:PurgeQueue", "")) == nil)
        let edited = document(["Allow ListQueues", "Deny *"]).replacing("'PolicyDocument':", with: "").replacing(
            "'",
            with: "\\'"
        )
        try bench.call(.iam, "PutUserPolicy", "'UserName':'u','PolicyName':'A','PolicyDocument':'\(edited)'")
        #expect(
            try bench.engine().plan(try request(resources, secrets: secret, "")).changes.map(\.removesDeny) == [true]
        )
    }

    @Test func aDenyIsNotHiddenInASecretText() throws {
        let text = #"{\'Statement\':[{\'Effect\':\'Deny\',\'Action\':\'${S}\',\'Resource\':\'${T}\'}]}"#
        let resources =
            Self.user + "\nD IAM::Policy 'Users':[@U],'PolicyName':'d','PolicyDocument':{'Fn::Sub':'\(text)'}"
        let failure = bench.failure { try bench.deploy(try request(resources, secrets: "sqs:*", "*")) }
        #expect(failure.contains("must be written as an object"), "\(failure)")
    }

    @Test func aSkippedPolicyDoesNotLetItsQueueBeReplaced() throws {
        let denying =
            "\nP SQS::QueuePolicy 'Queues':[@Q]," + document(["Deny PurgeQueue"], principal: "'Principal':'*',")
        try bench.deploy(Self.queue + denying)
        let renamed = try bench.request("Q SQS::Queue 'QueueName':'other'" + denying, skips: ["P"])
        #expect(try bench.engine().plan(renamed).risks.contains { $0.hasPrefix("P is skipped") })
    }

    @Test func aNewTagPrecedesTheRemovalOfTheFormerOne() throws {
        func tagged(_ keys: String...) -> String {
            let tags = ",'Tags':[\(keys.map { "{'Key':'\($0)','Value':'1'}" }.joined(separator: ","))]"
            return Self.queue + tags + "\n" + Self.user + tags
        }
        try bench.deploy(tagged("lock"))
        var calls: [String] = []
        bench.scene.fault = { call in
            if call.operation.hasPrefix("Tag") || call.operation.hasPrefix("Untag") { calls.append(call.operation) }
            return nil
        }
        try bench.deploy(tagged("Lock"), consent: StackConsent())
        bench.scene.clearFaults()
        #expect(calls == ["TagQueue", "UntagQueue", "TagUser"])
        #expect(try bench.changes(tagged("Lock")) == nil)
    }

    @Test(arguments: ["CreateQueue", "PutUserPolicy"]) func aKilledCommandDoesNotClaimWhatOthersCreateLater(
        operation: String
    ) throws {
        try bench.call(.iam, "CreateUser", "'UserName':'u'")
        let denying = policy("A", of: "'u'", ["Deny SendMessage"])
        let isReached = operation == "PutUserPolicy"
        bench.scene.fault = { $0.operation == operation ? (isReached ? .diesBefore : .diesAfter) : nil }
        #expect(bench.failure { try bench.deploy(Self.queue + denying + "|'DependsOn':'Q'") } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        try bench.deploy(try bench.request(denying, name: "other"))
        let deletion = try bench.engine().planDeletion(of: "app")
        #expect(
            deletion.risks.map { $0.hasPrefix("A command ended while it was creating A") } == (isReached ? [true] : [])
        )
        try bench.delete(abandoning: isReached ? ["A"] : [], consent: StackConsent(deletes: true))
        #expect(try bench.changes(try bench.request(denying, name: "other")) == nil)
    }

}
