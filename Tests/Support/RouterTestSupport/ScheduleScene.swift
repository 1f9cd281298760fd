import EventModel
import MemoryPorts
import Scheduler
import Testing

@testable import Router
@testable import RuleCatalog

/// Schedules in a ``RouterScene``, whose clock begins at 12:34:56 on 15 January 2026.
extension RouterScene {
    /// The time until 13:01:36, when everything that is due at 13:00 has happened.
    static let untilOne = Duration.seconds(1_600)
    static let atOne = "at(2026-01-15T13:00:00)"

    /// Puts a rule with a schedule to the default bus.
    func putScheduledRule(
        _ name: String,
        _ expression: String = "cron(0 13 * * ? *)",
        pattern: String? = nil,
        targets: [(String, JSONObject)] = []
    ) {
        var rule = Rule(name: name, createdBy: Self.a)
        rule.schedule = expression
        rule.pattern = pattern
        router.catalog.putRule(rule, on: bus()) { _ in }
        shard.run()
        let list = targets.enumerated().map { index, target in
            var definition: JSONObject = ["Id": .string("t\(index)"), "Arn": .string(target.0)]
            definition.members += target.1.members
            return (id: "t\(index)", arn: target.0, definition: definition)
        }
        router.putTargets(list, rule: name, on: bus()) { _ in }
        shard.run()
    }

    func setState(_ state: Rule.State, of name: String) {
        let change = { (rule: Rule) throws(CatalogError) -> Rule in
            var rule = rule
            rule.state = state
            return rule
        }
        router.catalog.updateRule(name, on: bus(), change: change) { _ in }
        shard.run()
    }

    func schedule(_ name: String) -> ScheduleAddress {
        ScheduleAddress(region: "us-east-1", account: Self.a, name: name)
    }

    /// The target of a schedule with a role.
    static func target(_ arn: String, _ members: JSONObject = [:]) -> JSONObject {
        var target: JSONObject = ["Arn": .string(arn), "RoleArn": .string("arn:aws:iam::\(a):role/scheduler")]
        target.members += members.members
        return target
    }

    /// Creates a schedule that happens once, at 13:00.
    func createSchedule(_ name: String, _ arn: String, _ members: JSONObject = [:]) {
        let target = Self.target(arn, members)
        let schedule = Schedule(expression: Self.atOne, created: shard.now, members: ["Target": .object(target)])
        var outcome: Result<Void, ScheduleFault>?
        router.schedules.create(schedule, at: self.schedule(name), token: nil) { outcome = $0 }
        shard.run()
        guard case .success? = outcome else {
            Issue.record("the schedule is not created: \(String(describing: outcome))")
            return
        }
    }

    /// The messages of a queue, parsed.
    func objects(_ queue: String) throws -> [JSONObject] {
        try bodies(queue).map { try #require(try JSONValue(parsing: Array($0.utf8)).object) }
    }
}

extension RouterScene {
    /// Why a schedule cannot have a target; nil if it can.
    func scheduleFault(_ arn: String, _ members: JSONObject = [:]) -> String? {
        do throws(TargetFault) {
            try router.checkScheduleTarget(RouterScene.target(arn, members), of: schedule("s"))
            return nil
        } catch {
            switch error {
            case .invalid(let text), .unsupported(let text): return text
            }
        }
    }
}
