import Delivery
import SansIO

/// A fact in the history of events.
package enum HistoryFact {
    /// The kinds of fact. A reader skips those that it does not know.
    package enum Kind: UInt8 {
        case name = 1
        case event, delivered, failed, postponed, ended, refused, received, deleted, ruleChanged, repeated, removed
        case receivedTooOften, moved, renamed, enqueued, polled
    }

    /// A bus has taken an event in.
    package struct Event {
        /// A flag: time, bus, sender and targets are those of the event before.
        static let isLikeLast: UInt64 = 1

        package var at: Timestamp
        package var bus: String
        package var sender: String
        /// The event's number in the store; nil if it has no targets.
        package var sequence: UInt64?
        package var targets: [UInt64]
        /// An ``EventExcerpt``.
        package var excerpt: [UInt8]
    }

    /// A bus has refused or discarded an event.
    package struct Refusal {
        package enum Reason: UInt8 {
            /// There is no such bus.
            case unknownBus = 1
            /// The cell of the bus has taken the event in, and nothing is known here of what followed.
            case takenElsewhere
            /// The partner event source of the bus was pending.
            case sourcePending
        }

        package var at: Timestamp
        package var bus: String
        package var sender: String
        package var reason: Reason
        /// The beginning of the event.
        package var excerpt: [UInt8]
    }

    /// A bus of another region has taken an event in, which has another id there.
    package struct Renaming {
        package var at: Timestamp
        package var bus: String
        package var sender: String
        /// The id in that region.
        package var id: String
    }

    /// A queue has taken the delivery of another cell.
    package struct Enqueuing {
        package var at: Timestamp
        package var queue: String
        package var sender: String
        /// The key of the message.
        package var message: HistoryFact.Delivery
    }

    package struct Attempt {
        package var sequence: UInt64
        package var target: Place
        package var acceptedAt: Timestamp
        package var began: Timestamp
        package var milliseconds: Int64
        /// Which attempt it was, from 1.
        package var number: Int
        /// Nil if it succeeded.
        package var code: String?
        package var message: QuotingText = QuotingText(plain: "")
    }

    /// Where a delivery goes, as it was then.
    package struct Place: Equatable {
        package var key: UInt64
        package var rule: String
        package var id: String
        package var arn: String

        package var text: String { "\(key)\t\(rule)\t\(id)\t\(arn)" }

        package init(key: UInt64, rule: String, id: String, arn: String) {
            (self.key, self.rule, self.id, self.arn) = (key, rule, id, arn)
        }

        init?(_ text: String) {
            let parts = text.split(separator: "\t", maxSplits: 3, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 4, let key = UInt64(parts[0]) else { return nil }
            self.init(key: key, rule: parts[1], id: parts[2], arn: parts[3])
        }
    }

    /// A delivery is over, and the target did not get the event.
    package struct End {
        package enum Kind: UInt8 {
            case deadLettered = 1
            case dropped
            /// There was nothing where the target led.
            case discarded
        }

        package var sequence: UInt64
        package var target: Place
        package var acceptedAt: Timestamp
        package var at: Timestamp
        package var kind: Kind
        /// The dead-letter queue, or why no dead-letter queue has the event.
        package var reason: String
        /// The code and the message.
        package var failure: QuotingText
    }

    /// A dead letter was sent to its target again.
    package struct Repetition {
        /// The number of the event in the store for the second delivery.
        package var sequence: UInt64
        /// The delivery that the letter was of.
        package var former: HistoryFact.Delivery?
        package var target: Place
        package var at: Timestamp
    }

    /// Something happened to the message of a delivery in a queue.
    package struct Consumption {
        package var sequence: UInt64
        package var target: UInt64
        /// What happened.
        package var kind: Kind
        /// The ARN of the queue.
        package var queue: String
        /// The ARN of the queue that got the message, if another one did, or the text of a ``PollOutcome``.
        package var next: String?
        package var at: Timestamp
    }

    /// A rule was created, changed or deleted.
    package struct RuleChange {
        package var bus: String
        package var name: String
        package var at: Timestamp
        /// The rule before the change, as the store has it; empty for a new rule.
        package var former: [UInt8]
    }

    case event(Event)
    case refused(Refusal)
    case renamed(Renaming)
    case enqueued(Enqueuing)
    case attempt(Attempt)
    case postponed(sequence: UInt64, target: UInt64, due: Timestamp)
    case ended(End)
    case repeated(Repetition)
    case consumed(Consumption)
    case ruleChanged(RuleChange)
}

/// Reads a block of ``HistoryWriter`` from front to back. Damaged bytes end the reading, or give nil.
struct HistoryReader {
    private let bytes: UnsafeRawBufferPointer
    private var position = 8
    /// The end of the present fact.
    private var end = 8
    /// The time of the wall clock at the beginning of the block.
    let start: Int64

    init(_ block: UnsafeRawBufferPointer) {
        bytes = block
        start = block.count < 8 ? 0 : Int64(littleEndian: block.loadUnaligned(fromByteOffset: 0, as: Int64.self))
    }

    /// Goes to the next fact of a known kind.
    mutating func next() -> HistoryFact.Kind? {
        while end + 3 <= bytes.count {
            position = end + 3
            let length = Int(bytes[end + 1]) | Int(bytes[end + 2]) << 8
            let kind = HistoryFact.Kind(rawValue: bytes[end])
            guard position + length <= bytes.count else { return nil }
            end = position + length
            if let kind { return kind }
        }
        return nil
    }

    mutating func fixed() -> UInt64? {
        guard position + 8 <= end else { return nil }
        defer { position += 8 }
        return UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt64.self))
    }

    mutating func number() -> UInt64? {
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while position < end, shift < 64 {
            let byte = bytes[position]
            position += 1
            value |= UInt64(byte & 0x7F) << shift
            if byte & 0x80 == 0 { return value }
            shift += 7
        }
        return nil
    }

    mutating func signed() -> Int64? {
        number().map { Int64(bitPattern: $0 >> 1) ^ -Int64(bitPattern: $0 & 1) }
    }

    /// A time by the wall clock.
    mutating func time() -> Timestamp? { signed().map { Timestamp(milliseconds: $0 &+ start) } }

    mutating func text() -> String? {
        guard let count = number(), count <= UInt64(end - position) else { return nil }
        defer { position += Int(count) }
        return String(decoding: bytes[position..<position + Int(count)], as: UTF8.self)
    }

    /// A text that the block has defined before.
    mutating func name(among names: [String]) -> String? {
        number().flatMap { $0 < UInt64(names.count) ? names[Int($0)] : nil }
    }

    /// The rest of the fact.
    mutating func rest() -> [UInt8] {
        defer { position = end }
        return Array(bytes[position..<end])
    }

    /// Calls `visit` with the sequences of the events, and the keys of the targets if they are there.
    mutating func visitDeliveries(namesTargets: Bool, _ visit: (UInt64, UInt64) -> Void) {
        var (sequence, target): (Int64, Int64) = (0, 0)
        while position < end, let step = signed() {
            sequence &+= step
            if namesTargets {
                guard let step = signed() else { return }
                target &+= step
            }
            visit(UInt64(bitPattern: sequence), UInt64(bitPattern: target))
        }
    }
}

extension HistoryFact {
    package struct Delivery: Hashable {
        package var sequence: UInt64
        package var target: UInt64

        package init(sequence: UInt64, target: UInt64) {
            self.sequence = sequence
            self.target = target
        }
    }
}
