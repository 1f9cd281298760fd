import SansIO
import StorePorts

/// The receipts of earlier receives, by the ids that their clients gave them (spec: control §13.3).
///
/// A client that lost the answer of a receive repeats the receive with the same id, and gets the same messages. Without that, its
/// groups would be blocked until the timeout.
struct ReceiveAttempts {
    struct Receipt {
        var key: MessageKey
        var receiveCount: UInt32
    }

    struct Attempt {
        /// The time of the first receive, which is part of the receipt handles.
        var at: Timestamp
        /// A message with another deadline has had its visibility changed.
        var hiddenUntil: Timestamp
        var receipts: [Receipt]
    }

    /// How long the id of a receive is known.
    private static let period = Duration.seconds(300)
    private static let limit = 1_000

    private var attempts: [String: Attempt] = [:]

    /// What a receive with that id got; nil if there was none lately.
    func attempt(_ id: String, at now: Timestamp) -> Attempt? {
        attempts[id].flatMap { now < $0.at + Self.period ? $0 : nil }
    }

    mutating func note(_ id: String, _ receipts: [Receipt], at now: Timestamp, hiddenUntil: Timestamp) {
        if attempts.count >= Self.limit { attempts = attempts.filter { now < $0.value.at + Self.period } }
        if attempts.count >= Self.limit, let oldest = attempts.min(by: { $0.value.at < $1.value.at }) {
            attempts[oldest.key] = nil
        }
        attempts[id] = Attempt(at: now, hiddenUntil: hiddenUntil, receipts: receipts)
    }

    mutating func extend(_ id: String, until time: Timestamp) { attempts[id]?.hiddenUntil = time }

    mutating func forget(_ id: String) { attempts[id] = nil }
}

extension QueueDriver {
    /// Answers a receive of a FIFO queue that repeats an earlier one with the same messages, and hides them anew. It fails if one
    /// of them was deleted or had its visibility changed since, and completes with nil if their timeout has passed.
    func repeatReceive(
        _ id: String,
        from state: QueueState,
        hiddenFor timeout: Duration,
        in memory: any ReservedMemory,
        completion: @escaping (Result<[ReceivedQueueMessage], QueueFault>?) -> Void
    ) {
        let now = clock.now
        guard let attempt = state.attempts.attempt(id, at: now) else { return completion(nil) }
        var messages: [ReceivedQueueMessage] = []
        func read(_ rest: ArraySlice<ReceiveAttempts.Receipt>) {
            guard let receipt = rest.first else {
                guard messages.count == attempt.receipts.count else { return completion(nil) }
                for message in messages {
                    store.changeVisibility(
                        queue: state.queue.number,
                        key: message.key,
                        receipt: message.receiveCount,
                        now: now,
                        visibleAt: now + timeout
                    ) { _ in }
                }
                state.attempts.extend(id, until: now + timeout)
                return completion(.success(messages))
            }
            let before = receipt.key.predecessor
            store.messages(
                queue: state.queue.number,
                after: before,
                limit: 1,
                within: ReadReservation(bytes: 0, in: memory)
            ) { [weak self] result in
                guard let self else { return completion(nil) }
                if case .failure(let error) = result { return completion(.failure(.store(error))) }
                guard case .success(let found) = result, let message = found.first, message.key == receipt.key
                else { return completion(.failure(.attemptEnded(id))) }
                // A concurrent repetition may have extended the deadline.
                let deadlines = [attempt.hiddenUntil, state.attempts.attempt(id, at: now)?.hiddenUntil]
                let isHeld: Bool = message.receiveCount == receipt.receiveCount && message.visibleAt > now
                guard isHeld, deadlines.contains(message.visibleAt), let firstReceivedAt = message.firstReceivedAt
                else {
                    let wasChanged: Bool = isHeld || attempt.hiddenUntil > clock.now
                    return wasChanged ? completion(.failure(.attemptEnded(id))) : read(rest.dropFirst())
                }
                let stored: ReceivedMessage = ReceivedMessage(
                    key: message.key,
                    sentAt: message.sentAt,
                    receiveCount: message.receiveCount,
                    firstReceivedAt: firstReceivedAt,
                    content: message.content
                )
                if let received = self.message(from: stored, in: state, receivedAt: attempt.at) {
                    messages.append(received)
                }
                read(rest.dropFirst())
            }
        }
        read(attempt.receipts[...])
    }
}

extension MessageKey {
    /// The key before this one.
    var predecessor: MessageKey {
        minor == 0 ? MessageKey(major: major &- 1, minor: .max) : MessageKey(major: major, minor: minor - 1)
    }
}
