import Checksums
import MemoryPorts
import SansIO
import TestSupport
import Testing

@testable import Consensus

struct ReplicaMessageTests {
    private static let leader = CellMember(
        id: 7,
        name: "west-1",
        endpoint: NodeEndpoint(host: "10.0.0.1", port: 7401),
        votes: true
    )

    private static let messages: [ReplicaMessage] = [
        .append(
            ReplicaMessage.Append(
                term: 9,
                previousIndex: 4,
                previousTerm: 2,
                commitIndex: 3,
                sentAt: 77,
                entries: [
                    LogEntry(term: 2, kind: .change, data: [1, 2, 3]),
                    LogEntry(term: 9, kind: .barrier, data: []),
                    LogEntry(term: 9, kind: .members, data: CellMember.encode([leader])),
                ]
            )
        ),
        .appended(
            ReplicaMessage.Appended(
                term: 9,
                rejected: 4,
                lastIndex: 3,
                sentAt: 5,
                format: 3,
                isFull: true,
                roomBytes: 1 << 40
            )
        ),
        .voteRequest(ReplicaMessage.VoteRequest(term: 9, lastIndex: 4, lastTerm: 2, isHandOver: true)),
        .vote(ReplicaMessage.Vote(term: 9, isGranted: true)),
        .takeOver(ReplicaMessage.TakeOver(term: 9, lastIndex: 4, lastTerm: 2)),
        .offer(ReplicaMessage.Offer(term: 9, firstIndex: 4, sentAt: 5, leader: leader)),
        .preVoteRequest(ReplicaMessage.PreVoteRequest(term: 9, sentAt: 5)),
        .preVote(ReplicaMessage.PreVote(term: 9, sentAt: 5, isGranted: true)),
    ]

    @Test func messagesSurviveTheirBytes() {
        for message in Self.messages { #expect(ReplicaMessage(message.bytes) == message) }
    }

    @Test func answersOfLaterVersionsAreRead() {
        for message in Self.messages {
            let bytes = message.bytes[4...] + [7]
            var whole: [UInt8] = []
            whole.appendInteger(bytes.withUnsafeBytes { Checksum.crc32c($0) })
            let isAnswer = if case .appended = message { true } else { false }
            #expect(ReplicaMessage(whole + bytes) == (isAnswer ? message : nil))
        }
    }

    /// An earlier version does not tell how much room its disk has.
    @Test func answersOfEarlierVersionsAreRead() {
        var answer = ReplicaMessage.Appended(term: 9, rejected: 4, lastIndex: 3, sentAt: 5, format: 3, isFull: true)
        answer.roomBytes = 7
        let bytes = ReplicaMessage.appended(answer).bytes.dropFirst(4).dropLast(8)
        var whole: [UInt8] = []
        whole.appendInteger(Array(bytes).withUnsafeBytes { Checksum.crc32c($0) })
        answer.roomBytes = .max
        #expect(ReplicaMessage(whole + bytes) == .appended(answer))
    }

    @Test func damagedMessagesAreFound() {
        var random = SeededGenerator(seed: 1)
        for message in Self.messages {
            let bytes = message.bytes
            for count in 0..<bytes.count { #expect(ReplicaMessage(Array(bytes[..<count])) == nil) }
            for _ in 0..<500 {
                var damaged = bytes
                damaged[Int.random(in: 0..<bytes.count, using: &random)] ^= 1 << UInt8.random(in: 0...7, using: &random)
                #expect(ReplicaMessage(damaged) == nil)
            }
        }
    }

    /// Bytes with a right checksum and any content: whatever passes is in order.
    @Test func strangeMessagesDoNoHarm() {
        var random = SeededGenerator(seed: 2)
        var passed = 0
        for _ in 0..<TestScale.count(2000, long: 20_000) {
            let bytes = Self.messages.randomElement(using: &random)?.bytes ?? []
            guard let message = ReplicaMessage(Self.alter(bytes, &random)) else { continue }
            passed += 1
            guard case .append(let append) = message else { continue }
            let terms = [append.previousTerm] + append.entries.map(\.term) + [append.term]
            #expect(terms == terms.sorted())
            #expect((append.previousIndex == 0) == (append.previousTerm == 0))
        }
        #expect(passed > 0)
    }

    /// Replicas go on, or say that their log is damaged, whatever another one tells them.
    @Test(arguments: TestScale.seeds(1, long: 5))
    func strangeMessagesEndNoProcess(seed: UInt64) throws {
        let net = try ReplicaNet(seed: seed)
        var random = SeededGenerator(seed: seed)
        net.alter = { Int.random(in: 0..<20, using: &random) == 0 ? Self.alter($0, &random) : $0 }
        for round in 0..<500 {
            _ = net.submit([[UInt8(truncatingIfNeeded: round)], [1]])
            net.shard.advance(by: .milliseconds(20))
        }
        #expect(net.machines.count == 3)
    }

    /// The disks of the others have lost an entry that this member has applied.
    @Test(arguments: [false, true])
    func aMemberWithEntriesThatTheCellLostSaysSo(isRestarted: Bool) throws {
        let net = try ReplicaNet(seed: 17)
        #expect(net.run { net.active != nil })
        let index = try #require(net.submit([[1]]))
        #expect(net.waitForAll(index))
        let active = try #require(net.active)
        let standby = try #require(net.machines.values.first { $0.member.id != active.member.id })
        if isRestarted {
            net.kill(standby.member.id, losesWrites: false)
            try net.start(standby.member.id)
            standby.replica?.committedBefore = index
        }
        let append = ReplicaMessage.Append(
            term: 99,
            previousIndex: index - 1,
            previousTerm: try #require(standby.log?.term(at: index - 1)),
            commitIndex: index,
            sentAt: 1,
            entries: [LogEntry(term: 99, kind: .change, data: [2])]
        )
        standby.replica?.receive(ReplicaMessage.append(append).bytes, from: active.member.id)
        #expect(standby.failures.map(\.code) == [.conflict])
    }

    private static func alter(_ bytes: [UInt8], _ random: inout SeededGenerator) -> [UInt8] {
        var bytes = bytes
        for _ in 0..<Int.random(in: 1...3, using: &random) {
            let value = UInt8.random(in: 0...255, using: &random)
            bytes[Int.random(in: 4..<bytes.count, using: &random)] = value
        }
        let checksum = bytes.withUnsafeBytes { Checksum.crc32c(UnsafeRawBufferPointer(rebasing: $0[4...])) }
        var whole: [UInt8] = []
        whole.appendInteger(checksum)
        return whole + bytes[4...]
    }
}
