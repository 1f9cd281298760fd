import Assembly
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

@testable import Archiving

/// A Deny by source or detail type holds for a caller who has a replay, a rule, a pipe or a redrive put the events.
@Suite struct CausedEventDenyTests {
    private let scene: DenyScene = DenyScene()
    private var bus: String { scene.arn("events", "event-bus/default") }

    private func denial(by key: String = "events:source") -> String {
        "'Effect':'Deny','Action':'events:PutEvents','Condition':{'StringEquals':{'\(key)':'bank'}}"
    }

    /// Lets alice do everything except pass roles, and put events of the bank.
    private func restrict(by key: String = "events:source") {
        scene.permit("{'Effect':'Allow','NotAction':'iam:PassRole','Resource':'*'},{\(denial(by: key)),'Resource':'*'}")
    }

    private func pattern(_ sources: String) -> String {
        "'Name':'r','EventPattern':" + PipeScene.quoted("{'source':[\(sources)]}")
    }

    private func putBoth(to name: String) {
        for kind in ["bank", "shop"] {
            let entry: String = "'Source':'\(kind)','DetailType':'\(kind)','Detail':'{}','EventBusName':'\(name)'"
            scene.root("events:PutEvents", "'Entries':[{\(entry)}]")
        }
        scene.api.shard.advance(by: .seconds(2))
    }

    private func address(_ name: String) -> ReplayAddress {
        ReplayAddress(region: scene.region, account: scene.api.accounts[0], name: name)
    }

    private func replay(asRoot: Bool = false) throws -> Replay {
        scene.root("events:PutRule", pattern("'bank','shop'"))
        scene.putTarget(scene.arn("sqs", "K"), role: nil)
        putBoth(to: "b")
        let now: Int64 = scene.api.shard.now.seconds
        let ends: String = "'EventSourceArn':'\(scene.arn("events", "archive/a"))','Destination':{'Arn':'\(bus)'}"
        let fields: String = "'ReplayName':'p',\(ends),'EventStartTime':\(now - 60),'EventEndTime':\(now)"
        _ = try scene.responseText("events:StartReplay", fields, asRoot: asRoot)
        scene.api.shard.advance(by: .seconds(70))
        return try #require(scene.parts.replays[address("p")])
    }

    private func expectOnlyTheShop(sourceLocation: SourceLocation = #_sourceLocation) {
        let arrived: String = scene.receive("K")
        #expect(arrived.contains("shop") && !arrived.contains("bank"), sourceLocation: sourceLocation)
    }

    @Test(arguments: ["events:source", "events:detail-type"])
    func aReplayLeavesOutTheDeniedEvents(key: String) throws {
        restrict(by: key)
        let reason: String = try replay().stateReason ?? ""
        #expect(reason.contains("1 event was refused") && reason.contains(scene.alice))
        expectOnlyTheShop()
    }

    @Test(arguments: [false, true]) func theBusCanDenyASourceToOneUser(asRoot: Bool) throws {
        scene.setPolicy(ofBus: "default", "\(denial()),'Principal':{'AWS':'\(scene.alice)'}")
        #expect(try replay(asRoot: asRoot).counts.events == (asRoot ? 2 : 1))
    }

    @Test func aReplayDoesNotDependOnACallerWithoutSuchADeny() throws {
        let done: Replay = try replay()
        #expect(done.request.initiator == nil && done.counts.events == 2)
    }

    @Test func aStoredReplayKeepsItsInitiator() throws {
        restrict()
        let done: Replay = try replay()
        expectOnlyTheShop()
        let fresh: Replay = Replay(request: done.request, archive: done.archive, created: done.created, seed: 7)
        let stored: Replay = try #require(ReplayCoding.decode(ReplayCoding.encode(fresh)))
        #expect(stored.request == done.request)
        scene.parts.replays.adopt([(address("moved"), stored)]) { _ in }
        scene.api.shard.advance(by: .seconds(70))
        expectOnlyTheShop()
    }

    @Test func aStoredSessionKeepsItsPolicyAndItsKeys() throws {
        let keys: String = "'events:source':'${aws:PrincipalTag/barred}','aws:SourceIdentity':'me'"
        let statement: String = "'Effect':'Deny','Action':'*','Resource':'*','Condition':{'StringEquals':{\(keys)}}"
        let session: RoleSession = RoleSession(
            roleARN: scene.role,
            roleID: scene.router.decider.role(scene.role)?.id ?? "",
            name: "job",
            account: scene.api.accounts[0],
            issuedAt: scene.api.shard.now,
            tags: [EventModel.Tag(key: "barred", value: "bank")],
            policy: "{'Version':'2012-10-17','Statement':[{\(statement)}]}".replacing("'", with: "\""),
            context: [("aws:SourceIdentity", ["me"])]
        )
        let original: Initiator = Initiator(subject: session.subject, origin: .node(in: scene.region))
        let stored: Initiator = try #require(Initiator(json: original.json))
        let resource: PolicyResource = .all(of: session.account, in: scene.region)
        for source in ["bank", "shop"] {
            let events: CausedEvents = CausedEvents(sources: [source], isFromRule: false)
            let text: String? = stored.denial(of: events, on: resource, by: scene.router.decider, work: WorkBudget())
            #expect((text != nil) == (source == "bank"))
        }
    }

    @Test func aRuleWithARoleCannotBeWidenedToADeniedSource() {
        scene.putTarget(scene.arn("events", "event-bus/b"), role: scene.role)
        restrict()
        for sources in ["'bank'", "'shop','bank'", "{'prefix':'ba'}"] {
            #expect(scene.error("events:PutRule", pattern(sources)).contains("explicit deny"), "\(sources)")
        }
        #expect(scene.error("events:PutRule", pattern("'shop','web'")) == "")
        scene.root("events:PutRule", "\(pattern("'bank'")),'State':'DISABLED'")
        #expect(scene.error("events:EnableRule", "'Name':'r'").contains("explicit deny"))
    }

    @Test(arguments: ["bank", "$.body.source", "shop"]) func aPipeStartsOnlyWithAnotherSource(source: String) {
        let route: String = "'Source':'\(scene.arn("sqs", "K"))','Target':'\(bus)','RoleArn':'\(scene.role)'"
        let parameters: String = "'TargetParameters':{'EventBridgeEventBusParameters':{'Source':'\(source)'}}"
        scene.root("pipes:CreatePipe", "'Name':'p',\(route),\(parameters),'DesiredState':'STOPPED'")
        restrict()
        let error: String = scene.error("pipes:StartPipe", "'Name':'p'")
        #expect(source == "shop" ? error.isEmpty : error.contains("explicit deny"))
    }

    @Test(arguments: [false, true]) func aRedriveLeavesTheDeniedLetters(isScheduled: Bool) throws {
        let target: String = scene.arn("events", "event-bus/b")
        scene.deny("'Action':'events:PutEvents','Resource':'*'")
        if isScheduled {
            let timing: String = DenyScene.timing.replacing("1 minute", with: "1 day")
            let letters: String = "'DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}"
            for source in ["bank", "shop"] {
                let event: String = "'Input':'{}','EventBridgeParameters':{'Source':'\(source)','DetailType':'t'}"
                let fields: String = "'Arn':'\(target)','RoleArn':'\(scene.role)',\(letters),\(event)"
                scene.root("scheduler:CreateSchedule", "'Name':'\(source)',\(timing),'Target':{\(fields)}")
            }
            scene.api.shard.advance(by: .seconds(61))
        } else {
            scene.root("events:PutRule", pattern("'bank','shop'"))
            scene.putTarget(target, role: scene.role)
            putBoth(to: "default")
        }
        scene.deny(nil)
        scene.setPolicy(ofBus: "b", "\(denial()),'Principal':{'AWS':'\(scene.alice)'}")
        #expect(try scene.responseText("inspect:RedriveDeadLetters", "'queue':'dead'").contains("explicit deny"))
        let left: String = scene.receive("dead")
        #expect(left.contains("bank") && !left.contains("shop"))
    }
}
