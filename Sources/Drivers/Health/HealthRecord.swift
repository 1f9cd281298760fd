import EventModel
import SansIO
import ServiceKit

/// The stored health of one target. A target that is fine has none.
///
/// It needs no new store format: an earlier release skips the row, and a review corrects one that is out of date.
struct HealthRecord: ResourceRecord, Equatable {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("target-health")
    static let restoration: Restoration = .goesBack
    static let pluralName: String = "health records"
    /// A full account must not hide its failures.
    static let replacesResource: Bool = true

    let targetKind: TargetName.Kind
    let rule: String
    let id: String
    var condition: TargetCondition
    var notices: NoticeLog = NoticeLog()
    /// The subscriber that may have a report of this target, and must hear when it is fine.
    var subscriber: AccountID?
    /// For a subscription, when the owner's cell made the report.
    var reportedAt: Timestamp?

    init(_ name: TargetName, target: String) {
        targetKind = name.kind
        rule = name.rule
        id = name.id
        condition = TargetCondition(target: target)
    }

    init?(_ object: JSONObject) {
        guard let kind = object["kind"]?.string.flatMap({ TargetName.Kind(rawValue: $0) }),
            let rule = object["rule"]?.string, let id = object["id"]?.string,
            let condition = object["condition"]?.object.flatMap({ TargetCondition($0) })
        else { return nil }
        targetKind = kind
        self.rule = rule
        self.id = id
        self.condition = condition
        notices = NoticeLog(object["notices"]?.object ?? [:])
        subscriber = object["subscriber"]?.string.flatMap { AccountID($0) }
        reportedAt = object["reportedAt"]?.time
    }

    var object: JSONObject {
        var object: JSONObject = [
            "kind": .string(targetKind.rawValue), "rule": .string(rule), "id": .string(id),
            "condition": .object(condition.object), "notices": .object(notices.object),
        ]
        object["subscriber"] = subscriber.map { .string($0.description) }
        object["reportedAt"] = reportedAt.map(JSONValue.time)
        return object
    }

    /// See ``TargetCondition/state``.
    var state: HealthRecord {
        var state: HealthRecord = self
        state.condition = condition.state
        state.reportedAt = nil
        return state
    }
}

extension StoredTable {
    package static let ofHealth: [StoredTable] = [StoredTable(HealthRecord.self)]
}
