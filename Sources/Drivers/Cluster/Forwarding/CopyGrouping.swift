import PeerProtocol

/// An item's place among the waiting items of its account, after they were grouped.
struct GroupedItem {
    /// Its former place.
    let index: Int
    /// The number of its body is less than the number of the items.
    let sharing: ItemSize.Sharing
}

/// Brings the copies of an event together, so that one request carries many of them (decision 104).
///
/// Targets hand over their deliveries one after the other, so the copies of an event are far apart. A group has a few bodies, and their
/// copies for all targets. Within it, the copies of a target stay adjacent, because a receiver authorizes those together.
enum CopyGrouping {
    /// With as many bodies, a full request has about as many bytes of claims as of bodies.
    private static let bodiesOfGroup: Int = 16

    private struct Group {
        var indices: [Int] = []
        var bodies: Int = 0
        var bytes: Int = 0
    }

    /// The order in which entries leave; nil if no body repeats. The entries of each target keep their order.
    ///
    /// - Parameters:
    ///   - entries: those of one account, in the order of their arrival.
    ///   - requestBytes: the size of a request.
    ///   - mostBodies: the most bodies that a request has.
    /// - Returns: each index of `entries` once.
    static func group(_ entries: [ForwardEntry], requestBytes: Int, mostBodies: Int) -> [GroupedItem]? {
        guard entries.contains(where: { $0.id.target != entries[0].id.target }) else { return nil }
        var index: BodyIndex = BodyIndex()
        let bodies: [Int] = entries.map { index.number(of: $0) }
        guard index.count < entries.count else { return nil }
        var groups: [Group] = []
        var groupOfBody: [Int] = []
        var lastGroups: [UInt64: Int] = [:]
        var earliest: Int = 0
        for place in entries.indices {
            if place > 0, entries[place].id.target != entries[place - 1].id.target {
                lastGroups[entries[place - 1].id.target] = earliest
                earliest = lastGroups[entries[place].id.target] ?? 0
            }
            let body: Int = bodies[place]
            // A copy must not overtake an earlier entry of its target. It then brings its body again.
            if body == groupOfBody.count || groupOfBody[body] < earliest {
                let bytes: Int = entries[place].size
                let isFull: Bool? = groups.last.map {
                    $0.bodies >= min(bodiesOfGroup, mostBodies) || $0.bytes + bytes > requestBytes / 2
                }
                if isFull != false { groups.append(Group()) }
                groups[groups.count - 1].bodies += 1
                groups[groups.count - 1].bytes += bytes
                if body == groupOfBody.count { groupOfBody.append(0) }
                groupOfBody[body] = groups.count - 1
            }
            earliest = groupOfBody[body]
            groups[earliest].indices.append(place)
        }
        let order: [Int] = groups.flatMap { $0.indices }
        return order.indices.map { rank in
            let place: Int = order[rank]
            let bytes: Int = entries[place].sharedSize(after: rank > 0 ? entries[order[rank - 1]] : nil)
            return GroupedItem(index: place, sharing: ItemSize.Sharing(body: bodies[place], bytes: bytes))
        }
    }
}
