import EventModel
import Router
import SansIO

/// The detail types of notices, the most urgent first.
package enum NoticeKind: String, CaseIterable, Sendable {
    case failing = "Target Failing"
    case broken = "Contract Broken"
    case discarded = "Events Discarded"
    case kept = "Letters Kept"
    case filling = "Storage Filling"
    case expiring = "Letters Expiring"
    case lagging = "Events Expiring"
    case holding = "Log Held"
    case recovered = "Target Recovered"

    /// The least time between two such notices about one target. Each recovery follows a notice of a failure.
    var interval: Duration {
        switch self {
        case .failing, .broken: .seconds(300)
        case .discarded, .kept, .holding: .seconds(3_600)
        case .filling, .expiring, .lagging: .seconds(86_400)
        case .recovered: .zero
        }
    }
}

/// What a tenant was told about a target. The notices that are owed follow from this and the target's condition, so none is queued,
/// and none is lost by a crash or a full quota.
struct NoticeLog: Equatable, Sendable {
    /// Whether the last word was that the target fails.
    var isFailing: Bool = false
    /// Whether the present hold of a log has been announced.
    var isHolding: Bool = false
    /// The ``TargetCondition/keptAt`` and ``TargetCondition/discardedAt`` of the last such notices.
    private var keptAt: Timestamp?
    private var discardedAt: Timestamp?
    /// The time of the latest broken field that a notice has named.
    private var brokenAt: Timestamp?
    private var sentAt: [NoticeKind: Timestamp] = [:]

    /// How long before their end letters are announced. With a short retention, it is the last quarter of that.
    private static let warning: Duration = .seconds(2 * 86_400)

    init() {}

    /// With `isFilling`, the target's letters or backlog are in a storage that will refuse events one day. With `isLagging`,
    /// the retention of a bus will soon delete events that its subscriber has not read.
    func owed(for condition: TargetCondition, isFilling: Bool, isLagging: Bool, now: Timestamp) -> [NoticeKind] {
        NoticeKind.allCases.filter { kind in
            switch kind {
            case .failing:
                guard !isFailing, let outage = condition.outage else { return false }
                return outage.isLasting && outage.concernsEvents && !outage.isOver && !outage.isPaused
            case .broken: return condition.brokenFields.contains { $0.since > brokenAt ?? .zero }
            case .holding: return !isHolding && condition.heldFrom != nil
            case .recovered: return isFailing && condition.outage == nil && condition.hasRecovered
            case .discarded: return condition.discarded > 0 && condition.discardedAt != discardedAt
            case .kept:
                guard let latest = condition.keptAt, latest != keptAt else { return false }
                return !condition.letters.isEmpty || condition.uncountedQueue != nil
            case .filling: return isFilling && allows(kind, now: now)
            case .lagging: return isLagging && allows(kind, now: now)
            case .expiring: return allows(kind, now: now) && Self.areExpiring(condition, now: now)
            }
        }
    }

    private static func areExpiring(_ condition: TargetCondition, now: Timestamp) -> Bool {
        condition.letters.contains { tally in
            // Later letters are all notices.
            guard let expires = tally.expires, let latest = condition.keptAt, tally.oldest <= latest else {
                return false
            }
            return expires - now <= min(warning, (expires - tally.oldest) / 4)
        }
    }

    /// Whether the rate limit lets a notice pass.
    func allows(_ kind: NoticeKind, now: Timestamp) -> Bool {
        sentAt[kind]?.isOlder(than: kind.interval, at: now) ?? true
    }

    /// Whether the log no longer limits anything that a target without letters could cause.
    func isSpent(now: Timestamp) -> Bool {
        !isFailing && NoticeKind.allCases.allSatisfy { $0 == .filling || $0 == .expiring || allows($0, now: now) }
    }

    mutating func note(_ kind: NoticeKind, about condition: TargetCondition, now: Timestamp) {
        sentAt[kind] = now
        switch kind {
        case .failing: isFailing = true
        case .recovered: isFailing = false
        case .holding: isHolding = true
        case .discarded: discardedAt = condition.discardedAt
        case .broken: brokenAt = condition.brokenFields.map(\.since).max()
        case .kept: keptAt = condition.keptAt
        case .filling, .expiring, .lagging: break
        }
    }
}

extension NoticeLog {
    init(_ object: JSONObject) {
        isFailing = object["isFailing"]?.bool == true
        isHolding = object["isHolding"]?.bool == true
        keptAt = object["keptAt"]?.time
        discardedAt = object["discardedAt"]?.time
        brokenAt = object["brokenAt"]?.time
        for kind in NoticeKind.allCases { sentAt[kind] = object[kind.rawValue]?.time }
    }

    var object: JSONObject {
        var object: JSONObject = [:]
        if isFailing { object["isFailing"] = .bool(true) }
        if isHolding { object["isHolding"] = .bool(true) }
        object["keptAt"] = keptAt.map(JSONValue.time)
        object["discardedAt"] = discardedAt.map(JSONValue.time)
        object["brokenAt"] = brokenAt.map(JSONValue.time)
        for kind in NoticeKind.allCases { object[kind.rawValue] = sentAt[kind].map(JSONValue.time) }
        return object
    }
}
