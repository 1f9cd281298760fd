import EventModel
import MemoryPorts
import SansIO
import Testing

@Suite struct ReplayPreviewTests {
    private let scene = DenyScene()
    private let period = "'archive':'a','from':0,'before':4000000000"

    init() {
        scene.root("events:PutRule", "'Name':'partner','EventBusName':'b',\(DenyScene.pattern)")
        for (rule, queue) in [("r", "K"), ("partner", "dead")] {
            let target = "{'Id':'t','Arn':'\(scene.arn("sqs", queue))','RoleArn':'\(scene.role)'}"
            scene.root("events:PutTargets", "'Rule':'\(rule)','EventBusName':'b','Targets':[\(target)]")
        }
        let entries = [DenyScene.event, DenyScene.event, DenyScene.event.replacing("'s'", with: "'other'")]
        let list = entries.map { "{\($0),'EventBusName':'b'}" }.joined(separator: ",")
        scene.root("events:PutEvents", "'Entries':[\(list)]")
        scene.api.shard.advance(by: .seconds(30))
        for queue in ["K", "dead"] { scene.root("sqs:PurgeQueue", "'QueueUrl':'\(queue)'") }
    }

    private func rows(_ fields: String = "") throws -> [String] {
        let begun = try scene.call("inspect:TestReplay", period + fields, asRoot: false).get()
        scene.api.shard.advance(by: .seconds(5))
        let asked = "'archive':'a','preview':'\(begun?["preview"]?.string ?? "")'"
        let view = try #require(try scene.call("inspect:TestReplay", asked, asRoot: false).get())
        #expect(view["state"] == "COMPLETED" && view["events"] == 3)
        return (view["matches"]?.array ?? []).compactMap(\.object).map { row in
            let name = row["target"]?.string?.split(separator: ":").last.map(String.init) ?? row["rule"]?.string
            return "\(name ?? "") \(row["events"]?.integer ?? 0)"
        }
    }

    @Test func itCountsByRuleAndTargetAndDeliversNothing() throws {
        #expect(try rows() == ["partner 2", "dead 2", "r 2", "K 2"])
        #expect(scene.receive("K").isEmpty && scene.root("events:ListReplays", "")["Replays"] == .array([]))
    }

    @Test func rulesCanBeChosen() throws {
        #expect(scene.error("inspect:TestReplay", "\(period),'rules':['typo']").contains("typo does not exist"))
        #expect(scene.error("inspect:TestReplay", "'archive':'a','preview':'x'").contains("has ended"))
        #expect(try rows(",'rules':['r']") == ["r 2", "K 2"])
    }

    @Test func aDenyHidesTargets() throws {
        scene.deny("'Action':'events:ListTargetsByRule','Resource':'\(scene.arn("events", "rule/b/partner"))'")
        #expect(try rows() == ["partner 2", "r 2", "K 2"])
    }
}
