import HeapModule
import StorePorts

/// What earlier pages have shown about the keys of a partition, so that a page reads only the partitions that add to it.
struct KeyGaps {
    /// No message lies between two keys. Nil stands for the ends of the queue.
    private struct Gap {
        let after: MessageKey?
        var next: MessageKey?

        func contains(_ key: MessageKey) -> Bool {
            (after.map { $0 <= key } ?? true) && (next.map { key < $0 } ?? true)
        }
    }

    /// Several commands may go through a queue at once.
    private static let maximumGaps: Int = 4

    private var gaps: [Gap] = []
    /// Counts the writes that have ended. A read that one of them has overtaken shows no gap.
    private(set) var version: Int = 0

    /// No message behind `cursor` has a lower key than the result. Nil if there is no such message.
    func lowerBound(after cursor: MessageKey?) -> MessageKey? {
        let known: Gap? = gaps.last { gap in cursor.map(gap.contains) ?? (gap.after == nil) }
        guard let known else { return cursor ?? MessageKey(major: 0, minor: 0) }
        return known.next
    }

    mutating func note(next: MessageKey?, after cursor: MessageKey?, asOf version: Int) {
        guard version == self.version else { return }
        gaps.removeAll { $0.after == cursor }
        gaps.append(Gap(after: cursor, next: next))
        // Every command begins with the gap before the first message.
        if gaps.count > Self.maximumGaps { gaps.remove(at: gaps[0].after == nil ? 1 : 0) }
    }

    mutating func noteWrite(of keys: [MessageKey]) {
        version += 1
        for index in gaps.indices {
            for key in keys where gaps[index].contains(key) && key != gaps[index].after { gaps[index].next = key }
        }
    }
}

/// Reads the first messages of several partitions in the order of their keys. It holds one page and one read at a time.
final class MergedPage {
    /// Reads messages of one partition.
    typealias Read = (QueueState, _ after: MessageKey?, _ limit: Int, @escaping StoreCompletion<[QueuedMessage]>) ->
        Void

    private struct Head: Comparable {
        /// The partition has no further message with a lower key.
        var bound: MessageKey
        let partition: Int
        var cursor: MessageKey?
        /// How many messages the next read asks for. The last one shows where the partition goes on.
        var step: Int = 2

        static func < (left: Head, right: Head) -> Bool {
            left.bound == right.bound ? left.partition < right.partition : left.bound < right.bound
        }
    }

    private let partitions: [QueueState]
    private let limit: Int
    private let read: Read
    private var heads: Heap<Head>
    private var bytesLeft: Int
    private var found: [QueuedMessage] = []

    init(of partitions: [QueueState], after start: MessageKey?, limit: Int, bytes: UInt64, read: @escaping Read) {
        self.partitions = partitions
        self.limit = limit
        self.read = read
        bytesLeft = Int(clamping: bytes)
        heads = Heap(
            partitions.indices.compactMap { index in
                partitions[index].gaps.lowerBound(after: start).map { Head(bound: $0, partition: index, cursor: start) }
            }
        )
    }

    private var isFull: Bool { found.count >= limit || bytesLeft <= 0 && !found.isEmpty }

    func fill(completion: @escaping StoreCompletion<[QueuedMessage]>) {
        guard !isFull, let head = heads.popMin() else { return completion(.success(found)) }
        let state: QueueState = partitions[head.partition]
        let version: Int = state.gaps.version
        read(state, head.cursor, min(head.step, limit - found.count + 1)) { [self] result in
            guard case .success(let messages) = result else { return completion(result) }
            state.gaps.note(next: messages.first?.key, after: head.cursor, asOf: version)
            if !messages.isEmpty { take(messages, behind: head, asOf: version) }
            fill(completion: completion)
        }
    }

    /// Takes the messages that no other partition can precede.
    private func take(_ messages: [QueuedMessage], behind former: Head, asOf version: Int) {
        var head: Head = former
        for message in messages {
            head.bound = message.key
            guard !isFull, heads.min.map({ message.key <= $0.bound }) ?? true else {
                partitions[head.partition].gaps.note(next: message.key, after: head.cursor, asOf: version)
                head.step = 2
                return heads.insert(head)
            }
            head.cursor = message.key
            // A message that was written meanwhile may lie before the end of the page.
            guard found.last.map({ $0.key < message.key }) ?? true else { continue }
            found.append(message)
            bytesLeft -= message.content.map { $0.body.count + ($0.keptDelivery?.count ?? 0) } ?? 0
        }
        head.step = min(limit + 1, head.step * 4)
        heads.insert(head)
    }
}
