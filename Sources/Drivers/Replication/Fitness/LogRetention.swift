import Consensus
import SansIO

/// What one member knows of the log of another, or of its own.
struct MemberPosition: Equatable {
    var member: UInt64
    /// The last committed entry that it has on disk.
    var index: UInt64
    /// The end of its log. After a power failure, it knows of far fewer commits than it has entries.
    var lastIndex: UInt64
    /// Since the sender last heard from it.
    var absentSeconds: UInt32
}

/// Keeps the log for members that are absent or behind, so that they need no checkpoint. Belongs to the event loop of the cell.
///
/// Every member does so, because any may be the next leader. They tell each other all positions that they know, so a member that
/// restarts learns where an absent one has stopped.
final class LogRetention {
    /// A member for which the log is kept.
    struct Hold: Equatable {
        var name: String
        /// The first entry that stays.
        var index: UInt64
        /// For how much longer at most; nil while the member responds.
        var remaining: Duration?
    }

    private struct Record {
        var index: UInt64?
        var lastIndex: UInt64 = 0
        /// By the uptime, in milliseconds.
        var heardAt: Int64
        /// Whether the member itself has told its position. What others tell may be outdated.
        var isFirstHand: Bool = false
    }

    /// A member reports once a second.
    private static let longestSilence: Duration = .seconds(5)
    /// In milliseconds. Measuring the store reads its directories.
    private static let sizeInterval: Int64 = 10_000

    /// As of the latest ``update(_:_:)``.
    private(set) var holds: [Hold] = []
    private let setup: MemberSetup
    private let clock: any ClockPort
    private let disk: any MemberDiskPort
    private let startedAt: Int64
    private var records: [UInt64: Record] = [:]
    private var storeBytes: Int = 0
    private var measuredAt: Int64?

    init(_ setup: MemberSetup, clock: any ClockPort, disk: any MemberDiskPort) {
        self.setup = setup
        self.clock = clock
        self.disk = disk
        startedAt = clock.uptime.milliseconds
    }

    private var now: Int64 { clock.uptime.milliseconds }

    /// What this member tells the others.
    func positions(_ replica: Replica) -> [MemberPosition] {
        replica.members.compactMap { member in
            if member.id == setup.own.id {
                return MemberPosition(
                    member: member.id,
                    index: replica.durableIndex,
                    lastIndex: replica.storedIndex,
                    absentSeconds: 0
                )
            }
            guard let record = records[member.id], let index = record.index else { return nil }
            let seconds: UInt32 = UInt32(clamping: (now - record.heardAt) / 1000)
            return MemberPosition(member: member.id, index: index, lastIndex: record.lastIndex, absentSeconds: seconds)
        }
    }

    /// Takes the report of another member.
    func note(_ report: MemberReport, from sender: UInt64) {
        records[sender, default: Record(heardAt: now)].heardAt = now
        for position in report.positions where position.member != setup.own.id {
            note(position)
            if position.member == sender { records[sender]?.isFirstHand = true }
        }
    }

    /// A position never goes back, because a member that restarts knows only an earlier commit at first. Only a new position brings
    /// a new time: an echo between the members would otherwise prolong an absence.
    private func note(_ position: MemberPosition) {
        let heardAt: Int64 = now - Int64(position.absentSeconds) * 1000
        var record: Record = records[position.member] ?? Record(heardAt: heardAt)
        guard position.lastIndex > record.lastIndex || record.index.map({ position.index > $0 }) ?? true else { return }
        record.index = max(record.index ?? 0, position.index)
        record.lastIndex = max(record.lastIndex, position.lastIndex)
        record.heardAt = max(record.heardAt, heardAt)
        records[position.member] = record
    }

    /// Determines ``holds``. Called about once a second.
    func update(_ replica: Replica, _ log: CellLog) {
        let others: [CellMember] = replica.members.filter { $0.id != setup.own.id }
        records = records.filter { record in others.contains { $0.id == record.key } }
        holds = others.compactMap { member in
            let silence: Duration? = replica.silence(of: member.id)
            if let silence, let index = replica.lastIndex(of: member.id), index > 0 {
                let seconds: UInt32 = UInt32(clamping: silence.components.seconds)
                let committed: UInt64 = min(index, replica.commitIndex)
                note(MemberPosition(member: member.id, index: committed, lastIndex: index, absentSeconds: seconds))
            }
            return hold(for: member, in: log)
        }
    }

    private func hold(for member: CellMember, in log: CellLog) -> Hold? {
        let record: Record = records[member.id] ?? Record(heardAt: startedAt)
        let absence: Duration = .milliseconds(now - record.heardAt)
        let isPresent: Bool = records[member.id] != nil && absence <= Self.longestSilence
        guard absence < setup.longestAbsence || isPresent else { return nil }
        let remaining: Duration? = isPresent ? nil : setup.longestAbsence - absence
        guard let index = record.index else {
            let bytes: Int = limit(for: log.byteCount(after: 0))
            return Hold(
                name: member.name,
                index: log.firstIndex(keeping: bytes, upTo: log.lastIndex),
                remaining: remaining
            )
        }
        let missing: Int = log.byteCount(after: index)
        // A member that is behind the log gains nothing from it, unless it is about to get a checkpoint.
        let isLost: Bool = !isPresent && record.isFirstHand && record.lastIndex < min(log.firstIndex, log.base.index)
        guard !isLost, missing <= limit(for: missing) else { return nil }
        return Hold(name: member.name, index: index, remaining: remaining)
    }

    /// Beyond the size of the store, a checkpoint is the shorter way. The store is measured only if `bytes` may exceed that.
    private func limit(for bytes: Int) -> Int {
        if bytes > setup.members.logBytes, measuredAt.map({ now - $0 >= Self.sizeInterval }) ?? true {
            storeBytes = Int(clamping: disk.storeBytes)
            measuredAt = now
        }
        return max(setup.members.logBytes, storeBytes)
    }
}
