import Checksums
import SansIO

/// What the replicas of a cell tell each other.
enum ReplicaMessage: Equatable {
    /// Entries of the leader's log. Without entries, it is a heartbeat.
    struct Append: Equatable {
        var term: UInt64
        /// The entry before the first one, which the receiver must have.
        var previousIndex: UInt64
        var previousTerm: UInt64
        var commitIndex: UInt64
        /// The sender's uptime in milliseconds.
        var sentAt: Int64
        var entries: [LogEntry] = []
    }

    /// The answer to ``Append`` and ``Offer``.
    struct Appended: Equatable {
        var term: UInt64
        /// The previous entry that the sender does not have; zero if everything is well.
        var rejected: UInt64
        /// The last entry that the sender has on disk and that is surely the same as the leader's; after a rejection, a hint.
        var lastIndex: UInt64
        /// The uptime in the newest message that came from the leader.
        var sentAt: Int64
        /// The newest format of changes that the sender reads.
        var format: UInt8 = 1
        /// Whether the sender's disk has too little room.
        var isFull = false
        /// The bytes that the sender's disk still takes. Earlier versions do not tell.
        var roomBytes = Int64.max
        /// Whether the sender's store is corrupt. Earlier versions do not tell.
        var isCorrupt: Bool = false
    }

    struct VoteRequest: Equatable {
        var term: UInt64
        var lastIndex: UInt64
        var lastTerm: UInt64
        /// True when the leader itself has asked the sender to take over.
        var isHandOver: Bool
    }

    struct Vote: Equatable {
        var term: UInt64
        var isGranted: Bool
    }

    /// The sender misses the leader and asks whether the receiver does, too. Nothing changes by that.
    struct PreVoteRequest: Equatable {
        var term: UInt64
        /// The sender's uptime in milliseconds.
        var sentAt: Int64
    }

    struct PreVote: Equatable {
        var term: UInt64
        /// From the request.
        var sentAt: Int64
        var isGranted: Bool
    }

    /// The leader asks the receiver to take over.
    struct TakeOver: Equatable {
        var term: UInt64
        var lastIndex: UInt64
        var lastTerm: UInt64
    }

    /// The leader may not have the entries that the receiver lacks, and offers a checkpoint.
    struct Offer: Equatable {
        var term: UInt64
        /// A receiver whose committed entries reach up to here or further needs no checkpoint.
        var firstIndex: UInt64
        /// The sender's uptime in milliseconds.
        var sentAt: Int64
        var leader: CellMember
    }

    case append(Append)
    case appended(Appended)
    case voteRequest(VoteRequest)
    case vote(Vote)
    case takeOver(TakeOver)
    case offer(Offer)
    case preVoteRequest(PreVoteRequest)
    case preVote(PreVote)

    /// Whether the message answers another one.
    var isReply: Bool {
        switch self {
        case .appended, .vote, .preVote: true
        case .append, .voteRequest, .takeOver, .offer, .preVoteRequest: false
        }
    }

    /// The message's bytes: a checksum of the rest, a number for the kind, and the fields.
    var bytes: [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 4)
        switch self {
        case .append(let append): append.encode(into: &bytes)
        case .appended(let appended):
            bytes.append(Self.appendedKind)
            for value in [appended.term, appended.rejected, appended.lastIndex] { bytes.appendInteger(value) }
            bytes.appendInteger(appended.sentAt)
            bytes.append(appended.format)
            bytes.append(appended.isFull ? 1 : 0)
            bytes.appendInteger(appended.roomBytes)
            bytes.append(appended.isCorrupt ? 1 : 0)
        case .voteRequest(let request):
            bytes.append(3)
            for value in [request.term, request.lastIndex, request.lastTerm] { bytes.appendInteger(value) }
            bytes.append(request.isHandOver ? 1 : 0)
        case .vote(let vote):
            bytes.append(4)
            bytes.appendInteger(vote.term)
            bytes.append(vote.isGranted ? 1 : 0)
        case .takeOver(let takeOver):
            bytes.append(5)
            for value in [takeOver.term, takeOver.lastIndex, takeOver.lastTerm] { bytes.appendInteger(value) }
        case .offer(let offer):
            bytes.append(6)
            for value in [offer.term, offer.firstIndex] { bytes.appendInteger(value) }
            bytes.appendInteger(offer.sentAt)
            offer.leader.encode(into: &bytes)
        case .preVoteRequest(let request):
            bytes.append(7)
            bytes.appendInteger(request.term)
            bytes.appendInteger(request.sentAt)
        case .preVote(let vote):
            bytes.append(8)
            bytes.appendInteger(vote.term)
            bytes.appendInteger(vote.sentAt)
            bytes.append(vote.isGranted ? 1 : 0)
        }
        let checksum = Self.checksum(bytes)
        for place in 0..<4 { bytes[place] = UInt8(truncatingIfNeeded: checksum >> (24 - 8 * UInt32(place))) }
        return bytes
    }

    /// Nil if the bytes are damaged, or if no replica would send such a message: the consensus library relies on what is checked here.
    init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard let checksum = reader.integer(UInt32.self), checksum == Self.checksum(bytes), let kind = reader.byte(),
            let term = reader.integer(UInt64.self), 1...Self.highestTerm ~= term,
            let message = Self.decode(kind, term, &reader), reader.remaining == 0 || kind == Self.appendedKind
        else { return nil }
        self = message
    }

    /// A member with a later version of the program may put more behind its answers.
    private static let appendedKind: UInt8 = 2

    /// A higher term can only come from damage. The next ones must fit into the integer.
    private static let highestTerm = UInt64.max >> 8

    private static func checksum(_ bytes: [UInt8]) -> UInt32 {
        bytes.withUnsafeBytes { Checksum.crc32c(UnsafeRawBufferPointer(rebasing: $0[4...])) }
    }

    private static func decode(_ kind: UInt8, _ term: UInt64, _ reader: inout ByteReader) -> ReplicaMessage? {
        switch kind {
        case 1: return Append(term: term, from: &reader).map { .append($0) }
        case appendedKind:
            guard let rejected = reader.integer(UInt64.self), let last = reader.integer(UInt64.self),
                let sentAt = reader.integer(Int64.self), let format = reader.byte(), last < .max >> 1,
                rejected < .max >> 1, let flag = reader.byte(), flag <= 1
            else { return nil }
            let isFull = flag == 1
            return .appended(
                Appended(
                    term: term,
                    rejected: rejected,
                    lastIndex: last,
                    sentAt: sentAt,
                    format: format,
                    isFull: isFull,
                    roomBytes: reader.integer(Int64.self) ?? .max,
                    isCorrupt: reader.byte() == 1
                )
            )
        case 3, 5:
            guard let last = reader.integer(UInt64.self), let lastTerm = reader.integer(UInt64.self), lastTerm <= term
            else { return nil }
            if kind == 5 { return .takeOver(TakeOver(term: term, lastIndex: last, lastTerm: lastTerm)) }
            guard let flag = reader.byte(), flag <= 1 else { return nil }
            return .voteRequest(VoteRequest(term: term, lastIndex: last, lastTerm: lastTerm, isHandOver: flag == 1))
        case 4:
            guard let flag = reader.byte(), flag <= 1 else { return nil }
            return .vote(Vote(term: term, isGranted: flag == 1))
        case 6:
            guard let first = reader.integer(UInt64.self), let sentAt = reader.integer(Int64.self),
                let leader = CellMember(from: &reader)
            else { return nil }
            return .offer(Offer(term: term, firstIndex: first, sentAt: sentAt, leader: leader))
        case 7:
            return reader.integer(Int64.self).map { .preVoteRequest(PreVoteRequest(term: term, sentAt: $0)) }
        case 8:
            guard let sentAt = reader.integer(Int64.self), let flag = reader.byte(), flag <= 1 else { return nil }
            return .preVote(PreVote(term: term, sentAt: sentAt, isGranted: flag == 1))
        default: return nil
        }
    }
}

extension ReplicaMessage.Append {
    fileprivate func encode(into bytes: inout [UInt8]) {
        bytes.reserveCapacity(entries.reduce(64) { $0 + $1.data.count + 13 })
        bytes.append(1)
        for value in [term, previousIndex, previousTerm, commitIndex] { bytes.appendInteger(value) }
        bytes.appendInteger(sentAt)
        bytes.appendInteger(UInt32(entries.count))
        for entry in entries {
            bytes.appendInteger(entry.term)
            bytes.append(entry.kind.rawValue)
            bytes.appendInteger(UInt32(entry.data.count))
            bytes += entry.data
        }
    }

    fileprivate init?(term: UInt64, from reader: inout ByteReader) {
        guard let previousIndex = reader.integer(UInt64.self), previousIndex < .max >> 1,
            let previousTerm = reader.integer(UInt64.self),
            previousTerm <= term, (previousIndex == 0) == (previousTerm == 0),
            let commitIndex = reader.integer(UInt64.self), let sentAt = reader.integer(Int64.self),
            let count = reader.integer(UInt32.self)
        else { return nil }
        self.init(
            term: term,
            previousIndex: previousIndex,
            previousTerm: previousTerm,
            commitIndex: commitIndex,
            sentAt: sentAt
        )
        var lowest = max(previousTerm, 1)
        for _ in 0..<count {
            guard let entryTerm = reader.integer(UInt64.self), lowest...term ~= entryTerm,
                let kind = reader.byte().flatMap(LogEntry.Kind.init),
                let size = reader.integer(UInt32.self), let range = reader.range(Int(size))
            else { return nil }
            let data = Array(reader.bytes[range])
            if kind == .members, CellMember.decode(data) == nil { return nil }
            entries.append(LogEntry(term: entryTerm, kind: kind, data: data))
            lowest = entryTerm
        }
    }
}
