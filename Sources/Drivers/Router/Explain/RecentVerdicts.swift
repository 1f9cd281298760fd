import Cluster
import Delivery
import EventModel
import PeerProtocol
import SansIO
import StorePorts

/// The latest failure for each bus of a remote cell.
struct RecentVerdicts {
    private struct Entry {
        var text: String
        var at: Timestamp
        var count: UInt64
    }

    private var entries: [String: Entry] = [:]
    /// The most buses that are remembered. Beyond them, the bus with the oldest failure is forgotten.
    private static let maximum = 1_000

    /// Notes the result of a forward, unless the remote cell took the event.
    mutating func note(_ result: Result<PeerVerdict, ForwardFailure>, of bus: String, at now: Timestamp) {
        switch result {
        case .success(let verdict) where verdict.isTaken: break
        case .success(let verdict):
            let reason = verdict.reason.isEmpty ? "" : ": \(verdict.reason)"
            note("the cell answered \(verdict.kind)\(reason)", of: bus, at: now)
        case .failure(let failure): note("no answer: \(failure.message)", of: bus, at: now)
        }
    }

    mutating func note(_ text: String, of bus: String, at now: Timestamp) {
        if entries[bus] == nil, entries.count >= Self.maximum,
            let quietest = entries.min(by: { ($0.value.at, $0.key) < ($1.value.at, $1.key) })
        {
            entries[quietest.key] = nil
        }
        entries[bus] = Entry(text: text, at: now, count: (entries[bus]?.count ?? 0) + 1)
    }

    /// The latest failure for a bus, in words; nil when there was none.
    func line(of bus: String, now: Timestamp) -> String? {
        guard let entry = entries[bus] else { return nil }
        let age = max(0, (now - entry.at).milliseconds / 1_000)
        let times = entry.count == 1 ? "once" : "\(entry.count) times"
        return "last trouble on the way there, \(age) s ago (\(times) since the start): \(entry.text)"
    }
}

extension EventRouter {
    /// What this cell knows about a bus of a remote cell: its host, the route to the host, the waiting events, the latest
    /// failure.
    ///
    /// - Parameters:
    ///   - bus: a bus of an account that this cell does not host.
    ///   - target: the key of the target revision that leads to the bus; nil for PutEvents.
    /// - Returns: lines for a person.
    func linesOnBus(_ bus: BusAddress, target: UInt64?) -> [String] {
        var lines = describeCell?(bus.account) ?? []
        if let target {
            lines.append(linesOnQueue(targets.delivery.backlog(of: target), target))
            if !targets.hasRoom(target) { lines.append("its queue is full and refuses events") }
        }
        if let line = context.recentVerdicts.line(of: bus.arn, now: context.clock.now) { lines.append(line) }
        return lines
    }

    private func linesOnQueue(_ size: BacklogSize, _ target: UInt64) -> String {
        guard size.count > 0 else { return "nothing of this target waits" }
        let waiting = "\(size.count) events of this target wait, \(size.bytes) bytes"
        guard let limits = targets.backlogLimits(of: target), limits.isBounded else { return waiting }
        let bounds = [
            limits.maximumDeliveries.map { "\($0) events" }, limits.maximumBytes.map { "\($0) bytes" },
        ].compactMap(\.self)
        return "\(waiting); its queue holds at most \(bounds.joined(separator: " and ")) (\(limits.overflow.rawValue))"
    }

    /// The bytes that wait for targets, by the bus of their rules, and how full the fullest limited queue is, in thousandths.
    public var waitingBytes: (byBus: [BusAddress: UInt64], fullest: Int) {
        var sum = WaitingBytes()
        for target in targets.delivery.targets { add(target, to: &sum) }
        return (sum.byBus, sum.fullest)
    }

    /// Counts the same with a part of the targets in each turn.
    public func countWaitingBytes(then: @escaping (_ byBus: [BusAddress: UInt64], _ fullest: Int) -> Void) {
        var sum = WaitingBytes()
        context.clock.inPieces(targets.delivery.targets[...], of: 1_024) { [self] target in
            add(target, to: &sum)
        } then: {
            then(sum.byBus, sum.fullest)
        }
    }

    private struct WaitingBytes {
        var byBus: [BusAddress: UInt64] = [:]
        var fullest = 0
    }

    private func add(_ target: UInt64, to sum: inout WaitingBytes) {
        let size = targets.delivery.backlog(of: target)
        guard size != .zero, !context.duplicates.keys.contains(target) else { return }
        if let bus = catalog.state.revision(target)?.bus { sum.byBus[bus, default: 0] += size.bytes }
        let others = targets.others(beside: target)
        sum.fullest = max(sum.fullest, targets.delivery.fullness(of: target, beside: others) ?? 0)
    }
}
