import EventModel
import SansIO
import StorePorts
import Testing

@testable import PeerProtocol

@Suite struct MoveFrameTests {
    private static let time = Timestamp(milliseconds: 1_700_000_000_123)

    private static var requests: [MoveFrame.Request] {
        let message = QueueMessage(
            key: MessageKey(major: 7, minor: 8),
            sentAt: time,
            visibleAt: .distantFuture,
            receiveCount: 3,
            firstReceivedAt: time,
            content: [1, 2, 3]
        )
        var fresh = message
        fresh.firstReceivedAt = nil
        fresh.content = []
        let delivery = ParkedDelivery(
            ref: DeliveryRef(event: 5, target: 9),
            due: time,
            attempts: 4,
            acceptedAt: .zero,
            event: [9, 9],
            state: [1]
        )
        var totals = MoveTotals()
        totals.rules = 2
        totals.deliveries = .max
        var scheduled = totals
        scheduled.schedules = 1_000_000
        return [
            .offer(MoveOffer(now: time, origin: 3, bytes: 1 << 40)), .cancel, .forget, .commit(pieces: 12, totals),
            .piece(1, .identities(Array("{}".utf8))), .piece(2, .window([])),
            .piece(3, .configuration([MoveEntry(key: "bus/ü", value: [0]), MoveEntry(key: "", value: [])])),
            .piece(4, .messages(queue: 6, [message, fresh])), .piece(5, .deliveries(target: 9, [delivery, delivery])),
            .offer(MoveOffer(now: time, origin: 3, bytes: 9, hasSchedules: true)), .commit(pieces: 12, scheduled),
            .piece(6, .schedules([MoveEntry(key: "schedule/r/1/g/n", value: [1])])),
        ]
    }

    private static func frame(_ request: MoveFrame.Request) throws -> MoveFrame {
        MoveFrame(account: try #require(AccountID("111122223333")), copy: 77, request: request)
    }

    private static var remembered: MoveFrame.Request {
        let messages = (0..<3 as Range<UInt64>).map { number in
            let deduplication = Deduplication(digest: WordPair(number, .max), id: WordPair(5, number))
            return RememberedMessage(deduplication, sentAt: time, key: MessageKey(major: number, minor: 1))
        }
        return .piece(7, .remembered(queue: 6, messages))
    }

    /// What only cells take that know archives.
    private static var archives: [MoveFrame.Request] {
        var offer = MoveOffer(now: time, origin: 3, bytes: 9, hasArchives: true)
        let plain = offer
        offer.hasSchedules = true
        var totals = MoveTotals()
        (totals.schedules, totals.archives, totals.archivedEvents) = (3, 1, 1 << 40)
        let events = (0..<3).map { ArchivedEvent(time: time, envelope: [UInt8](repeating: 7, count: $0)) }
        return [
            .offer(plain), .offer(offer), .piece(1, .archived(archive: 5, day: -1, events)), .commit(pieces: 1, totals),
        ]
    }

    @Test func requestsAreReadAsTheyWereWritten() throws {
        for request in Self.requests + [Self.remembered] + Self.archives {
            let frame = try Self.frame(request)
            let read = try MoveFrame(decoding: frame.encoded)
            #expect(read == frame)
        }
    }

    /// A request that was cut off is refused, unless it has the form of a shorter one.
    @Test func bytesThatAreNoRequestAreRefused() throws {
        for request in Self.requests + Self.archives {
            let bytes = try Self.frame(request).encoded
            for count in 0..<bytes.count {
                let read = try? MoveFrame(decoding: Array(bytes[..<count]))
                #expect(read?.encoded == nil || read?.encoded == Array(bytes[..<count]))
            }
        }
        var later = try Self.frame(.cancel).encoded
        later[2] = 7
        #expect(throws: FrameError.self) { try MoveFrame(decoding: later) }
    }

    /// Cells of earlier releases know only version 1, and cannot take schedules.
    @Test func onlyWhatHasSchedulesNeedsTheSecondVersion() throws {
        let versions = try Self.requests.map { try Self.frame($0).encoded[2] }
        #expect(versions == [1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2])
        #expect(MoveFrame.answerVersion(for: [77, 86, 2]) == 2)
        #expect(MoveFrame.answerVersion(for: [77, 86, 9]) == 6)
        #expect(MoveFrame.answerVersion(for: []) == 1)
    }

    /// The receiver tells the groups from the contents of the messages.
    @Test func messagesOfFIFOQueuesNeedTheThirdVersion() throws {
        var messages = (1...2 as ClosedRange<UInt64>).map { number in
            QueueMessage(
                key: MessageKey(major: number, minor: 0),
                sentAt: Self.time,
                visibleAt: Self.time,
                content: [UInt8(number)]
            )
        }
        let plain = try Self.frame(.piece(1, .messages(queue: 6, messages)))
        messages[1].group = MessageGroup(number: 3, isOrdered: false)
        #expect(try Self.frame(.piece(1, .messages(queue: 6, messages))).encoded == plain.encoded)
        messages[1].group?.isOrdered = true
        let ordered = try Self.frame(.piece(1, .messages(queue: 6, messages))).encoded
        #expect(ordered[2] == 3 && plain.encoded[2] == 1)
        #expect(try MoveFrame(decoding: ordered) == plain)
        #expect(try Self.frame(Self.remembered).encoded[2] == 4)
    }

    @Test func receiptsInOtherQueuesNeedTheFourthVersion() throws {
        var messages = (1...2 as ClosedRange<UInt64>).map { number in
            QueueMessage(
                key: MessageKey(major: number, minor: 0),
                sentAt: Self.time,
                visibleAt: Self.time,
                receiveCount: 5,
                firstReceivedAt: Self.time,
                content: [UInt8(number)]
            )
        }
        messages[1].earlierReceipts = 3
        let frame = try Self.frame(.piece(1, .messages(queue: 6, messages)))
        #expect(frame.encoded[2] == 4)
        #expect(try MoveFrame(decoding: frame.encoded) == frame)
    }

    @Test func namedServicesNeedTheSixthVersion() throws {
        var offer = MoveOffer(now: .zero, origin: 1, bytes: 2, hasSchedules: true)
        offer.services = ["note": 1, "key": 3]
        var totals = MoveTotals()
        totals.services = ["note": 7]
        let piece = MovePiece.service(name: "note", format: 2, [MoveEntry(key: "k", value: [1])])
        for request in [MoveFrame.Request.offer(offer), .piece(1, piece), .commit(pieces: 1, totals)] {
            let frame = try Self.frame(request)
            #expect(frame.version == 6)
            #expect(try MoveFrame(decoding: frame.encoded) == frame)
            #expect(throws: FrameError.self) { try MoveFrame(decoding: frame.encoded.dropLast()) }
        }
    }

    @Test func archivesNeedTheFifthVersion() throws {
        #expect(try Self.archives.map { try Self.frame($0).encoded[2] } == [5, 5, 5, 5])
    }

    @Test func answersAreReadAsTheyWereWritten() throws {
        let answer = MoveAnswer(.refused, "The disk of cell west is full.")
        let read = try MoveAnswer(decoding: answer.encoded)
        #expect(read == answer)
        var second = answer
        second.version = 2
        let readSecond = try MoveAnswer(decoding: second.encoded)
        #expect(readSecond == second)
        let long = try MoveAnswer(decoding: MoveAnswer(.busy, String(repeating: "ü", count: 5_000)).encoded)
        #expect(long.text.count == 1_024)
        #expect(throws: FrameError.self) { try MoveAnswer(decoding: Array("not found".utf8)) }
        #expect(throws: FrameError.self) { try MoveAnswer(decoding: []) }
    }
}
