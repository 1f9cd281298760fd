import Accounting
import HeapModule
import SansIO
import StorePorts

/// The size of a queue, or of several.
public struct QueueFigures: Sendable, Equatable {
    /// The queue; nil for the sum of the queues that are not named.
    public var queue: QueueKey?
    /// Messages.
    public var messages: UInt64
    /// Bytes of their contents.
    public var bytes: UInt64
    /// When the oldest message was sent, as of the last sweep; nil when there is none or it is not known yet.
    public var oldest: Timestamp?

    /// Creates figures.
    public init(queue: QueueKey?, messages: UInt64, bytes: UInt64, oldest: Timestamp?) {
        self.queue = queue
        self.messages = messages
        self.bytes = bytes
        self.oldest = oldest
    }
}

extension QueueDriver {
    /// The sizes of the largest queues by name, and the sum of the others. The queues are chosen with each sweep.
    public var figures: [QueueFigures] {
        var rest = total
        var figures: [QueueFigures] = []
        for number in largest.named.sorted() {
            guard let state = queuesByNumber[number] else { continue }
            let size = state.size
            rest -= BacklogSize(count: size.count, bytes: size.bytes)
            figures.append(
                QueueFigures(queue: state.queue.key, messages: size.count, bytes: size.bytes, oldest: size.oldest)
            )
        }
        guard figures.count < queues.count else { return figures }
        let oldest = rest.count > 0 ? largest.oldestOfOthers : nil
        return figures + [QueueFigures(queue: nil, messages: rest.count, bytes: rest.bytes, oldest: oldest)]
    }

    /// Takes the size of a queue from the store.
    func note(_ size: QueueSize, of number: UInt64) {
        if let state = queuesByNumber[number] { note(size, of: state) } else { unclaimedSizes?[number] = size }
    }

    func note(_ size: QueueSize, of state: QueueState) {
        defer { state.size = size }
        let growth: Int = Int(size.bytes) - Int(state.size.bytes)
        guard !state.isKept else { return count(letters: Int(size.bytes), in: state) }
        state.usage.store(growth)
        total -= BacklogSize(count: state.size.count, bytes: state.size.bytes)
        total += BacklogSize(count: size.count, bytes: size.bytes)
    }
}

/// The queues that metrics name: the largest ones, as of the last sweep, and new ones while there is room.
struct LargestQueues {
    private struct Candidate: Comparable {
        var bytes: UInt64
        var queue: UInt64
        var oldest: Timestamp?

        static func < (left: Candidate, right: Candidate) -> Bool {
            (left.bytes, left.queue) < (right.bytes, right.queue)
        }
    }

    /// The most queues with a name.
    static let limit = 100

    private(set) var named: Set<UInt64> = []
    /// When the oldest message of the other queues was sent.
    private(set) var oldestOfOthers: Timestamp?
    private var candidates = Heap<Candidate>()
    private var oldestRefused: Timestamp?

    /// Names a new queue if there is room.
    mutating func add(_ queue: UInt64) {
        if named.count < Self.limit { named.insert(queue) }
    }

    mutating func remove(_ queue: UInt64) { named.remove(queue) }

    /// Takes the size of a queue during a sweep.
    mutating func see(_ queue: UInt64, _ size: QueueSize) {
        candidates.insert(Candidate(bytes: size.bytes, queue: queue, oldest: size.oldest))
        guard candidates.count > Self.limit, let least = candidates.popMin() else { return }
        oldestRefused = [oldestRefused, least.oldest].compactMap(\.self).min()
    }

    /// Names the largest queues that the sweep has seen.
    mutating func choose() {
        let chosen = Set(candidates.unordered.map(\.queue))
        // Queues that were created during the sweep keep their names while there is room.
        named = chosen.union(named.subtracting(chosen).sorted().prefix(Self.limit - chosen.count))
        oldestOfOthers = oldestRefused
        candidates = Heap()
        oldestRefused = nil
    }
}
