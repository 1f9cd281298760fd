import EventModel
import MemoryPorts
import Testing

@testable import Router
@testable import RuleCatalog

/// The tag that makes a rule ordered.
@Suite struct OrderTagTests {
    private let scene = DenyScene()
    private var rule: String { "'ResourceARN':'\(scene.arn("events", "rule/o"))'" }

    private func tags(_ value: String) -> String { "'Tags':[{'Key':'busbar:order-by','Value':'\(value)'}]" }

    private func putRule(_ more: String = "'Description':''", queue: String = "K") {
        scene.root("events:PutRule", "'Name':'o',\(DenyScene.pattern),\(more)")
        scene.root("events:PutTargets", "'Rule':'o','Targets':[{'Id':'t','Arn':'\(scene.arn("sqs", queue))'}]")
    }

    private var orders: [String?] {
        scene.router.catalog.state.revisions.values.filter { $0.rule == "o" }.map(\.target.orderBy)
    }

    @Test(arguments: ["device", "", "$.detail.device", "detail..device", "detail.list[*]", "detail device"])
    func aValueThatNamesNoFieldIsRefused(value: String) {
        putRule()
        for (operation, fields) in [("TagResource", rule), ("PutRule", "'Name':'p',\(DenyScene.pattern)")] {
            #expect(scene.error("events:\(operation)", "\(fields),\(tags(value))").contains("such as detail.device"))
        }
        #expect(orders == [nil])
    }

    @Test(arguments: ["s", "other"]) func aDenyOnTheSourceOfTheRuleHoldsForItsTag(source: String) {
        putRule()
        scene.deny(
            "'Action':'events:PutRule','Resource':'*','Condition':{'StringEquals':{'events:source':'\(source)'}}"
        )
        #expect(scene.error("events:TagResource", "\(rule),\(tags("source"))").isEmpty == (source != "s"))
        #expect(scene.error("events:UntagResource", "\(rule),'TagKeys':['busbar:order-by']").isEmpty == (source != "s"))
    }

    @Test func aTagThatAnEarlierReleaseStoredIsFound() throws {
        putRule(tags("source"))
        var state = scene.router.catalog.state
        #expect(state.rulesWithIdleOrder.isEmpty)
        var (key, revision) = try #require(state.revisions.first { $0.value.rule == "o" })
        revision.target.orderBy = nil
        state.apply(.revision(key: key, revision))
        #expect(state.rulesWithIdleOrder == [scene.arn("events", "rule/o")])
    }

    @Test func aBusCannotHaveTheTag() {
        let bus = "'ResourceARN':'\(scene.arn("events", "event-bus/default"))'"
        #expect(scene.error("events:TagResource", "\(bus),\(tags("source"))").contains("applies to rules"))
        #expect(scene.error("events:CreateEventBus", "'Name':'new',\(tags("source"))").contains("applies to rules"))
    }

    @Test func theTargetsFollowTheTagAndDoNotShowIt() {
        putRule(tags("detail.device"))
        #expect(orders == ["detail.device"])
        #expect(
            scene.root("events:ListTargetsByRule", "'Rule':'o'")["Targets"]?.array?.first?.object?.members.count == 2
        )
        putRule()
        #expect(orders == ["detail.device"])
        for (value, order) in [("source", "source"), ("none", nil), ("account", "account")] {
            scene.root("events:TagResource", "\(rule),\(tags(value))")
            #expect(orders == [order])
        }
        scene.root("events:UntagResource", "\(rule),'TagKeys':['busbar:order-by']")
        #expect(orders == [nil])
    }

    @Test func equalValuesAreOneKeyAndSoAreMissingOnes() throws {
        let field = try #require(OrderField("detail.d"))
        let events = scene.router.targets.kinds.events(of: try #require(AccountID("111122223333")))
        let hashes = [#"{"d":"a"}"#, #"{"x":1, "d" : "\u0061"}"#, #"{"d":"b"}"#, "{}", #"{"d":null}"#].map {
            events.hash(
                of: field,
                in: StoredEvent(traceHeader: $0, envelope: Array(#"{"detail":\#($0)}"#.utf8)).encoded
            )
        }
        #expect(hashes.map { hashes.firstIndex(of: $0) } == [0, 0, 2, 3, 3])
    }

    @Test func theHopsThatEndAnOrderAreFound() {
        let (bus, queue) = (scene.arn("events", "event-bus/next"), scene.arn("sqs", "K"))
        putRule(tags("source"))
        scene.root("events:CreateEventBus", "'Name':'next'")
        scene.root("events:PutTargets", "'Rule':'o','Targets':[{'Id':'b','Arn':'\(bus)'}]")
        scene.root("events:PutRule", "'Name':'n','EventBusName':'next',\(DenyScene.pattern)")
        scene.root("events:PutTargets", "'Rule':'n','EventBusName':'next','Targets':[{'Id':'t','Arn':'\(queue)'}]")
        scene.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        scene.api.shard.advance(by: .seconds(1))
        let (first, second) = (scene.arn("events", "rule/o"), scene.arn("events", "rule/next/n"))
        let atQueue = OrderBreak(rule: first, target: queue, sender: nil)
        #expect(scene.router.targets.orderBreaks == [OrderBreak(rule: second, target: queue, sender: first), atQueue])
        scene.root("events:TagResource", "'ResourceARN':'\(second)',\(tags("none"))")
        #expect(scene.router.targets.orderBreaks == [atQueue])
    }
}
