import EventModel
import SansIO
import StorePorts

/// A request of the cell that an account leaves to the cell that it moves to.
///
/// Layout, big-endian: `MV`, the version, the kind (1 byte), the account (8 bytes), the copy (8 bytes), and the content.
/// A request has the lowest version that can express it: version 2 is for
/// schedules, version 3 for messages of FIFO queues, version 4 for the messages that FIFO queues remember and for receipts in
/// other queues, version 5 for archives, and version 6 for the pieces of named services, which covers all later services.
public struct MoveFrame: Equatable, Sendable {
    /// What the sender wants.
    public enum Request: Equatable, Sendable {
        /// Begins a copy. Whatever the receiver has of an earlier copy is removed.
        case offer(MoveOffer)
        /// Hands over a piece. The numbers begin with 1, and a piece may be repeated.
        case piece(UInt32, MovePiece)
        /// Ends the copy: the receiver hosts the account from now on.
        case commit(pieces: UInt32, MoveTotals)
        /// Removes the copy, unless it was committed.
        case cancel
        /// Tells that the sender has removed the account, so that the receiver need not remember the move.
        case forget
    }

    /// The account that moves.
    public var account: AccountID
    /// The number of the copy. Each attempt to copy the account has a new one.
    public var copy: UInt64
    /// What the sender wants.
    public var request: Request

    /// Creates a request.
    public init(account: AccountID, copy: UInt64, request: Request) {
        self.account = account
        self.copy = copy
        self.request = request
    }

    static let mark: (UInt8, UInt8) = (UInt8(ascii: "M"), UInt8(ascii: "V"))
    static let versions: ClosedRange<UInt8> = 1...6

    /// The version that the request needs.
    public var version: UInt8 {
        switch request {
        case .offer(let offer) where !offer.services.isEmpty: 6
        case .piece(_, .service): 6
        case .commit(_, let totals) where !totals.services.isEmpty: 6
        case .offer(let offer): offer.hasArchives ? 5 : offer.hasSchedules ? 2 : 1
        case .piece(_, .messages(_, let messages)) where messages.contains(where: { $0.earlierReceipts > 0 }): 4
        case .piece(_, .messages(_, let messages)) where messages.contains(where: { $0.group?.isOrdered == true }): 3
        case .piece(_, .schedules): 2
        case .piece(_, .remembered): 4
        case .piece(_, .archived): 5
        case .commit(_, let totals): totals.archives > 0 ? 5 : totals.schedules > 0 ? 2 : 1
        case .piece, .cancel, .forget: 1
        }
    }

    /// The version in which to answer a request, whatever else is in it.
    public static func answerVersion(for bytes: [UInt8]) -> UInt8 {
        bytes.count > 2 ? min(max(bytes[2], versions.lowerBound), versions.upperBound) : versions.lowerBound
    }
}

/// What the sender says of an account before it copies it.
public struct MoveOffer: Equatable, Sendable {
    /// The sender's time, by which it stores everything. The receiver converts all times to its own.
    public var now: Timestamp
    /// The number of the sender's store, for the duplicate window.
    public var origin: UInt64
    /// About how many bytes follow.
    public var bytes: UInt64
    /// Whether the account has schedules, groups of them, scheduled rules, or deliveries of schedules that wait.
    public var hasSchedules: Bool
    /// Whether the account has archives.
    public var hasArchives: Bool
    /// The services that the receiver must have, with the format of their pieces.
    public var services: [String: UInt8] = [:]

    /// Creates an offer.
    public init(
        now: Timestamp,
        origin: UInt64,
        bytes: UInt64,
        hasSchedules: Bool = false,
        hasArchives: Bool = false
    ) {
        self.now = now
        self.origin = origin
        self.bytes = bytes
        self.hasSchedules = hasSchedules
        self.hasArchives = hasArchives
    }
}

/// A part of an account. Keys of queues and targets, and numbers of archives, are those of the sender's store.
public enum MovePiece: Equatable, Sendable {
    /// Rows of the configuration, as the sender's store has them.
    case configuration([MoveEntry])
    /// Users, roles and access keys, with readable secrets.
    case identities([UInt8])
    /// Ids for the duplicate window: an encoded ``WindowRecord``.
    case window([UInt8])
    /// Messages of a queue, in the order of their keys.
    case messages(queue: UInt64, [QueueMessage])
    /// Messages that a FIFO queue remembers, so that it does not take repetitions of them.
    case remembered(queue: UInt64, [RememberedMessage])
    /// Deliveries of a target's retry queue, in the order of their events.
    case deliveries(target: UInt64, [ParkedDelivery])
    /// Schedules and their groups, as the sender's store has them.
    case schedules([MoveEntry])
    /// Events of an archive that came in on one day, in days since the Unix epoch.
    case archived(archive: UInt64, day: Int64, [ArchivedEvent])
    /// Rows that only the named service interprets.
    case service(name: String, format: UInt8, [MoveEntry])

    /// The rows of the piece; none if it has other content.
    public var rows: [MoveEntry] {
        switch self {
        case .configuration(let rows), .schedules(let rows), .service(_, _, let rows): rows
        default: []
        }
    }
}

/// A row of the configuration.
public struct MoveEntry: Equatable, Sendable {
    /// Its key.
    public var key: String
    /// Its value.
    public var value: [UInt8]

    /// Creates a row.
    public init(key: String, value: [UInt8]) {
        self.key = key
        self.value = value
    }
}

/// What belongs to an account. Both sides count, and the account moves only if they agree.
public struct MoveTotals: Equatable, Sendable {
    /// Buses that were created or that have rules or a policy.
    public var buses: UInt64 = 0
    /// Rules of all buses.
    public var rules: UInt64 = 0
    /// Queues.
    public var queues: UInt64 = 0
    /// Messages in all queues.
    public var messages: UInt64 = 0
    /// Events that wait for targets.
    public var deliveries: UInt64 = 0
    /// Schedules, those of rules aside.
    public var schedules: UInt64 = 0
    /// Archives.
    public var archives: UInt64 = 0
    /// Events in all archives.
    public var archivedEvents: UInt64 = 0
    /// The rows of service pieces, by the name of the service.
    public var services: [String: UInt64] = [:]

    /// Creates totals that are all zero.
    public init() {}

    /// The first five are in all versions, the sixth from version 2 on, and the others from version 5 on.
    var numbers: [UInt64] {
        [buses, rules, queues, messages, deliveries, schedules, archives, archivedEvents]
    }

    init(numbers: [UInt64]) {
        buses = numbers[0]
        rules = numbers[1]
        queues = numbers[2]
        messages = numbers[3]
        deliveries = numbers[4]
        schedules = numbers.count > 5 ? numbers[5] : 0
        guard numbers.count > 7 else { return }
        archives = numbers[6]
        archivedEvents = numbers[7]
    }
}

/// The answer to a ``MoveFrame``.
///
/// Layout: `MA`, the version, the status (1 byte), and a text for a person. An answer has the version of the request. One of an
/// earlier release has the highest version that the release knows.
public struct MoveAnswer: Equatable, Sendable {
    /// What became of the request.
    public enum Status: UInt8, Sendable {
        /// It was done, now or before.
        case done = 1
        /// An earlier request is not complete. The sender repeats this one.
        case busy = 2
        /// The receiver does not have this copy, for example because it was restarted. The sender begins a new one.
        case unknown = 3
        /// The receiver hosts the account since this move.
        case committed = 4
        /// The receiver cannot take the account; the text tells what an operator has to do.
        case refused = 5
    }

    /// What became of the request.
    public var status: Status
    /// The reason, for a person.
    public var text: String
    /// The version of the answer. If it is lower than that of the request, the receiver cannot read the request.
    public var version: UInt8 = 1

    /// Creates an answer.
    public init(_ status: Status, _ text: String = "") {
        self.status = status
        self.text = text
    }

    static let mark: (UInt8, UInt8) = (UInt8(ascii: "M"), UInt8(ascii: "A"))
}
