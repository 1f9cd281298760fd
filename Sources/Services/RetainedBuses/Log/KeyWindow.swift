import Accounting
import DequeModule
import EventModel
import Router
import SansIO
import StorePorts

/// The keys of one kind that a log has taken in the last five minutes.
///
/// Nothing is written for it. Each record names the latest earlier one with such a key, so they are found again from the head.
final class KeyWindow {
    struct First {
        let sequence: UInt64
        let id: EventBits
        /// By the steady clock.
        let time: Timestamp
    }

    static let duration: Duration = .seconds(300)
    private static let shardCount: UInt64 = 32
    /// How many sequences a recovery reads before it looks where the next earlier key is.
    private static let span: UInt64 = 1_024

    /// Whether the window has the keys from before the start of the node.
    private(set) var isComplete: Bool = false
    private let kind: DuplicateKey.Kind
    private let log: BusLog
    private var host: LogHost { log.host }
    /// There are several, because a large dictionary holds the shard while it grows.
    private var shards: [[DuplicateKey: First]] = []
    /// Oldest first.
    private var order: Deque<DuplicateKey> = []

    init(_ kind: DuplicateKey.Kind, of log: BusLog) { (self.kind, self.log) = (kind, log) }

    var isEmpty: Bool { order.isEmpty }

    private func shard(_ key: DuplicateKey) -> Int { Int(key.low % Self.shardCount) }

    /// Call ``prune(at:)`` first.
    subscript(key: DuplicateKey) -> First? { order.isEmpty ? nil : shards[shard(key)][key] }

    /// How many more keys the owner may have remembered. Those of repetitions displace the oldest instead.
    var room: Int {
        let used: Int = host.statedKeys.byOwner[log.bus.account] ?? 0
        let free: Int = max(0, host.statedKeyLimit - host.statedKeys.total)
        return min(free, host.context.ledger[log.bus.account].share(used: used, free: free) - used)
    }

    func add(_ key: DuplicateKey, _ first: First) {
        guard insert(key, first) else { return }
        order.append(key)
        // A small window stays, so that a busy bus does not displace what a quiet one needs.
        if kind == .repetition, host.repetitionKeys > host.repetitionKeyLimit,
            order.count > host.repetitionKeyLimit / 64
        {
            removeOldest()
        }
    }

    private func insert(_ key: DuplicateKey, _ first: First) -> Bool {
        if shards.isEmpty { shards = Array(repeating: [:], count: Int(Self.shardCount)) }
        guard shards[shard(key)][key] == nil else { return false }
        shards[shard(key)][key] = first
        count(1)
        return true
    }

    /// Forgets the keys that are too old at a time.
    func prune(at now: Timestamp) {
        let horizon: Timestamp = now + (.zero - Self.duration)
        while let key = order.first, let first = self[key], first.time <= horizon { removeOldest() }
    }

    /// Frees the memory of a window that has become empty.
    func compact() { if order.isEmpty { (shards, order) = ([], []) } }

    func removeAll() {
        count(-order.count)
        (shards, order) = ([], [])
    }

    private func removeOldest() {
        let key: DuplicateKey = order.removeFirst()
        shards[shard(key)][key] = nil
        count(-1)
    }

    private func count(_ change: Int) {
        guard kind == .stated else { return host.repetitionKeys += change }
        host.statedKeys.total += change
        host.statedKeys.byOwner[log.bus.account, default: 0] += change
    }

    /// Reads the keys from the log, the newest first. No record with a key of this kind may be added meanwhile.
    func recover(completion: @escaping StoreCompletion<Void>) {
        removeAll()
        recover(from: log.trailer[last: kind]) { [self] result in
            if case .success = result { isComplete = true }
            completion(result)
        }
    }

    private func recover(from last: UInt64, completion: @escaping StoreCompletion<Void>) {
        let isFull: Bool = kind == .repetition && order.count >= host.repetitionKeyLimit
        guard last >= log.first, last < log.next, !isFull else { return completion(.success(())) }
        let start: UInt64 = max(log.first, last - last % Self.span)
        read(start..<last + 1, []) { [self] result in
            guard case .success(let records) = result else { return completion(result.map { _ in }) }
            let horizon: Timestamp = host.context.clock.now + (.zero - Self.duration)
            for (sequence, trailer) in records.reversed() {
                guard trailer.steadyTime > horizon else { return completion(.success(())) }
                guard let key = trailer.key, key.kind == kind else { continue }
                if insert(key, First(sequence: sequence, id: trailer.id, time: trailer.steadyTime)) {
                    order.prepend(key)
                }
            }
            recover(from: min(start - 1, records.first?.trailer[last: kind] ?? .max), completion: completion)
        }
    }

    private func read(
        _ range: Range<UInt64>,
        _ found: [(sequence: UInt64, trailer: LogTrailer)],
        completion: @escaping StoreCompletion<[(sequence: UInt64, trailer: LogTrailer)]>
    ) {
        guard !range.isEmpty else { return completion(.success(found)) }
        log.archive.read(range, bytes: 1 << 20, for: .account(log.bus.account)) { [self] result in
            guard case .success(let records) = result, let last = records.last else {
                return completion(result.map { _ in found })
            }
            read(
                last.sequence + 1..<range.upperBound,
                found + records.map { ($0.sequence, $0.trailer) },
                completion: completion
            )
        }
    }
}
