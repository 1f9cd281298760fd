import HeapModule

/// The timers of the instance, by time and then in the order of scheduling. Timers are never removed: one that is not
/// needed any more fires, and its payload shows that it is stale.
struct TimerHeap: Sendable {
    enum Kind: Equatable, Sendable {
        /// Start the next probe.
        case probe
        /// Send a round of gossip.
        case gossip
        /// Repeat a probe's ping.
        case repeatPing(slot: Int, probe: UInt64)
        /// Ask other nodes about the target of a probe.
        case askOthers(slot: Int, probe: UInt64)
        /// End a probe.
        case concludeProbe(slot: Int, probe: UInt64)
        /// Tell the node that requested a probe that the target did not answer here.
        case nack(nonce: UInt64)
        /// Check a suspicion whose time may be over.
        case suspicion(slot: Int, serial: UInt64)
        /// Ping a suspect again.
        case lastPing(slot: Int, serial: UInt64)
        /// Ping a dead member.
        case reconnect
        /// Sync with a member.
        case sync
        /// Try to join through a seed.
        case join
        /// Request certificates again.
        case certificates
        /// Sign datagrams with the renewed certificate from now on.
        case certificateOverlap
        /// Request lists of accounts.
        case accountLists
        /// Refute a suspicion of an incarnation.
        case refutation(UInt64)
        /// Consider the refused claim to an edge's name again.
        case contender(NodeKey)
        /// Repeat which uplinks end at this node.
        case repeatAttachments
        /// Complete the departure of this node.
        case leave
    }

    private struct Entry: Comparable, Sendable {
        var at: Int64
        var order: UInt64
        var kind: Kind

        static func < (left: Entry, right: Entry) -> Bool {
            left.at != right.at ? left.at < right.at : left.order < right.order
        }
    }

    private var entries = Heap<Entry>()
    private var nextOrder: UInt64 = 0

    var count: Int { entries.count }

    var earliest: Int64? { entries.min?.at }

    mutating func schedule(_ kind: Kind, at: Int64) {
        nextOrder += 1
        entries.insert(Entry(at: at, order: nextOrder, kind: kind))
    }

    /// Removes and returns the earliest timer if it is due.
    mutating func popDue(_ now: Int64) -> Kind? {
        guard let first = entries.min, first.at <= now else { return nil }
        return entries.popMin()?.kind
    }
}
