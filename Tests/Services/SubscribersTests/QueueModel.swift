import Queues
import SansIO
import StorePorts
import Testing

/// The rules of SQS for one queue and its dead-letter queue. It shares no code with the queues.
///
/// SQS leaves open which of the visible messages a receive returns. So the model checks each response, and then follows it.
struct QueueModel {
    struct Message {
        /// Names the message, also after a move has given it another ID.
        let serial: Int
        let number: Int
        let group: Int
        /// Whether a move task has brought it back.
        var isMoved = false
        var id: MessageID?
        /// A receive without a response makes it uncertain.
        var receives = 0...0
        var hiddenUntil = Timestamp.zero
    }

    struct Receipt {
        let serial: Int
        let message: ReceivedQueueMessage
    }

    let isOrdered: Bool
    let mostReceives: Int?
    /// In the order in which a FIFO queue returns them.
    private(set) var messages: [Message] = []
    private(set) var letters: [Message] = []
    private var ids: Set<MessageID> = []
    private var serials = 0

    init(isOrdered: Bool, mostReceives: Int?) {
        self.isOrdered = isOrdered
        self.mostReceives = mostReceives
    }

    mutating func send(_ number: Int, group: Int) {
        serials += 1
        messages.append(Message(serial: serials, number: number, group: group))
    }

    mutating func remove(where isGone: (Message) -> Bool) { messages.removeAll(where: isGone) }

    /// The messages that a receive may return, if it takes the earlier ones of their groups too. In a group that is in flight, these
    /// are the received ones ahead of it (spec: control §13.3).
    func available(at now: Timestamp) -> [Message] {
        let free = Set(free(at: now).map(\.serial))
        var blocked: Set<Int> = []
        return messages.filter { message in
            if message.hiddenUntil > now { blocked.insert(message.group) }
            return free.contains(message.serial) || message.receives.upperBound > 0 && !blocked.contains(message.group)
        }
    }

    /// The visible messages, except in FIFO groups that are in flight.
    func free(at now: Timestamp) -> [Message] {
        let locked = Set(messages.filter { isOrdered && $0.hiddenUntil > now }.map(\.group))
        return messages.filter { $0.hiddenUntil <= now && !locked.contains($0.group) }
    }

    func mayBeSpent(_ message: Message) -> Bool { message.receives.upperBound >= mostReceives ?? .max }

    /// Follows the dead-letter queue, which has these messages after a receive.
    mutating func see(letters found: [(id: MessageID, number: Int)], at now: Timestamp) throws {
        let available = available(at: now)
        for letter in found where !letters.contains(where: { $0.id == letter.id }) {
            let message = try #require(
                available.first { $0.id == letter.id }
                    ?? available.first { $0.id == nil && $0.number == letter.number && mayBeSpent($0) },
                "event \(letter.number) is a dead letter, but was not available"
            )
            try #require(mayBeSpent(message), "\(message) is a dead letter too early")
            messages.removeAll { $0.serial == message.serial }
            letters.append(message)
            letters[letters.count - 1].id = letter.id
        }
        try #require(letters.count == found.count, "a dead letter is lost")
    }

    /// A move task gives the dead letters new IDs and counts, and their former places.
    mutating func moveLettersBack() {
        messages += letters.map { Message(serial: $0.serial, number: $0.number, group: $0.group, isMoved: true) }
        messages.sort { $0.serial < $1.serial }
        letters = []
    }

    /// Checks that a receive may return a message, and hides it. `available` is what the response may still have.
    mutating func take(
        _ received: ReceivedQueueMessage,
        number: Int,
        from available: inout [Message],
        for timeout: Duration
    ) throws -> Receipt {
        let id = received.content.id
        let count = Int(received.receiveCount)
        let place = try #require(
            available.firstIndex { $0.id == id }
                ?? available.firstIndex { $0.id == nil && $0.number == number && $0.receives.contains(count - 1) },
            "event \(number) with the count \(count) is not available: \(messages.filter { $0.number == number })"
        )
        var message = available.remove(at: place)
        try #require(message.id != nil || ids.insert(id).inserted, "\(message) has the ID of another message")
        try #require(
            message.number == number && message.receives.contains(count - 1),
            "\(message) has the count \(count)"
        )
        try #require(count <= mostReceives ?? .max, "\(message) is received too often")
        let overtaken = available[..<place].first { isOrdered && $0.group == message.group }
        try #require(overtaken == nil, "\(message) overtakes \(String(describing: overtaken))")
        message.id = id
        message.receives = count...count
        message.hiddenUntil = received.receivedAt + timeout
        messages[try #require(messages.firstIndex { $0.serial == message.serial })] = message
        return Receipt(serial: message.serial, message: received)
    }

    /// A receive has had no response, and its visibility timeout has passed.
    mutating func doubt(_ candidates: [Message]) {
        let serials = Set(candidates.map(\.serial))
        for place in messages.indices where serials.contains(messages[place].serial) {
            messages[place].receives = messages[place].receives.lowerBound...messages[place].receives.upperBound + 1
        }
    }

    private func place(of receipt: Receipt) -> Int? { messages.firstIndex { $0.serial == receipt.serial } }

    /// Whether it is certain that the receipt is, or is not, the latest of its message.
    func isCertain(_ receipt: Receipt) -> Bool {
        place(of: receipt).map { !isOrdered || messages[$0].receives.count == 1 } ?? true
    }

    private func isLatest(_ receipt: Receipt, at place: Int) -> Bool {
        messages[place].receives.upperBound == Int(receipt.message.receiveCount)
    }

    /// On a standard queue, every receipt deletes. On a FIFO queue only the latest does, until the timeout.
    mutating func delete(_ receipt: Receipt, at now: Timestamp) -> MessageDeletion.Outcome {
        guard let place = place(of: receipt) else { return .missing }
        guard !isOrdered || isLatest(receipt, at: place) && messages[place].hiddenUntil > now else { return .expired }
        messages.remove(at: place)
        return .deleted
    }

    mutating func hide(_ receipt: Receipt, until time: Timestamp) -> Bool {
        guard let place = place(of: receipt), !isOrdered || isLatest(receipt, at: place) else { return false }
        messages[place].hiddenUntil = time
        return true
    }
}
