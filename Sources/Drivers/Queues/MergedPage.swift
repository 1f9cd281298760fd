import StorePorts

/// Reads the first messages of several partitions in the order of their keys. It holds at most two pages at a time.
final class MergedPage {
    /// Reads a page of one partition.
    typealias Read = (QueueState, _ after: MessageKey?, @escaping StoreCompletion<[QueuedMessage]>) -> Void

    private let start: MessageKey?
    private let limit: Int
    private let bytes: UInt64
    private let read: Read
    private var found: [QueuedMessage] = []
    /// Set once the page is full: no later message can be part of it.
    private var last: MessageKey?

    init(after start: MessageKey?, limit: Int, bytes: UInt64, read: @escaping Read) {
        self.start = start
        self.limit = limit
        self.bytes = bytes
        self.read = read
    }

    func fill(from partitions: ArraySlice<QueueState>, completion: @escaping StoreCompletion<[QueuedMessage]>) {
        fill(from: partitions, after: start, completion: completion)
    }

    private func fill(
        from partitions: ArraySlice<QueueState>,
        after cursor: MessageKey?,
        completion: @escaping StoreCompletion<[QueuedMessage]>
    ) {
        guard let partition = partitions.first else { return completion(.success(found)) }
        read(partition, cursor) { [self] result in
            guard case .success(let page) = result else { return completion(result) }
            add(page)
            // A short page does not show that the partition has no more.
            guard let end = page.last?.key, last.map({ end < $0 }) ?? true else {
                return fill(from: partitions.dropFirst(), completion: completion)
            }
            fill(from: partitions, after: end, completion: completion)
        }
    }

    private func add(_ page: [QueuedMessage]) {
        found += page.filter { message in last.map { message.key < $0 } ?? true }
        found.sort { $0.key < $1.key }
        var total: UInt64 = 0
        for (index, message) in found.enumerated() {
            total += UInt64(message.content.map { $0.body.count + ($0.keptDelivery?.count ?? 0) } ?? 0)
            guard index + 1 >= limit || total >= bytes else { continue }
            found.removeLast(found.count - index - 1)
            last = message.key
            return
        }
    }
}
