import EventModel
import MemoryPorts
import Queues
import SansIO
import Testing

@testable import RouterTestSupport

/// The clock begins at 12:34:56.
@Suite struct ScheduleGapTests {
    private let health = HealthScene()
    private var scene: RouterScene { health.scene }
    private let period = "from 2026-01-15T13:00:00Z to 2026-01-15T17:00:00Z"

    private func missSixHours() {
        health.wait(5)
        scene.shard.crash()
        health.wait(6 * 3_600)
        scene.restart()
        health.wait(30)
    }

    private func letters(in queue: String) throws -> [JSONObject] {
        try health.call("inspect:PeekDeadLetters", "'queue':'\(queue)'")["letters"]?.array?.compactMap(\.object) ?? []
    }

    @Test func aRuleKeepsOneLetterWhoseEventTellsThePeriod() throws {
        let dead: JSONObject = ["DeadLetterConfig": .object(["Arn": .string(scene.createQueue("dead"))])]
        scene.putScheduledRule("hourly", "cron(0 * * * ? *)", targets: [(scene.createQueue("q"), dead)])
        missSixHours()
        #expect(try scene.objects("q").map { $0["time"] } == ["2026-01-15T18:00:00Z"])
        scene.restart()
        health.wait(30)
        let kept = try letters(in: "kept:bus/default")
        #expect(kept.map { $0["reason"] } == ["MISSED_OCCURRENCES"] && scene.drain("dead").isEmpty)
        #expect(kept.first?["message"]?.string?.hasPrefix("5 occurrences were missed, \(period).") == true)
        #expect(try health.summary() == ["letters 0 [1]"] && health.noticeTypes() == ["Letters Kept"])

        #expect(try health.call("inspect:RedriveDeadLetters", "'queue':'kept:bus/default'")["done"] == 1)
        let missed = try scene.objects("q").compactMap { $0["detail"]?.object?["missed"] }
        #expect(missed == [.object(["from": "2026-01-15T13:00:00Z", "until": "2026-01-15T17:00:00Z", "count": 5])])
    }

    @Test(arguments: [true, false]) func aScheduleKeepsOneLetterUnlessKeepingIsOff(isKeeping: Bool) throws {
        try health.call("inspect:SetLetterKeeping", "'enabled':\(isKeeping)")
        let target = RouterScene.target(scene.createQueue("q"), ["Input": "<aws.scheduler.scheduled-time>"])
        let fields = "'Name':'hourly','ScheduleExpression':'cron(0 * * * ? *)','FlexibleTimeWindow':{'Mode':'OFF'}"
        try health.call("scheduler:CreateSchedule", "\(fields),'Target':\(JSONValue.object(target).text)")
        missSixHours()
        #expect(scene.bodies("q") == ["2026-01-15T18:00:00Z"])
        let queue = "kept:schedule-group/default"
        #expect(try letters(in: queue).map { $0["message"]?.string?.contains(period) } == (isKeeping ? [true] : []))
        try health.call("inspect:RedriveDeadLetters", "'queue':'\(queue)'")
        #expect(scene.bodies("q") == (isKeeping ? ["2026-01-15T17:00:00Z"] : []))
    }
}
