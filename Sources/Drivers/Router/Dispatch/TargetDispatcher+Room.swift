import Delivery
import StorePorts

/// Room in queues that refuse events when they are full.
extension TargetDispatcher {
    /// The ARN of a target whose queue is full and refuses events; nil when every queue has room.
    func fullTarget(among targets: [UInt64]) -> String? {
        guard refusesNew, let full = targets.first(where: { !hasRoom($0) }) else { return nil }
        context.statistics.queueFull += 1
        return context.catalog.state.revision(full)?.target.arn ?? "revision \(full)"
    }

    /// Whether a target's queue takes further events. Events that are being written count, and so do the deliveries of earlier
    /// revisions of the target: a change of the target makes no room.
    package func hasRoom(_ target: UInt64) -> Bool {
        delivery.hasRoom(target, beside: others(beside: target))
    }

    /// What counts against the limits of a target's queue without being in it.
    package func others(beside target: UInt64) -> BacklogSize {
        var others = context.appending[target]
        guard refusesNew, retired.hasPlaces, let revision = context.catalog.state.revision(target) else {
            return others
        }
        // A revision whose oldest deliveries make room is at its own limit, and would leave its replacement no room for good.
        for earlier in retired.earlier(than: revision) where !mayEvict(earlier) {
            others += delivery.backlog(of: earlier)
        }
        return others
    }

    /// The number of deliveries that wait for a subscriber's target, including those of its earlier revisions.
    package func waiting(forSubscriber target: UInt64) -> Int {
        let earlier: [UInt64] = context.catalog.state.revision(target).map(retired.earlier) ?? []
        return (earlier + [target]).reduce(0) { $0 + Int(delivery.backlog(of: $1).count) }
    }
}

/// Target revisions that no rule has any more.
extension TargetDispatcher {
    /// Notes the revisions that were retired since the last call, and forgets those that no delivery needs. Beside them, it
    /// looks at a few earlier ones, so that the cost does not grow with their number.
    package func retireUnused() {
        let state = context.catalog.state
        for key in context.catalog.takeNewlyRetired() {
            retired.add(key, refusesNew || subscriber(of: key) != nil ? state.revision(key) : nil)
            alertSuccessors(of: key)
        }
        for key in retired.next() { forgetIfRetired(key) }
    }

    /// Forgets a retired revision once no delivery waits for it and none can be on its way to the disk.
    func forgetIfRetired(_ target: UInt64) {
        guard retired.contains(target), !isMoving(target), delivery.isDrained(target), context.appending.bytes == 0,
            !isHolding(target)
        else { return }
        let state = context.catalog.state
        retired.remove(target, state.revision(target))
        // The revisions of an account that moves here come before the rules that have them.
        guard state.index.retired.contains(target) else { return }
        forget(target)
        context.catalog.forget(revisions: [target])
    }
}

/// Target revisions that no rule has any more, until no delivery waits for them.
package struct RetiredRevisions {
    /// The target of a rule, whatever its revision.
    private struct Place: Hashable {
        var bus: BusAddress
        var rule: String
        var id: String
        var arn: String

        init(_ revision: TargetRevision) {
            (bus, rule) = (revision.bus, revision.rule)
            (id, arn) = (revision.target.id, revision.target.arn)
        }
    }

    /// The number of earlier revisions that one change of a rule looks at.
    static let lookedAt = 16

    private var keys: Set<UInt64> = []
    /// Revisions that are not looked at yet.
    private var new: [UInt64] = []
    /// All revisions in the order in which they are looked at, from `position` on. Some may be gone.
    private(set) var line: [UInt64] = []
    private var position = 0
    /// The revisions whose deliveries count for their replacement, by their target.
    private var byPlace: [Place: [UInt64]] = [:]

    var count: Int { keys.count }
    var hasPlaces: Bool { !byPlace.isEmpty }

    package func contains(_ key: UInt64) -> Bool { keys.contains(key) }

    /// The earlier revisions of a target, with the same ARN.
    func earlier(than revision: TargetRevision) -> [UInt64] {
        keys.contains(revision.target.key) ? [] : byPlace[Place(revision)] ?? []
    }

    /// Adds a revision. It is given if its deliveries count for its replacement.
    mutating func add(_ key: UInt64, _ revision: TargetRevision?) {
        guard keys.insert(key).inserted else { return }
        new.append(key)
        if let revision { byPlace[Place(revision), default: []].append(key) }
    }

    mutating func remove(_ key: UInt64, _ revision: TargetRevision?) {
        guard keys.remove(key) != nil, !byPlace.isEmpty, let revision else { return }
        let place = Place(revision)
        byPlace[place]?.removeAll { $0 == key }
        if byPlace[place]?.isEmpty == true { byPlace[place] = nil }
    }

    /// The revisions to look at now: the new ones, and a few of the others in turn.
    mutating func next() -> [UInt64] {
        var found = new
        // Those that are gone do not count, or the line would grow if a change retires many.
        let most = found.count + Self.lookedAt
        while found.count < most, position < line.count {
            let key = line[position]
            position += 1
            if keys.contains(key) { found.append(key) }
        }
        line += found
        new = []
        if position > line.count / 2 {
            line.removeFirst(position)
            position = 0
        }
        return found
    }
}
