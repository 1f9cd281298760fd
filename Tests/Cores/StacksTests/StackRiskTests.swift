import EventModel
import StackCalls
import StackResources
import Stacks
import Testing

/// A plan that can lose events, or let a Deny lapse, changes nothing without consent.
@Suite struct StackRiskTests {
    private static let queues = "Q SQS::Queue 'QueueName':'q'\nOther SQS::Queue 'QueueName':'other'"
    private static let trust = "'AssumeRolePolicyDocument':\(TypeBench.trust.filter { $0 != "\n" })"
    private static let cautious = StackConsent(deletes: true, destroysData: true)

    private let bench: EngineBench

    init() throws {
        bench = try EngineBench()
        bench.scene.code.files["src"] = "one"
    }

    private func risks(_ resources: String) throws -> [String] {
        try bench.engine().plan(try bench.request(resources)).risks
    }

    private func rule(_ id: String, _ sources: String, to queue: String = "Q", _ more: String = "") -> String {
        "\n\(id) Events::Rule 'EventPattern':{'source':[\(sources)]},'Targets':[{'Id':'t','Arn':@\(queue).Arn}]\(more)"
    }

    /// The updates of a deployment, and those of its rollback.
    private func history(_ resources: String, consent: StackConsent = cautious) -> [String] {
        bench.progress = []
        _ = bench.failure { try bench.deploy(resources, consent: consent) }
        return bench.progress.compactMap { (event: StackProgress) -> String? in
            switch event {
            case .done(.update, let id, _): "update \(id)"
            case .note(let text) where text.hasPrefix("Restored "): "restore \(text.split(separator: " ")[1])"
            default: nil
            }
        }
    }

    @Test func aRiskIsRefusedUntilItIsAccepted() throws {
        try bench.deploy(Self.queues + rule("A", "'x'") + rule("B", "'y'", to: "Other"))
        let swapped = Self.queues + rule("A", "'y'") + rule("B", "'x'", to: "Other")
        let failure = bench.failure { try bench.deploy(swapped, consent: Self.cautious) }
        #expect(failure.hasPrefix("needsConsent") && failure.contains("from A to B"), "\(failure)")
        #expect(failure.contains("--accept-risks"))
        #expect(try bench.changes(Self.queues + rule("A", "'x'") + rule("B", "'y'", to: "Other")) == nil)
        try bench.deploy(swapped, consent: StackConsent(acceptsRisks: true))
        #expect(try bench.changes(swapped) == nil)
    }

    @Test func theRuleThatTakesOverEventsChangesFirstAndIsRestoredLast() throws {
        let former = Self.queues + rule("A", "'x','y'") + rule("B", "'z'", to: "Other")
        let moved = Self.queues + rule("A", "'x'") + rule("B", "'y','z'", to: "Other")
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['A','B']"
        try bench.deploy(former)
        #expect(history(moved + failing) == ["update B", "update A", "restore A", "restore B"])
        #expect(history(moved) == ["update B", "update A"])
        #expect(history(former + failing) == ["update A", "update B", "restore B", "restore A"])
        #expect(history(former) == ["update A", "update B"])
    }

    @Test func aRuleIsEnabledAndGetsATargetBeforeAnotherLosesThem() throws {
        let disabled = ",'State':'DISABLED'"
        try bench.deploy(Self.queues + rule("A", "'x'") + rule("B", "'x'", to: "Other", disabled))
        #expect(
            history(Self.queues + rule("A", "'x'", disabled) + rule("B", "'x'", to: "Other")) == [
                "update B", "update A",
            ]
        )
        try bench.deploy(Self.queues + rule("A", "'x'") + rule("B", "'x'", to: "Other"))
        #expect(try risks(Self.queues + rule("A", "'x'", to: "Other") + rule("B", "'x'")).count == 1)
    }

    @Test func rulesThatExchangeNoEventsHaveNoRisk() throws {
        try bench.deploy(Self.queues + rule("A", "'x'") + rule("B", "'x'"))
        #expect(try risks(Self.queues + rule("A", "'y'") + rule("B", "'y'")) == [])
        #expect(try risks(Self.queues + rule("A", "'x','y'") + rule("B", "'x','z'")) == [])
        #expect(try risks(Self.queues + rule("A", "'x'", to: "Other") + rule("B", "'x'", to: "Other")) == [])
    }

    @Test func theSameEditOfTwoRulesIsNoRisk() throws {
        try bench.deploy(Self.queues + rule("A", "'x','y'") + rule("B", "'x','y'", to: "Other"))
        #expect(try risks(Self.queues + rule("A", "'x','z'") + rule("B", "'x','z'", to: "Other")) == [])
    }

    @Test func renamingAnEventInItsSenderAndItsRuleIsARisk() throws {
        func resources(sending source: String, matching sources: String) -> String {
            Self.queues
                + "\nBus Events::EventBus 'Name':'b'\nR IAM::Role \(Self.trust.replacing("lambda.", with: "scheduler."))"
                + rule("A", sources, ",'EventBusName':@Bus")
                + "\nS Scheduler::Schedule 'ScheduleExpression':'rate(1 day)','FlexibleTimeWindow':{'Mode':'OFF'},'Target':"
                + "{'Arn':@Bus.Arn,'RoleArn':@R.Arn,'EventBridgeParameters':{'DetailType':'t','Source':'\(source)'}}"
        }
        try bench.deploy(resources(sending: "x", matching: "'x'"))
        let found = try risks(resources(sending: "y", matching: "'y'"))
        #expect(found.count == 1 && found.allSatisfy { $0.hasPrefix("A stops matching some events") }, "\(found)")
        try bench.deploy(resources(sending: "y", matching: "'x','y'"), consent: Self.cautious)
        try bench.deploy(resources(sending: "y", matching: "'y'"), consent: Self.cautious)
    }

    /// A schedule sends to the bus In, from which unchanged resources pass everything on to the bus of the rule A.
    private func chain(through relay: String, sending source: String, matching sources: String) -> String {
        let trust = Self.trust.replacing(
            #""lambda.amazonaws.com""#,
            with: #"["lambda.amazonaws.com","events.amazonaws.com","scheduler.amazonaws.com"]"#
        )
        return Self.queues
            + "\nIn Events::EventBus 'Name':'in'\nOut Events::EventBus 'Name':'out'\nR IAM::Role \(trust)"
            + "\nS Scheduler::Schedule 'ScheduleExpression':'rate(1 day)','FlexibleTimeWindow':{'Mode':'OFF'},'Target':"
            + "{'Arn':@In.Arn,'RoleArn':@R.Arn,'EventBridgeParameters':{'DetailType':'t','Source':'\(source)'}}"
            + consumer("F", ",'Environment':{'Variables':{'BUS':@Out}}")
            + "\nAll Events::Rule 'EventBusName':@In,'EventPattern':{'detail-type':['t']},'Targets':[{'Id':'t',\(relay)}]"
            + rule("A", sources, ",'EventBusName':@Out")
    }

    @Test(arguments: ["'Arn':@Out.Arn,'RoleArn':@R.Arn", "'Arn':@F.Arn"])
    func aSenderWaitsForTheRulesBehindWhatIsUnchanged(relay: String) throws {
        try bench.deploy(chain(through: relay, sending: "x", matching: "'x'"))
        #expect(try risks(chain(through: relay, sending: "y", matching: "'y'")).count == 1)
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['A','S']"
        let widened = chain(through: relay, sending: "y", matching: "'x','y'")
        #expect(history(widened + failing) == ["update A", "update S", "restore S", "restore A"])
    }

    @Test func newCodeWaitsForTheRulesOfOtherFunctions() throws {
        func resources(_ first: String, _ second: String) -> String {
            let variables = ",'Environment':{'Variables':{'BUS':'default'}}"
            return "R IAM::Role \(Self.trust)" + consumer("F", variables) + consumer("G", variables)
                + rule("ToF", first, to: "F") + rule("ToG", second, to: "G")
        }
        try bench.deploy(resources("'a'", "'b'"))
        bench.scene.code.files["src"] = "two"
        #expect(try risks(resources("'a','c'", "'b','d'")).contains { $0.hasPrefix("The new code of") })
        #expect(history(resources("'a'", "'b','d'")) == ["update G", "update ToG", "update F"])
    }

    @Test func newCodeWaitsForTheRuleOfAnUnchangedFunctionThatNamesIt() throws {
        bench.scene.code.files["other"] = "one"
        func resources(_ sources: String) -> String {
            "R IAM::Role \(Self.trust)" + consumer("F", ",'Environment':{'Variables':{'BUS':'default'}}")
                + consumer("G", ",'Environment':{'Variables':{'NEXT':@F}}").replacing("'src'", with: "'other'")
                + rule("ToG", sources, to: "G")
        }
        try bench.deploy(resources("'a'"))
        bench.scene.code.files["src"] = "two"
        #expect(history(resources("'a','b'")) == ["update ToG", "update F"])
    }

    @Test func aRollbackKeepsTheRulesOfANewBusWhileAFunctionMayStillSendToIt() throws {
        func resources(sendingTo bus: String) -> String {
            Self.queues + "\nA Events::EventBus 'Name':'a'\nR IAM::Role \(Self.trust)"
                + consumer("F", ",'Timeout':60,'Environment':{'Variables':{'BUS':@\(bus)}}")
        }
        try bench.deploy(resources(sendingTo: "A"))
        let added = "\nB Events::EventBus 'Name':'b'" + rule("New", "'x'", ",'EventBusName':@B")
        var restoredAt = bench.scene.site().clock.elapsed
        var kept = Duration.zero
        bench.scene.fault = { [bench] call in
            let now = bench.scene.site().clock.elapsed
            if call.operation.hasPrefix("PUT"), call.operation.hasSuffix("/configuration") { restoredAt = now }
            if call.operation == "RemoveTargets" { kept = now - restoredAt }
            return nil
        }
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':'F'"
        let failure = bench.failure {
            try bench.deploy(resources(sendingTo: "B") + added + failing, consent: Self.cautious)
        }
        bench.scene.clearFaults()
        #expect(failure.hasPrefix("rolledBack"), "\(failure)")
        #expect(kept > .seconds(60) && kept < .seconds(70))
    }

    /// How long a deployment takes.
    private func duration(of resources: String) throws -> Int64 {
        let start = bench.scene.site().clock.elapsed
        try bench.deploy(resources, consent: Self.cautious)
        return (bench.scene.site().clock.elapsed - start).components.seconds
    }

    private func producer(on bus: String, matching sources: String) -> String {
        Self.queues + "\nA Events::EventBus 'Name':'a'\nB Events::EventBus 'Name':'b'\nR IAM::Role \(Self.trust)"
            + consumer("F", ",'Timeout':60,'Environment':{'Variables':{'BUS':@\(bus)}}")
            + rule("Out", sources, ",'EventBusName':@\(bus)")
    }

    @Test func aRuleOutlastsTheInvocationsOfAFunctionThatMovesAway() throws {
        #expect(try duration(of: producer(on: "A", matching: "'x'")) < 10)
        bench.scene.advance(by: .seconds(100))
        #expect(try (60..<70).contains(duration(of: producer(on: "B", matching: "'x'"))))
    }

    @Test(arguments: [20, 100]) func aRuleIsNarrowedOnlyAfterTheInvocationsOfTheLastDeployment(pause: Int) throws {
        try bench.deploy(producer(on: "A", matching: "'x'"))
        bench.scene.code.files["src"] = "two"
        #expect(try duration(of: producer(on: "A", matching: "'x','y'")) < 10)
        bench.scene.advance(by: .seconds(pause))
        #expect(try (pause < 60 ? 40..<50 : 0..<10).contains(duration(of: producer(on: "A", matching: "'y'"))))
    }

    @Test func theDestinationsOfAnAliasOutlastItsInvocations() throws {
        func resources(_ alias: String) -> String {
            let sending =
                ",'Policies':[{'PolicyName':'a','PolicyDocument':\(TypeBench.allowing("sqs:*").filter { $0 != "\n" })}]"
            return Self.queues + "\nR IAM::Role \(Self.trust)\(sending)" + consumer("F", ",'Timeout':60")
                + "\nV Lambda::Version 'FunctionName':@F\nL Lambda::Alias 'FunctionName':@F,'FunctionVersion':@V.Version,'Name':'\(alias)'"
                + "\nC Lambda::EventInvokeConfig 'FunctionName':@F,'Qualifier':'\(alias)',"
                + "'DestinationConfig':{'OnSuccess':{'Destination':@Q.Arn}}|'DependsOn':'L'"
                + "\nIn Events::Rule 'EventPattern':{'source':['x']},'Targets':[{'Id':'t','Arn':@L}]"
        }
        try bench.deploy(resources("live"))
        bench.scene.advance(by: .seconds(100))
        #expect(try (60..<70).contains(duration(of: resources("prod"))))
        try bench.call(.events, "PutEvents", "'Entries':[{'Source':'x','DetailType':'d','Detail':'{}'}]")
        let failure = bench.failure { try bench.deploy(resources("next"), consent: StackConsent(deletes: true)) }
        #expect(failure.contains("|prod) is not deleted: 1 event waits for F"), "\(failure)")
    }

    @Test func aMessageThatArrivesJustBeforeItsQueueIsDeletedStays() throws {
        try bench.deploy("Q SQS::Queue 'QueueName':'q'")
        let url = try #require(try bench.call(.sqs, "GetQueueUrl", "'QueueName':'q'")["QueueUrl"]?.string)
        bench.scene.fault = { [bench] call in
            if call.operation == "DeleteQueue" {
                #expect(throws: Never.self) {
                    try bench.call(.sqs, "SendMessage", "'QueueUrl':'\(url)','MessageBody':'last'")
                }
            }
            return nil
        }
        let failure = bench.failure {
            try bench.deploy("Q SQS::Queue 'QueueName':'other'", consent: StackConsent(deletes: true))
        }
        bench.scene.clearFaults()
        #expect(failure.contains("The queue is not empty"), "\(failure)")
        #expect(try bench.call(.sqs, "ReceiveMessage", "'QueueUrl':'\(url)'")["Messages"]?.array?.count == 1)
    }

    @Test func aFilteredReaderDoesNotStartOrEndWhileASenderChanges() throws {
        func resources(_ sources: String, pipe state: String?, named name: String = "p") -> String {
            let pipe =
                "\nP Pipes::Pipe 'Name':'\(name)','Source':@Q.Arn,'Target':@Other.Arn,'RoleArn':@R.Arn,'DesiredState':'\(state ?? "")',"
                + #"'SourceParameters':{'FilterCriteria':{'Filters':[{'Pattern':'{\'body\':{\'source\':[\'a\']}}'}]}}"#
            let access =
                ",'Policies':[{'PolicyName':'a','PolicyDocument':\(TypeBench.allowing("sqs:*").filter { $0 != "\n" })}]"
            return Self.queues + "\nR IAM::Role \(Self.trust.replacing("lambda.", with: "pipes."))\(access)"
                + rule("A", sources)
                + (state == nil ? "" : pipe)
        }
        try bench.deploy(resources("'a'", pipe: "RUNNING"), consent: Self.cautious)
        for state in [nil, "STOPPED"] {
            #expect(
                try risks(resources("'a','b'", pipe: state)).contains { $0.hasPrefix("P deletes what its filters") }
            )
            #expect(try risks(resources("'a'", pipe: state)) == [])
        }
        #expect(try risks(resources("'a','b'", pipe: "RUNNING", named: "renamed")) == [])
        try bench.deploy(resources("'a'", pipe: "STOPPED"), consent: Self.cautious)
        try bench.deploy(resources("'a','b'", pipe: nil), consent: Self.cautious)
        #expect(try risks(resources("'a'", pipe: "RUNNING")).contains { $0.hasPrefix("P begins to delete") })
        #expect(try risks(resources("'a','b'", pipe: "RUNNING")) == [])
    }

    private static var universalRole: String {
        let trust = trust.replacing(
            #""lambda.amazonaws.com""#,
            with: #"["lambda.amazonaws.com","pipes.amazonaws.com"]"#
        )
        return
            "\nR IAM::Role \(trust),'Policies':[{'PolicyName':'a','PolicyDocument':\(TypeBench.allowing("*").filter { $0 != "\n" })}]"
    }

    @Test(arguments: [
        "C Lambda::EventInvokeConfig 'FunctionName':@F,'Qualifier':'$LATEST','DestinationConfig':{'OnSuccess':{'Destination':@B.Arn}}",
        "P Pipes::Pipe 'Source':@Other.Arn,'Enrichment':@F.Arn,'Target':@B.Arn,'RoleArn':@R.Arn",
    ]) func theResultsOfAFunctionMakeItASender(outlet: String) throws {
        func resources(_ sources: String) -> String {
            Self.queues + Self.universalRole + "\nB Events::EventBus 'Name':'b'" + consumer("F") + "\n" + outlet
                + rule("A", sources, ",'EventBusName':@B")
        }
        try bench.deploy(resources("'x'"))
        bench.scene.code.files["src"] = "two"
        #expect(try risks(resources("'y'")).contains { $0.hasPrefix("A stops matching") })
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['A','F']"
        #expect(history(resources("'x','y'") + failing) == ["update A", "update F", "restore F", "restore A"])
    }

    @Test func aRollbackWaitsForTheWindowOfAPipeBehindASender() throws {
        func resources(_ sent: String, _ matched: String) -> String {
            Self.queues + ",'DelaySeconds':30" + Self.universalRole + "\nB Events::EventBus 'Name':'b'"
                + rule("In", sent, to: "Other")
                + rule("A", matched, ",'EventBusName':@B")
                + "\nP Pipes::Pipe 'Source':@Other.Arn,'Target':@B.Arn,'RoleArn':@R.Arn,"
                + "'SourceParameters':{'SqsQueueParameters':{'MaximumBatchingWindowInSeconds':10}}"
        }
        try bench.deploy(resources("'x'", "'x'"))
        bench.scene.advance(by: .seconds(100))
        let start = bench.scene.site().clock.elapsed
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['A','In']"
        #expect(
            history(resources("'x','y'", "'x','y'") + failing) == ["update A", "update In", "restore In", "restore A"]
        )
        #expect((40..<50).contains((bench.scene.site().clock.elapsed - start).components.seconds))
    }

    /// A rule sends a constant to a mapping, for which no worker runs.
    private func mapped(sending value: String, filters: String...) -> String {
        let patterns = filters.map { "{'Pattern':'{\\'body\\':{\\'v\\':[\\'\($0)\\']}}'}" }.joined(separator: ",")
        return Self.queues + Self.universalRole + consumer("F")
            + "\nIn Events::Rule 'EventPattern':{'source':['x']},'Targets':[{'Id':'t','Arn':@Q.Arn,'Input':'{\\'v\\':\\'\(value)\\'}'}]"
            + "\nM Lambda::EventSourceMapping 'FunctionName':@F,'EventSourceArn':@Q.Arn,'FilterCriteria':{'Filters':[\(patterns)]}"
    }

    @Test func aFilterOutlastsTheFormerMessagesOfItsSender() throws {
        try bench.deploy(mapped(sending: "a", filters: "a"))
        #expect(try risks(mapped(sending: "b", filters: "b")).contains { $0.hasPrefix("M loses a filter") })
        #expect(try duration(of: mapped(sending: "b", filters: "a", "b")) < 5)
        bench.scene.code.files["src"] = "two"
        #expect(try risks(mapped(sending: "b", filters: "b")).contains { $0.hasPrefix("M loses a filter") })
        #expect(try duration(of: mapped(sending: "b", filters: "a", "b")) < 5)
        #expect(try duration(of: mapped(sending: "b", filters: "b")) >= 4)
    }

    @Test(arguments: [false, true]) func aRollbackKeepsNewFiltersWhileTheirQueueHasMessages(hasMessage: Bool) throws {
        try bench.deploy(mapped(sending: "a", filters: "a"))
        let url = try #require(try bench.call(.sqs, "GetQueueUrl", "'QueueName':'q'")["QueueUrl"]?.string)
        if hasMessage {
            try bench.call(.sqs, "SendMessage", "'QueueUrl':'\(url)','MessageBody':'m','DelaySeconds':900")
        }
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['M','In']"
        let failure = bench.failure {
            try bench.deploy(mapped(sending: "b", filters: "a", "b") + failing, consent: Self.cautious)
        }
        #expect(failure.hasPrefix(hasMessage ? "incomplete" : "rolledBack"), "\(failure)")
        #expect(failure.contains("1 event waits for M") == hasMessage, "\(failure)")
    }

    @Test func theWayBackFromAnInterruptedDeploymentHasItsRisks() throws {
        try bench.deploy(mapped(sending: "a", filters: "a"))
        bench.scene.fault = { $0.operation == "PutTargets" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(mapped(sending: "b", filters: "a", "b")) } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        #expect(try risks(mapped(sending: "a", filters: "a")).contains { $0.hasPrefix("M loses a filter") })
        #expect(try risks(mapped(sending: "b", filters: "a", "b")) == [])
    }

    @Test func acceptingRisksSkipsTheWait() throws {
        try bench.deploy(producer(on: "A", matching: "'x'"))
        let start = bench.scene.site().clock.elapsed
        try bench.deploy(producer(on: "A", matching: "'y'"), consent: StackConsent(acceptsRisks: true))
        #expect(bench.scene.site().clock.elapsed - start < .seconds(10))
    }

    @Test(arguments: [false, true]) func codeFollowsNewFiltersUnlessTheirPipeFeedsIt(feeds: Bool) throws {
        func resources(_ sources: String) -> String {
            Self.queues + Self.universalRole + "\nB Events::EventBus 'Name':'b'" + consumer("F")
                + rule("A", feeds ? sources : "'x'", to: "F", ",'EventBusName':@B")
                + "\nP Pipes::Pipe 'Source':@Other.Arn,'Target':@\(feeds ? "B" : "Q").Arn,'RoleArn':@R.Arn,'SourceParameters':"
                + "{'FilterCriteria':{'Filters':[{'Pattern':'{\\'body\\':[\(sources.replacing("'", with: "\\'"))]}'}]}}"
        }
        try bench.deploy(resources("'x'"))
        bench.scene.code.files["src"] = "two"
        var calls: [String] = []
        bench.scene.fault = { call in
            if call.operation == "PutRule" { calls.append("A") }
            if call.operation.hasPrefix("PUT /v1/pipes") { calls.append("P") }
            if call.operation.hasPrefix("PUT"), call.operation.hasSuffix("/code") { calls.append("F") }
            return nil
        }
        try bench.deploy(resources("'x','y'"), consent: Self.cautious)
        bench.scene.clearFaults()
        #expect(calls == (feeds ? ["F", "A", "P", "P"] : ["P", "F", "P"]))
    }

    @Test func aKeyThatAnEarlierCommandHasCreatedIsUsedOnlyAfterItsGrant() throws {
        func user(_ action: String) -> String {
            "\nU IAM::User 'Policies':[{'PolicyName':'a','PolicyDocument':\(action)}]"
        }
        try bench.deploy("Q SQS::Queue" + user(TypeBench.allowing("sqs:SendMessage").filter { $0 != "\n" }))
        let grant = "{'Version':'2012-10-17','Statement':[{'Effect':'Allow','Action':'kms:*','Resource':@K.Arn}]}"
        let keyed = "K KMS::Key\nQ SQS::Queue 'KmsMasterKeyId':@K.Arn" + user(grant)
        bench.scene.fault = { $0.operation == "CreateKey" ? .diesAfter : nil }
        #expect(bench.failure { try bench.deploy(keyed) } != "")
        bench.scene.clearFaults()
        bench.scene.advance(by: EngineBench.lease + .seconds(1))
        #expect(history(keyed) == ["update U", "update Q"])
    }

    @Test func patternsAreComparedByTheirBranches() throws {
        func resources(_ pattern: String) -> String { Self.queues + "\nA Events::Rule 'EventPattern':{\(pattern)}" }
        let choice = "'$or':[{'source':['b']},{'detail':{'k':['x']}}]"
        try bench.deploy(resources("\(choice),'source':['a'],'region':['r']"))
        #expect(try bench.changes(resources("'region':['r'],\(choice),'source':['a']")) == nil)
        let overridden = resources("'region':['r'],'source':['a'],\(choice)")
        #expect(history(overridden) == ["update A"])
        #expect(try bench.changes(overridden) == nil)
        func events(_ pattern: String) throws -> MatchedEvents {
            MatchedEvents(pattern: .object(try EngineBench.json(pattern)))
        }
        #expect(try !events("'source':['a']").covers(events("'source':['a'],\(choice)")))
        #expect(try events("'$or':[{'source':['a']},{'source':['b']}]").covers(events("'source':['a']")))
    }

    private func consumer(_ id: String, _ more: String = "") -> String {
        "\n\(id) Lambda::Function 'Runtime':'python3.12','Handler':'a.b','Code':'src','Role':@R.Arn\(more)"
    }

    @Test func aRollbackRestoresBothRulesOfAHandoverBeforeTheCode() throws {
        func resources(_ taken: String, _ left: String) -> String {
            Self.queues + "\nR IAM::Role \(Self.trust)" + consumer("F") + rule("G", taken, to: "F") + rule("T", left)
        }
        try bench.deploy(resources("'z'", "'x','y'"))
        bench.scene.code.files["src"] = "two"
        let failing = "\nLast Logs::LogStream 'LogGroupName':'none'|'DependsOn':['G','T']"
        let found = history(resources("'y','z'", "'x'") + failing, consent: EngineBench.all)
        #expect(found.suffix(3) == ["restore T", "restore G", "restore F"])
    }

    @Test(arguments: [false, true]) func aFirstDeploymentHasNoRiskWhereverItIsInterrupted(hasOwnBus: Bool) throws {
        let bus = hasOwnBus ? "@Bus" : "'default'"
        var resources = Self.queues + "\nBus Events::EventBus 'Name':'b'\nR IAM::Role \(Self.trust)"
        for id in ["Q", "Other"] {
            let statements = ["Allow", "Deny"].map {
                "{'Sid':'\($0)','Effect':'\($0)','Principal':'*','Action':'sqs:ListQueueTags','Resource':'*'}"
            }
            resources +=
                "\nP\(id) SQS::QueuePolicy 'Queues':[@\(id)],'PolicyDocument':{'Statement':[\(statements.joined(separator: ","))]}"
            resources += consumer("F\(id)", ",'Environment':{'Variables':{'BUS':\(bus)}}")
            resources += rule("To\(id)", "'x'", to: "F\(id)", ",'EventBusName':\(bus)")
        }
        for operation in [
            "CreateEventBus", "CreateQueue", "POST /2015-03-31/functions", "SetQueueAttributes", "PutTargets",
        ] {
            bench.scene.fault = { $0.operation == operation ? .diesAfter : nil }
            #expect(bench.failure { try bench.deploy(resources, consent: StackConsent()) } != "")
            bench.scene.clearFaults()
            bench.scene.advance(by: EngineBench.lease + .seconds(1))
            #expect(try risks(resources) == [], "\(operation)")
            try bench.deploy(resources, consent: StackConsent())
            try bench.delete()
        }
    }

    @Test func dependsOnCanForceARisk() throws {
        try bench.deploy(Self.queues + rule("A", "'x','y'") + rule("B", "'z'"))
        let found = try risks(Self.queues + rule("A", "'x'") + rule("B", "'y','z'", "|'DependsOn':'A'"))
        #expect(found.count == 1 && found.allSatisfy { $0.hasPrefix("Events may move from A to B") }, "\(found)")
    }

    @Test func archivesThatExchangeEventsAreARisk() throws {
        func archives(_ first: String, _ second: String) -> String {
            "Bus Events::EventBus 'Name':'b'\nA Events::Archive 'SourceArn':@Bus.Arn,'EventPattern':{'source':['\(first)']}"
                + "\nB Events::Archive 'SourceArn':@Bus.Arn,'EventPattern':{'source':['\(second)']}"
        }
        try bench.deploy(archives("x", "y"))
        #expect(try risks(archives("y", "x")).count == 1)
        #expect(history(archives("z", "x")) == ["update B", "update A"])
    }

    @Test func replacingABusIsARisk() throws {
        try bench.deploy("B Events::EventBus 'Name':'a'")
        bench.accepts = []
        #expect(try risks("B Events::EventBus 'Name':'b'").contains { $0.hasPrefix("B is replaced") })
        #expect(try risks("C Events::EventBus 'Name':'b'").contains { $0.hasPrefix("B is replaced") })
        #expect(try risks("B Events::EventBus 'Name':'a'\nC Events::EventBus 'Name':'b'") == [])
    }

    @Test(arguments: [
        "'Action':'sqs:ReceiveMessage','Resource':'*'",
        "'Action':'*','Resource':'arn:aws:sqs:*'",
        "'Action':'sqs:ReceiveMessage','NotResource':@Other.Arn",
        "'Action':'sqs:ReceiveMessage','Resource':@Q.Arn",
    ])
    func aDenyMustOutlastWhatItMayCover(deny: String) throws {
        func user(_ statement: String) -> String {
            "\nU IAM::User 'Policies':[{'PolicyName':'a','PolicyDocument':{'Version':'2012-10-17','Statement':[{\(statement)}]}}]"
        }
        let allowing = user("'Effect':'Allow','Action':'sqs:ListQueues','Resource':'*'")
        try bench.deploy(Self.queues + user("'Effect':'Deny',\(deny)"))
        #expect(try risks(Self.queues + allowing) == [])
        for abandons in [[], ["Q"]] {
            let request = try bench.request("Other SQS::Queue 'QueueName':'other'" + allowing, abandons: abandons)
            #expect(try bench.engine().plan(request).risks.contains { $0.hasPrefix("A Deny of U changes or goes") })
        }
    }
}
