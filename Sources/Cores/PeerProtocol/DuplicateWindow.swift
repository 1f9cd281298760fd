import SansIO

/// The deliveries that the buses of a node accepted recently, so that it recognises repetitions.
///
/// Ids are stored in two generations, and a lookup searches both. When the younger generation is one span old, it
/// becomes the older one, and the previous older one is forgotten. An id is therefore known for at least one span and
/// at most two, unless the memory limit makes it shorter. Only a new id can start a new generation: as long as none
/// arrives, or only repetitions do, everything stays known. This costs no additional memory, and no event is lost by
/// it, because a store never uses an id twice.
///
/// Nothing is estimated: an event is never mistaken for a repetition of another one. The ids take little memory because
/// a store numbers its events consecutively. The ids of one bus, store and target are stored as sets of these numbers.
/// A block of 4,096 consecutive numbers takes 0.75 KB, however many of them it contains, and 0.25 KB for up to 32 of
/// them. A bus that receives 50,000 events a second from a store that sends it nothing else needs 11 MB for 20 minutes.
/// A bus that receives one in a thousand events of a store needs 64 bytes for each. In the worst case, an id takes 256
/// bytes.
///
/// Each sending cell has its own share on each bus. If the memory is full, the oldest ids are forgotten early: of the
/// authorities that use the most, of their cells that use the most, of the accounts whose buses use the most there, and
/// of their shares that use the most. Therefore:
/// - a cell cannot evict the ids of another one that uses less, if the authority of that one also uses less, whatever
///   buses the first cell sends to;
/// - an account cannot evict the ids of others by creating many buses;
/// - a busy bus does not shorten the window of a quiet one.
public final class DuplicateWindow {
    /// The settings of a window.
    public struct Settings: Sendable, Equatable {
        /// The shortest time for which an id is known, as long as there is room. Default 10 minutes. A sender that lost
        /// an answer asks again within seconds. One that lost its link may come later, and an event can then arrive
        /// twice if others sent events in the meantime.
        public var span = Duration.seconds(600)
        /// The memory limit for all ids. Default 128 MB.
        public var bytes = 128 << 20
        /// The maximum number of rows on disk that preserve ids through a restart; each contains up to 64 KB. Default
        /// 4,096. Beyond it, the sender with the most rows loses its oldest one.
        public var rows = 4_096

        /// The defaults.
        public init() {}
    }

    /// The sender of ids: a cell, which its certificate proves, and one of its stores.
    public struct Sender: Hashable, Sendable {
        /// The cell, as `authority/cell`.
        public var cell: String
        /// The origin of the store. The sender chooses it, so it must not be used to separate senders from each other.
        public var origin: UInt64

        /// The authority that is responsible for the cell: it can create any number of cells.
        var authority: Substring { cell.prefix { $0 != "/" } }

        /// Creates a sender.
        public init(cell: String, origin: UInt64) {
            self.cell = cell
            self.origin = origin
        }
    }

    private let settings: Settings
    private var cells: [String: WindowCell] = [:]
    private var authorities: [Substring: WindowAuthority] = [:]
    /// The share of the last request; most entries of a batch go to one bus.
    private var last: WindowShare?
    /// The number of authorities, cells and shares that were created.
    private var made: UInt64 = 0
    private var began: Timestamp
    /// The memory that the ids take, by an estimate that is rounded up.
    public private(set) var bytes = 0
    /// The number of known ids.
    public private(set) var count = 0
    /// How often ids were forgotten early because there were too many.
    public private(set) var earlyRotations: UInt64 = 0
    /// The number of authorities, cells, accounts and shares that were examined to make room.
    private(set) var evictionLooks = 0

    /// Creates an empty window.
    public init(_ settings: Settings = Settings(), now: Timestamp) {
        self.settings = settings
        began = now
    }

    /// Whether a bus accepted a delivery recently.
    public func contains(_ id: DeliveryID, from sender: Sender, on bus: String) -> Bool {
        share(sender, bus)?.contains(id, sender.origin) ?? false
    }

    /// Whether the younger generation is one span old; call ``rotate(now:)`` then.
    public func needsRotation(now: Timestamp) -> Bool {
        now - began >= settings.span
    }

    /// Starts a new generation and forgets the older one.
    public func rotate(now: Timestamp) {
        began = now
        for cell in cells.values { count -= cell.rotate() }
        removeEmpty()
    }

    /// Records a delivery that a bus accepted.
    public func insert(_ id: DeliveryID, from sender: Sender, on bus: String, now: Timestamp) {
        // If the clock was set back, ids must not be kept for ever.
        if now < began { began = now }
        let share = share(sender, bus) ?? addShare(sender, bus)
        let before = share.bytes
        guard share.insert(id, sender.origin) else { return }
        count += 1
        let growth = share.bytes - before
        guard growth != 0 else { return }
        share.cell.changed(by: growth)
        bytes += growth
        if bytes > settings.bytes { makeRoom() }
    }

    /// The cells whose ids the buses of an account have, with each bus.
    public func sources(of account: String) -> [(cell: String, bus: String)] {
        cells.keys.sorted().flatMap { cell in
            let shares = cells[cell]?.shares.values.filter { $0.account == account } ?? []
            return shares.map(\.bus).sorted().map { (cell, $0) }
        }
    }

    /// The ids of one cell on one bus.
    public func record(from cell: String, on bus: String) -> WindowRecord {
        var record = WindowRecord()
        cells[cell]?.shares[bus]?.visit { id, origin in
            record.add(id, from: Sender(cell: cell, origin: origin), on: bus)
        }
        return record
    }

    private func share(_ sender: Sender, _ bus: String) -> WindowShare? {
        let cell: WindowCell
        if let last, last.cell.name == sender.cell {
            if last.bus == bus { return last }
            cell = last.cell
        } else {
            guard let known = cells[sender.cell] else { return nil }
            cell = known
        }
        guard let share = cell.shares[bus] else { return nil }
        last = share
        return share
    }

    private func addShare(_ sender: Sender, _ bus: String) -> WindowShare {
        let cell = cells[sender.cell] ?? addCell(sender)
        let share = WindowShare(bus: bus, number: nextNumber(), cell: cell)
        cell.add(share)
        last = share
        return share
    }

    private func addCell(_ sender: Sender) -> WindowCell {
        let authority = authorities[sender.authority] ?? WindowAuthority(number: nextNumber())
        authorities[sender.authority] = authority
        let cell = WindowCell(name: sender.cell, number: nextNumber(), authority: authority)
        cells[sender.cell] = cell
        return cell
    }

    private func nextNumber() -> UInt64 {
        made += 1
        return made
    }

    /// Forgets the oldest ids of the largest shares of the largest accounts of the largest cells of the largest
    /// authorities, until a sixteenth of the memory is free.
    private func makeRoom() {
        earlyRotations += 1
        var eviction = WindowEviction()
        eviction.free(bytes - (settings.bytes - settings.bytes / 16), of: Array(authorities.values))
        count -= eviction.forgotten
        evictionLooks += eviction.looks
        for cell in eviction.emptied { cells[cell.name] = nil }
        removeEmptyAuthorities()
    }

    private func removeEmpty() {
        if cells.values.contains(where: \.shares.isEmpty) { cells = cells.filter { !$0.value.shares.isEmpty } }
        for authority in authorities.values { authority.removeEmptyCells() }
        removeEmptyAuthorities()
    }

    /// Removes authorities without ids.
    private func removeEmptyAuthorities() {
        last = nil
        authorities = authorities.filter { !$0.value.cells.isEmpty }
        bytes = authorities.values.reduce(0) { $0 + $1.bytes }
    }
}
