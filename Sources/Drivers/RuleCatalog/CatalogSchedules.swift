import EventModel
import Scheduler

extension TargetRevision {
    /// Begins the name of the rule in a revision that belongs to schedules. No rule can have such a name.
    private static let schedulePrefix = "scheduler:"

    /// The group of the schedules that have this target; nil for the target of a rule.
    package var scheduleGroup: String? {
        guard rule.utf8.starts(with: Self.schedulePrefix.utf8) else { return nil }
        return String(rule.dropFirst(Self.schedulePrefix.count))
    }

    /// The name in the place of the rule, for the target of a group's schedules.
    package static func rule(ofGroup group: String) -> String { schedulePrefix + group }
}

extension BusAddress {
    /// The default bus of a schedule's account and region. The deliveries of schedules count in its book, as accepted invocations
    /// do: they belong to no bus, and every account has this one.
    package init(_ schedule: ScheduleAddress) {
        self.init(region: schedule.region, account: schedule.account, name: Self.defaultName)
    }

    /// The ARN of a group of schedules in the bus's account and region.
    func groupARN(_ group: String) -> String {
        ScheduleAddress(region: region, account: account, group: group, name: "").groupARN
    }
}

/// What schedules have in common that share a target revision: the group, and the target apart from its `Input`.
package struct ScheduledTarget: Hashable {
    package var bus: BusAddress
    package var rule: String
    /// `Target` as JSON text, without `Input`.
    private var text: [UInt8]

    package init(bus: BusAddress, rule: String, definition: JSONObject) {
        self.bus = bus
        self.rule = rule
        text = JSONValue.object(definition).bytes
    }
}

/// What the catalog contains for schedules.
package struct CatalogSchedules {
    private var keys: [ScheduledTarget: UInt64] = [:]
    /// The rules whose schedule has changed, and whether they are new.
    private var changedRules: [ScheduleAddress: Bool] = [:]

    /// The keys of the revisions that belong to schedules, in order.
    package var revisions: [UInt64] { keys.values.sorted() }

    /// The key of a target's revision, if there is one.
    package subscript(target: ScheduledTarget) -> UInt64? { keys[target] }

    mutating func add(_ revision: TargetRevision) {
        guard revision.scheduleGroup != nil else { return }
        keys[ScheduledTarget(revision)] = revision.target.key
    }

    mutating func remove(_ revision: TargetRevision) {
        guard revision.scheduleGroup != nil else { return }
        let target = ScheduledTarget(revision)
        // A later revision may have taken its place.
        if keys[target] == revision.target.key { keys[target] = nil }
    }

    /// Notes a rule if its schedule has changed. Only rules of default buses have schedules.
    mutating func note(_ rule: Rule?, insteadOf former: Rule?, on bus: BusAddress) {
        guard rule?.schedule != nil || former?.schedule != nil, bus.name == BusAddress.defaultName,
            rule?.schedule != former?.schedule || rule?.state != former?.state, let name = rule?.name ?? former?.name
        else { return }
        let group = ScheduleAddress.rules
        let address = ScheduleAddress(region: bus.region, account: bus.account, group: group, name: name)
        changedRules[address] = former == nil || changedRules[address] == true
    }

    var hasChangedRules: Bool { !changedRules.isEmpty }

    /// The rules that were noted since the last call, sorted by ARN, and whether they are new.
    mutating func takeChangedRules() -> [(address: ScheduleAddress, isNew: Bool)] {
        defer { changedRules = [:] }
        return changedRules.map { (arn: $0.key.arn, rule: (address: $0.key, isNew: $0.value)) }
            .sorted { $0.arn.utf8.lexicographicallyPrecedes($1.arn.utf8) }.map(\.rule)
    }
}

extension ScheduledTarget {
    /// The fields that target kinds read, with those inside them. All have validated lengths.
    private static let fields: [(name: String, inner: [String])] = [
        ("Arn", []), ("RoleArn", []), ("DeadLetterConfig", ["Arn"]),
        ("RetryPolicy", ["MaximumRetryAttempts", "MaximumEventAgeInSeconds"]),
        ("EventBridgeParameters", ["DetailType", "Source"]), ("SqsParameters", ["MessageGroupId"]),
        ("KinesisParameters", ["PartitionKey"]), ("EventBridgePutEventsV2Parameters", ["DetailType", "Source"]),
        ("EventBridgePutRawEventsParameters", ["Metadata"]),
    ]

    /// What deliveries need of a schedule's `Target`. Revisions stay in memory, and unknown fields can be large.
    package static func deliveryFields(of target: JSONObject) -> JSONObject {
        var result = JSONObject()
        for (name, inner) in fields {
            guard let object = target[name]?.object else {
                result[name] = target[name]
                continue
            }
            var kept = JSONObject()
            for key in inner { kept[key] = object[key]?.integer.map { .integer($0) } ?? object[key] }
            result[name] = .object(kept)
        }
        return result
    }

    fileprivate init(_ revision: TargetRevision) {
        self.init(bus: revision.bus, rule: revision.rule, definition: revision.target.definition)
    }
}
