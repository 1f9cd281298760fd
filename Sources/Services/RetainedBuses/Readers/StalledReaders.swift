import BusFeeds
import EventModel
import RetainedModel
import Router
import SansIO
import ServiceKit

/// Finds the subscribers that do not move, and for which the default retention keeps events that are due to expire.
///
/// It goes by the positions that they have reported, so it needs nothing else of their cells.
final class StalledReaders {
    static let interval: Duration = .seconds(900)
    /// How long a position stays the same before its subscriber counts as stalled.
    static let patience: Duration = .seconds(3_600)

    private let roster: ReaderRoster
    private let access: ReaderAccess
    private let times: OldestTimes
    /// The owners whose next round is scheduled or under way.
    private var watched: Set<AccountID> = []
    private var context: RouterContext { access.context }

    init(_ roster: ReaderRoster, access: ReaderAccess) {
        self.roster = roster
        self.access = access
        times = OldestTimes(access.context.clock)
    }

    /// Begins the rounds of an owner. They go on while it has subscribers.
    func watch(_ owner: AccountID) {
        guard watched.insert(owner).inserted else { return }
        _ = context.clock.schedule(after: Self.interval, for: .account(owner)) { [weak self] in self?.begin(owner) }
    }

    /// Nil if the subscriber certainly keeps no event beyond the default retention.
    func hold(of reader: Reader) -> LogHold? {
        guard let (log, position) = heldPlace(of: reader) else { return nil }
        let kept: Duration = context.lifetime(
            .seconds(RetainedBusRecord.defaultRetentionDays * 86_400),
            of: log.bus.account
        )
        // A later event is not older.
        if let known = reader.oldest, known.position.next <= position.next, context.clock.wall - known.time < kept {
            return nil
        }
        let oldest: Timestamp? = reader.oldest.flatMap { $0.position == position ? $0.time : nil }
        return LogHold(
            events: log.head.next - position.next,
            oldest: oldest,
            isStalled: oldest != nil && hasStalled(reader, at: position)
        )
    }

    /// The oldest event that a log keeps for a subscriber; nil for none.
    private func heldPlace(of reader: Reader) -> (log: BusLog, position: BusPosition)? {
        guard let log = access.buses.log(of: reader.link.bus), access.buses.record(log.bus)?.retentionDays == nil,
            reader.isHolding(at: context.clock.now, isShortOfSpace: false)
        else { return nil }
        let next: UInt64 = max(log.first, log.need(at: reader.progress.position))
        return next < log.head.next ? (log, BusPosition(epoch: log.head.epoch, next: next)) : nil
    }

    private func hasStalled(_ reader: Reader, at position: BusPosition) -> Bool {
        reader.rest.map { $0.position == position && context.clock.now - $0.since >= Self.patience } ?? false
    }

    private func begin(_ owner: AccountID) {
        context.clock.inPieces(roster.table.keys(of: owner)[...], for: .account(owner)) { [weak self] key in
            if let reader = self?.roster.reader(at: key) { self?.look(at: reader) }
        } then: { [weak self] in
            guard let self else { return }
            watched.remove(owner)
            if context.isServing, context.hosts(owner), !roster.buses(of: owner).isEmpty { watch(owner) }
        }
    }

    private func look(at reader: Reader) {
        guard context.isServing, !context.isPaused(reader.link.bus.account), let (log, position) = heldPlace(of: reader)
        else { return reader.rest = nil }
        if reader.rest?.position != position { reader.rest = (position, context.clock.now) }
        guard hasStalled(reader, at: position) else { return }
        times.find(at: position, for: reader, in: log) { [weak self] _ in
            self?.context.observer?.noteContract(of: reader.link.subscriber, on: reader.link.bus)
        }
    }
}
