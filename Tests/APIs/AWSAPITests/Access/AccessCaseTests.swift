import AWSWire
import AccessPolicy
import AccountMigration
import Assembly
import Authorization
import Delivery
import EventModel
import Router
import SansIO
import Simulation
import Testing

/// The cases of `docs/concepts/access.md` that ``AccessChainTests`` does not draw.
@Suite struct AccessCaseTests {
    private typealias Reader = AccessOracle.Reader

    private let admin = Reader(party: .owner, kind: .admin)
    private let outsider = Reader(party: .other, kind: .admin)
    private let mark = "canary4111"
    private let noRoot =
        "'Action':'*','Resource':'*','Condition':{'ArnLike':{'aws:PrincipalArn':'arn:aws:iam::*:root'}}"

    private func url(_ name: String, of party: AccessChain.Party = .owner) -> String {
        "'QueueUrl':'/\(AccessScene.id(party))/\(name)'"
    }

    private func body(of reply: CapturedReply) -> String { String(decoding: reply.response?.body ?? [], as: UTF8.self) }

    @Test func aRemovedAccountStaysOutOfReachAfterARestartAndKeepsItsOrganization() throws {
        let scene = AccessScene(hasTwoCells: false)
        try scene.createQueue("q", of: .owner)
        try scene.createFunction("f", of: .owner)
        try scene.must("sqs:SendMessage", "\(url("q")),'MessageBody':'\(mark)'")
        let sealed = try scene.must("kms:Encrypt", "'KeyId':'\(try scene.key(of: .owner))','Plaintext':'AAAA'")
        let function = scene.arn("lambda", "function:f", of: .owner)
        let calls = [
            "sqs:ReceiveMessage": "\(url("q")),'VisibilityTimeout':0",
            "kms:Decrypt": "'CiphertextBlob':'\(sealed["CiphertextBlob"]?.string ?? "")'",
            "lambda:Invoke": "'FunctionName':'\(function)','InvocationType':'Event'",
            "sts:AssumeRole": "'RoleArn':'\(scene.role(of: .owner))','RoleSessionName':'outsider'",
        ]
        scene.setHosted(false, .owner)
        for isRestarted in [false, true] {
            if isRestarted { scene.restart(.owner) }
            for (name, fields) in calls {
                #expect(scene.text(name, fields, by: outsider).contains("has been removed"), "\(name)")
            }
            let router = scene.cell(of: .owner).router
            #expect(router.context.accounts[AccessScene.id(.owner)] == .removed)
            // The registry has forgotten the account.
            router.decider.enforce(GuardrailSet([AccessScene.perimeter]), places: GuardrailOperator())
            #expect(scene.text("sqs:ReceiveMessage", url("q"), by: outsider).contains("guardrail perimeter"))
            scene.enforce([])
        }
        scene.setHosted(true, .owner)
        #expect(scene.text("sqs:ReceiveMessage", url("q"), by: outsider).contains(mark))
    }

    @Test func aPurgeEndsTheRecordOfAnAccount() throws {
        let scene = AccessScene(hasTwoCells: false)
        try scene.createQueue("q", of: .owner)
        scene.setHosted(false, .owner)
        scene.cell(of: .owner).parts.moves.purges.begin(AccessScene.id(.owner)) { #expect((try? $0.get()) != nil) }
        scene.wait(10)
        for isRestarted in [false, true] {
            if isRestarted { scene.restart(.owner) }
            #expect(scene.cell(of: .owner).router.context.accounts[AccessScene.id(.owner)] == .absent)
        }
    }

    @Test(arguments: [false, true])
    func aWaitingReceiveEndsWithItsPermission(hasTwoCells: Bool) throws {
        for cause in ["deactivated key", "key policy", "suspension", "removal"] {
            let scene = AccessScene(hasTwoCells: hasTwoCells)
            try scene.createQueue("q", of: .owner, hasKey: true)
            let key = try scene.createUser("u", of: .other)
            let reply = scene.begin(
                "AmazonSQS.ReceiveMessage",
                "\(url("q")),'WaitTimeSeconds':20",
                with: key,
                of: .other
            )
            try #require(reply.response == nil)
            switch cause {
            case "deactivated key":
                let fields = "'UserName':'u','AccessKeyId':'\(key.id)','Status':'Inactive'"
                try scene.must("iam:UpdateAccessKey", fields, by: .other)
            case "key policy":
                let own =
                    "{'Effect':'Allow','Principal':{'AWS':'\(AccessScene.id(.owner))'},'Action':'kms:*','Resource':'*'}"
                try scene.must(
                    "kms:PutKeyPolicy",
                    "'KeyId':'\(try scene.key(of: .owner))','Policy':\(PlacementScene.quoted(own))"
                )
            case "suspension": scene.suspend(.other)
            default: scene.setHosted(false, .other)
            }
            scene.wait(1)
            try scene.must("sqs:SendMessage", "\(url("q")),'MessageBody':'\(mark)'")
            scene.wait(1)
            #expect(reply.response != nil && !body(of: reply).contains(mark), "\(cause): \(body(of: reply))")
            #expect(scene.text("sqs:ReceiveMessage", url("q"), by: admin).contains(mark), "\(cause)")
        }
    }

    @Test(arguments: [false, true], [false, true])
    func aWaitingTailEndsWithItsPermission(hasTwoCells: Bool, deletesKey: Bool) throws {
        let scene = AccessScene(hasTwoCells: hasTwoCells)
        try scene.createBus("b", of: .owner)
        let key = try scene.createUser("u", of: .other)
        let bus = "'EventBusName':'\(scene.arn("events", "event-bus/b", of: .owner))'"
        let first = scene.begin("AWSEvents.TailEvents", bus, with: key, of: .other)
        let tail = try #require(try JSONValue(parsing: first.response?.body ?? []).object?["Tail"]?.string)
        let reply = scene.begin(
            "AWSEvents.TailEvents",
            "\(bus),'Tail':'\(tail)','WaitSeconds':20",
            with: key,
            of: .other
        )
        try #require(reply.response == nil)
        if deletesKey {
            try scene.must("iam:DeleteAccessKey", "'UserName':'u','AccessKeyId':'\(key.id)'", by: .other)
        } else {
            try scene.must("events:RemovePermission", "'EventBusName':'b','RemoveAllPermissions':true")
        }
        scene.wait(1)
        try scene.must("events:PutEvents", scene.salary(mark, to: "b"))
        scene.wait(1)
        #expect(reply.response != nil && !body(of: reply).contains(mark), "\(body(of: reply))")
    }

    @Test func aPipeDropsWhatItHasReceivedBeforeADeny() throws {
        let scene = AccessScene(hasTwoCells: false)
        for name in ["in", "out"] { try scene.createQueue(name, of: .owner) }
        try scene.must("sqs:SetQueueAttributes", "\(url("in")),'Attributes':{'VisibilityTimeout':'60'}")
        let ends = "'Source':'\(scene.arn("sqs", "in", of: .owner))','Target':'\(scene.arn("sqs", "out", of: .owner))'"
        let window = "'SourceParameters':{'SqsQueueParameters':{'BatchSize':10,'MaximumBatchingWindowInSeconds':30}}"
        try scene.must("pipes:CreatePipe", "'Name':'p','RoleArn':'\(scene.role(of: .owner))',\(ends),\(window)")
        try scene.must("sqs:SendMessage", "\(url("in")),'MessageBody':'\(mark)'")
        scene.wait(5)
        let source = "'Resource':'\(scene.arn("sqs", "in", of: .owner))'"
        scene.enforce([AccessScene.guardrail("g", "'Action':'sqs:ReceiveMessage',\(source)")])
        scene.wait(40)
        #expect(!scene.text("sqs:ReceiveMessage", url("out"), by: admin).contains(mark))
        scene.enforce([])
        scene.wait(180)
        #expect(scene.text("sqs:ReceiveMessage", url("out"), by: admin).contains(mark))
    }

    @Test(arguments: [false, true])
    func aDeliveryWaitsForADeniedKeyOfItsQueue(hasTwoCells: Bool) throws {
        for remedy in ["guardrail", "queue"] {
            let scene = AccessScene(hasTwoCells: hasTwoCells)
            try scene.createBus("b", of: .owner)
            try scene.createQueue("q", of: .other, hasKey: true)
            let role = ",'RoleArn':'\(scene.role(of: .owner))'"
            try scene.putRule(on: "b", of: .owner, to: scene.arn("sqs", "q", of: .other), role)
            let key = "'Resource':'\(try scene.key(of: .other))'"
            scene.enforce([AccessScene.guardrail("g", "'Action':'kms:*',\(key)", on: [.owner])])
            try scene.must("events:PutEvents", scene.salary(mark, to: "b"))
            scene.wait(30)
            #expect(!scene.text("sqs:ReceiveMessage", url("q", of: .other), by: outsider).contains(mark))
            if remedy == "guardrail" {
                scene.enforce([])
            } else {
                try scene.must(
                    "sqs:SetQueueAttributes",
                    "'QueueUrl':'q','Attributes':{'KmsMasterKeyId':''}",
                    by: .other
                )
            }
            scene.wait(30)
            #expect(scene.text("sqs:ReceiveMessage", url("q", of: .other), by: outsider).contains(mark), "\(remedy)")
            #expect(scene.keptQueues(of: .owner) == [])
        }
    }

    /// The response of the queue's cell has room for three of these names.
    @Test(arguments: [false, true], [1, 3, 4, 50])
    func aDenyOnAnAliasHoldsHoweverManyTheKeyHas(hasTwoCells: Bool, count: Int) throws {
        let scene = AccessScene(hasTwoCells: hasTwoCells)
        try scene.createBus("b", of: .owner)
        try scene.createQueue("q", of: .other, hasKey: true)
        let key = try scene.key(of: .other)
        let aliases = (10..<10 + count).map { "alias/\(String(repeating: "a", count: 240))\($0)" }
        for alias in aliases {
            try scene.must("kms:CreateAlias", "'AliasName':'\(alias)','TargetKeyId':'\(key)'", by: .other)
        }
        let role = ",'RoleArn':'\(scene.role(of: .owner))'"
        try scene.putRule(on: "b", of: .owner, to: scene.arn("sqs", "q", of: .other), role)
        func deny(_ alias: String) {
            let condition = "'Condition':{'ForAnyValue:StringEquals':{'kms:ResourceAliases':'\(alias)'}}"
            scene.enforce([AccessScene.guardrail("g", "'Action':'kms:*','Resource':'*',\(condition)", on: [.owner])])
        }
        func hasArrived() -> Bool {
            scene.wait(30)
            return scene.text("sqs:ReceiveMessage", url("q", of: .other), by: outsider).contains(mark)
        }
        deny(aliases[count - 1])
        try scene.must("events:PutEvents", scene.salary(mark, to: "b"))
        #expect(!hasArrived())
        deny("alias/another")
        let areAliasesKnown = !hasTwoCells || count <= 3
        #expect(hasArrived() == areAliasesKnown)
        scene.enforce([])
        #expect(areAliasesKnown || hasArrived())
        #expect(scene.keptQueues(of: .owner) == [])
    }

    @Test func aResultWaitsForTheKeyOfItsBus() throws {
        let scene = AccessScene(hasTwoCells: false)
        try scene.createBus("b", of: .owner, hasKey: true)
        try scene.createQueue("q", of: .owner)
        try scene.createFunction("f", of: .owner)
        try scene.putRule(on: "b", of: .owner, to: scene.arn("lambda", "function:f", of: .owner))
        let destination = "'DestinationConfig':{'OnSuccess':{'Destination':'\(scene.arn("sqs", "q", of: .owner))'}}"
        try scene.must("lambda:PutFunctionEventInvokeConfig", "'FunctionName':'f',\(destination)")
        try scene.must("events:PutEvents", scene.salary(mark, to: "b"))
        let worker = "'FunctionName':'f','Worker':'w'"
        let next = try scene.must("lambda:ReceiveInvocation", "\(worker),'TimeoutSeconds':60,'WaitSeconds':6")
        let key = "'KeyId':'\(try scene.key(of: .owner))'"
        try scene.must("kms:DisableKey", key)
        try scene.must(
            "lambda:ReportInvocation",
            "\(worker),'RequestId':'\(next["RequestId"]?.string ?? "")','Answer':'1'"
        )
        scene.wait(1)
        scene.restart(.owner)
        scene.wait(60)
        #expect(!scene.text("sqs:ReceiveMessage", url("q"), by: admin).contains(mark))
        try scene.must("kms:EnableKey", key)
        scene.wait(10)
        let message = scene.text("sqs:ReceiveMessage", "\(url("q")),'MessageAttributeNames':['All']", by: admin)
        #expect(message.contains(mark) && !message.contains("key/"), "\(message)")
    }

    @Test(arguments: ["schedule", "recreated function", "kept result"])
    func aCallerWhoIsDeniedTheKeyChoosesNoDestination(way: String) throws {
        let scene = AccessScene(hasTwoCells: false)
        let function = scene.arn("lambda", "function:f", of: .owner)
        let (mine, role) = (scene.arn("sqs", "mine", of: .owner), scene.role(of: .owner))
        try scene.createQueue("mine", of: .owner)
        try scene.createFunction("f", of: .owner)
        var call = (name: "lambda:PutFunctionEventInvokeConfig", fields: AccessScene.onFailure(of: "f", to: mine))
        if way == "schedule" {
            let target = "'Target':{'Arn':'\(function)','RoleArn':'\(role)','Input':'{}'}"
            let timing = "'ScheduleExpression':'at(2099-01-01T00:00:00)','FlexibleTimeWindow':{'Mode':'OFF'}"
            try scene.must(
                "scheduler:CreateSchedule",
                "'Name':'s',\(timing),\(target),'KmsKeyArn':'\(try scene.key(of: .owner))'"
            )
        } else {
            try scene.createBus("b", of: .owner, hasKey: true)
            try scene.putRule(on: "b", of: .owner, to: function)
        }
        if way == "recreated function" {
            try scene.must("lambda:DeleteFunction", "'FunctionName':'f'")
            let letters = "'DeadLetterConfig':{'TargetArn':'\(mine)'}"
            call = ("lambda:CreateFunction", "'FunctionName':'f','Role':'\(role)',\(DenyScene.code),\(letters)")
        }
        if way == "kept result" {
            try scene.createQueue("gone", of: .owner)
            try scene.must(call.name, AccessScene.onFailure(of: "f", to: scene.arn("sqs", "gone", of: .owner)))
            try scene.must("sqs:DeleteQueue", "'QueueUrl':'gone'")
            try scene.must("events:PutEvents", scene.salary(mark, to: "b"))
            try #require(try scene.failInvocation(of: "f", of: .owner))
            try scene.must("events:RemoveTargets", "'Rule':'r','EventBusName':'b','Ids':['t']")
            scene.wait(60)
        }
        let refusal = scene.text(call.name, call.fields, by: Reader(party: .owner, kind: .eve))
        #expect(refusal.contains("kms:Decrypt"), "\(refusal)")
        try scene.must(call.name, call.fields)
    }

    @Test func aResultEndsWithItsKeyAndNoOtherAccountsKeyCounts() throws {
        let scene = AccessScene(hasTwoCells: false)
        let bus = scene.arn("events", "event-bus/b", of: .owner)
        let hops = ["", "key:\(scene.arn("kms", "key/deleted", of: .owner)) \(bus)"]
        let key = try #require(SourceKey(hops: hops, of: AccessScene.id(.owner)))
        #expect(key.obstacle(in: scene.cell(of: .owner).router.keys) == .discarded)
        #expect(SourceKey(hops: hops, of: AccessScene.id(.other)) == nil)
    }

    @Test func aGuardrailOfTheLastReleaseKeepsItsEffectAndPuttingItListsWhatOpens() throws {
        let scene = AccessScene(hasTwoCells: false)
        for name in ["a", "b"] { try scene.createBus(name, of: .owner) }
        let (a, b) = (scene.arn("events", "event-bus/a", of: .owner), scene.arn("events", "event-bus/b", of: .owner))
        try scene.putRule(on: "a", of: .owner, to: b)
        try scene.must("events:CreateArchive", "'ArchiveName':'old','EventSourceArn':'\(a)'")
        let present = AccessScene.guardrail("g", noRoot)
        var stored = present
        stored.bindsOwnWorkAsRoot = true
        scene.enforce([stored])
        try scene.must("events:PutEvents", scene.salary(mark, to: "a"))
        scene.wait(2)
        #expect(scene.text("inspect:PeekDeadLetters", "'queue':'kept:bus/a'", by: admin).contains("guardrail g"))

        let report = try survey(present, in: scene)
        let routes = [scene.arn("events", "archive/old", of: .owner), scene.arn("events", "rule/a/r", of: .owner)]
        #expect(report.findings == [] && report.opened.map(\.route).sorted() == routes)
        scene.enforce([present])
        #expect(try survey(present, in: scene).opened == [])
        let putting = AccessScene.guardrail("g", "'Action':'events:PutEvents','Resource':'*'")
        #expect(try survey(putting, in: scene).findings.map(\.route) == routes)
    }

    private func survey(_ guardrail: Guardrail, in scene: AccessScene) throws -> GuardrailSurvey.Report {
        var report: GuardrailSurvey.Report?
        GuardrailSurvey(of: guardrail, in: scene.cell(of: .owner).parts).run { report = try? $0.get() }
        scene.wait(1)
        return try #require(report)
    }

    @Test(arguments: [false, true])
    func aGuardrailThatNamesAnAccountMatchesItsForwarding(hasTwoCells: Bool) throws {
        let account = "{'AWS':'arn:aws:iam::\(AccessScene.id(.owner)):root'}"
        for element in ["Principal", "NotPrincipal"] {
            let scene = AccessScene(hasTwoCells: hasTwoCells)
            try scene.createBus("a", of: .owner)
            try scene.createBus("b", of: .other)
            try scene.putRule(on: "a", of: .owner, to: scene.arn("events", "event-bus/b", of: .other))
            let fields = "'\(element)':\(account),'Action':'events:PutEvents','Resource':'*'"
            scene.enforce([AccessScene.guardrail("g", fields, on: [.other])])
            try scene.must("events:PutEvents", scene.salary(mark, to: "a"))
            scene.wait(2)
            #expect(scene.keptQueues(of: .owner).count == (element == "Principal" ? 1 : 0), "\(element)")
        }
    }

    @Test func aGuardrailHidesAFieldOnlyFromThoseWhomItNames() throws {
        let scene = AccessScene(hasTwoCells: false)
        try scene.must("events:CreateEventBus", "'Name':'b'")
        try scene.createFunction("f", of: .owner)
        try scene.createQueue("gone", of: .owner)
        try scene.putRule(on: "b", of: .owner, to: scene.arn("lambda", "function:f", of: .owner))
        try scene.must(
            "lambda:PutFunctionEventInvokeConfig",
            AccessScene.onFailure(of: "f", to: scene.arn("sqs", "gone", of: .owner))
        )
        try scene.must("sqs:DeleteQueue", "'QueueUrl':'gone'")
        try scene.must("events:PutEvents", scene.salary(mark, to: "b"))
        try #require(try scene.failInvocation(of: "f", of: .owner))
        scene.wait(2)
        let bus = "'Resource':'\(scene.arn("events", "event-bus/b", of: .owner))'"
        let condition = "'StringLike':{'busbar:Member':'detail.*'},'StringEquals':{'aws:username':'eve'}"
        scene.enforce([AccessScene.guardrail("g", "'Action':'busbar:TailEvents',\(bus),'Condition':{\(condition)}")])
        let letters = "'queue':'kept:function/f'"
        #expect(scene.text("inspect:PeekDeadLetters", letters, by: admin).contains(mark))
        let hidden = scene.text("inspect:PeekDeadLetters", letters, by: Reader(party: .owner, kind: .eve))
        #expect(hidden.contains("Hidden by a policy") && !hidden.contains(mark), "\(hidden)")
    }

    @Test func theManualsPerimeterStopsEndpointsAndOutsideAddresses() throws {
        let scene = AccessScene(hasTwoCells: false)
        scene.enforce([AccessScene.perimeter])
        func verdict(_ action: String, from address: String) -> AccessVerdict {
            let router = scene.cell(of: .owner).router
            let account = AccessScene.id(.owner)
            let connection = RequestOrigin.Connection(
                address: address,
                isSecure: true,
                userAgent: "",
                referer: "",
                region: "us-east-1"
            )
            let request = AccessRequest(
                subject: .root(of: account),
                action: action,
                resource: .all(of: account, in: "us-east-1"),
                origin: .client(connection)
            )
            return router.decider.decide(request, work: WorkBudget())
        }
        #expect(verdict("sqs:ReceiveMessage", from: "10.1.2.3").isAllowed)
        #expect(!verdict("sqs:ReceiveMessage", from: "203.0.113.9").isAllowed)
        #expect(!verdict("events:InvokeApiDestination", from: "").isAllowed)
    }
}
