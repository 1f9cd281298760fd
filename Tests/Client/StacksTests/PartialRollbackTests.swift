import EventModel
import SansIO
import StackCalls
import Stacks
import Testing

/// A rollback that cannot undo one resource keeps what makes that resource safe.
@Suite struct PartialRollbackTests {
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
    }

    private func failing(after needs: String) -> String {
        "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':[\(needs)]"
    }

    private func function(_ variables: String) -> String {
        "R IAM::Role \(Self.trust)\nF Lambda::Function 'FunctionName':'f','Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@R.Arn,"
            + "'Environment':{'Variables':{\(variables)}}"
    }

    @Test(arguments: [false, true], [false, true]) func aDenyStaysWithItsAllow(isAllowInline: Bool, isDenyNew: Bool)
        throws
    {
        let allow = "'PolicyName':'a','PolicyDocument':\(TypeBench.allowing("sqs:SendMessage").filter { $0 != "\n" })"
        func queue(denying actions: String) -> String {
            let deny = "{'Effect':'Deny','Principal':'*','Action':[\(actions)],'Resource':'*'}"
            return "\nQ SQS::Queue 'QueueName':'q'"
                + (actions.isEmpty ? "" : "\nD SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[\(deny)]}")
        }
        try bench.deploy("U IAM::User" + queue(denying: isDenyNew ? "" : "'sqs:PurgeQueue'"))
        let user =
            isAllowInline ? "U IAM::User 'Policies':[{\(allow)}]" : "U IAM::User\nA IAM::Policy 'Users':[@U],\(allow)"
        bench.scene.fault = { $0.operation == "DeleteUserPolicy" ? .refused : nil }
        let resources =
            user + queue(denying: "'sqs:PurgeQueue','sqs:SendMessage'")
            + failing(after: isAllowInline ? "'U','D'" : "'A','D'")
        let failure = bench.failure { try bench.deploy(resources) }
        bench.scene.clearFaults()
        #expect(failure.hasPrefix("incomplete"), "\(failure)")
        let url = try #require(try bench.call(.sqs, "GetQueueUrl", "'QueueName':'q'")["QueueUrl"]?.string)
        let attributes = try bench.call(.sqs, "GetQueueAttributes", "'QueueUrl':'\(url)','AttributeNames':['Policy']")
        #expect(attributes["Attributes"]?.text.contains("sqs:SendMessage") == true)
    }

    @Test func aFunctionThatIsNotRestoredKeepsItsNewGrants() throws {
        let all = TypeBench.allowing("sqs:*").filter { $0 != "\n" }
        try bench.deploy(function("'A':'1'"))
        var writes = 0
        bench.scene.fault = { call in
            guard call.operation.hasPrefix("PUT"), call.operation.hasSuffix("/configuration") else { return nil }
            writes += 1
            return writes > 1 ? .refused : nil
        }
        let granted = function("'A':'2'") + "\nP IAM::Policy 'Roles':[@R],'PolicyName':'p','PolicyDocument':\(all)"
        let failure = bench.failure { try bench.deploy(granted + failing(after: "'F','P'")) }
        #expect(failure.contains("F (f) is not restored"), "\(failure)")
        #expect(try bench.engine().show("app").resources.first { $0.logicalID == "P" }?.state == "created")
    }

    /// The new rule takes over the events by a pattern, or because the former one is disabled.
    @Test(arguments: ["'EventPattern':{'source':['x']}", "'EventPattern':{'source':['x','y']},'State':'DISABLED'"])
    func aNewRuleStaysUntilTheFormerOneIsRestored(narrowed: String) throws {
        let former = "A Events::Rule 'Name':'a','EventPattern':{'source':['x','y']}"
        try bench.deploy(former)
        var writes = 0
        bench.scene.fault = { call in
            if call.operation == "PutRule" { writes += 1 }
            return call.operation == "PutRule" && writes > 2 ? .refused : nil
        }
        let split = "A Events::Rule 'Name':'a',\(narrowed)\nB Events::Rule 'Name':'b','EventPattern':{'source':['y']}"
        let failure = bench.failure { try bench.deploy(split + failing(after: "'A','B'")) }
        bench.scene.clearFaults()
        #expect(failure.contains("A (a) is not restored"), "\(failure)")
        #expect(try bench.inventory() == ["a", "app", "b"])
        try bench.deploy(former)
        #expect(try bench.inventory() == ["a", "app"])
    }

    /// The former text is unknown in both cases, because a text with a secret is secret as a whole.
    @Test(arguments: [("one-${K}", "second"), ("two-${K}", "first")])
    func nothingIsRolledBackBesideASecretThatCannotBe(text: String, secret: String) throws {
        func request(_ text: String, _ secret: String, delay: Int, _ more: String = "") throws -> StackRequest {
            try bench.request(
                function("'A':{'Fn::Sub':'\(text)'}") + "\nDelayed SQS::Queue 'QueueName':'d','DelaySeconds':\(delay)"
                    + more,
                "'Parameters':{'K':{'Type':'String','NoEcho':true}}",
                parameters: ["K": secret]
            )
        }
        let former = try request("one-${K}", "first", delay: 1)
        try bench.deploy(former)
        let failure = bench.failure {
            try bench.deploy(try request(text, secret, delay: 2, failing(after: "'F','Delayed'")))
        }
        #expect(
            failure.contains("is not rolled back") && failure.contains("Environment/Variables/A of F"),
            "\(failure)"
        )
        #expect(try bench.attribute("DelaySeconds", of: "d") == "2")
        try bench.deploy(former, consent: StackConsent(deletes: true))
        #expect(try bench.attribute("DelaySeconds", of: "d") == "1")
        #expect(try bench.changes(former) == nil)
    }

    @Test func theStatementsOfAnInterruptedUpdateAreRemovedTogether() throws {
        func resources(_ effects: String...) -> String {
            let statements = effects.map {
                "{'Effect':'\($0)','Principal':'*','Action':'sqs:PurgeQueue','Resource':'*'}"
            }
            return
                "Q SQS::Queue 'QueueName':'q'\nP SQS::QueuePolicy 'Queues':[@Q],'PolicyDocument':{'Statement':[\(statements.joined(separator: ","))]}"
        }
        try bench.deploy(resources("Deny"))
        bench.scene.fault = { $0.operation == "SetQueueAttributes" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(resources("Deny", "Allow")) } != "")
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        #expect(bench.failure { try bench.deploy("Q SQS::Queue 'QueueName':'q'") } != "")
        bench.scene.clearFaults()
        #expect(try bench.attribute("Policy", of: "q") == nil)
    }

    @Test func aRollbackRestoresThePolicyThatAKeyHadFromOthers() throws {
        try bench.deploy("K KMS::Key")
        let id = try #require(try bench.engine().show("app").resources.first?.reference)
        let all = "{'Effect':'Allow','Principal':{'AWS':'*'},'Action':'kms:*','Resource':'*'}"
        let deny = "{'Effect':'Deny','Principal':{'AWS':'*'},'Action':'kms:DisableKey','Resource':'*'}"
        let outside = "{'Version':'2012-10-17','Statement':[\(all),\(deny)]}".replacing("'", with: "\\'")
        try bench.call(.kms, "PutKeyPolicy", "'KeyId':'\(id)','PolicyName':'default','Policy':'\(outside)'")
        let taken = "K KMS::Key 'KeyPolicy':{'Version':'2012-10-17','Statement':[\(all)]}"
        #expect(try bench.engine().plan(try bench.request(taken)).changes.map(\.removesDeny) == [true])
        #expect(bench.failure { try bench.deploy(taken + failing(after: "'K'")) }.hasPrefix("rolledBack"))
        let policy = try bench.call(.kms, "GetKeyPolicy", "'KeyId':'\(id)','PolicyName':'default'")["Policy"]?.string
        #expect(policy?.contains("kms:DisableKey") == true)
    }

    @Test func aStatementOfABusChangesItsEffectAndChangesBack() throws {
        func resources(_ effect: String) -> String {
            "B Events::EventBus 'Name':'b'\nP Events::EventBusPolicy 'EventBusName':@B,'StatementId':'s','Statement':"
                + "{'Effect':'\(effect)','Principal':'*','Action':'events:PutEvents','Resource':@B.Arn}"
        }
        try bench.deploy(resources("Deny"))
        #expect(bench.failure { try bench.deploy(resources("Allow") + failing(after: "'P'")) }.hasPrefix("rolledBack"))
        #expect(try bench.changes(resources("Deny")) == [])
        try bench.deploy(resources("Allow"))
        #expect(try bench.changes(resources("Allow")) == nil)
    }

    @Test func aVariableOutlastsTheCodeThatMayReadIt() throws {
        try bench.deploy(function("'OLD':'1'"))
        bench.scene.code.files["src"] = "two"
        var calls: [String] = []
        bench.scene.fault = { call in
            guard call.operation.hasPrefix("PUT /2015") else { return nil }
            let body = String(decoding: call.request.content, as: UTF8.self)
            calls.append(
                call.operation.hasSuffix("/code")
                    ? "code" : ["OLD", "NEW"].filter { body.contains($0) }.joined(separator: " ")
            )
            return nil
        }
        let failure = bench.failure { try bench.deploy(function("'NEW':'1'") + failing(after: "'F'")) }
        bench.scene.clearFaults()
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
        #expect(calls == ["OLD NEW", "code", "NEW", "OLD NEW", "code", "OLD"])
    }
}
