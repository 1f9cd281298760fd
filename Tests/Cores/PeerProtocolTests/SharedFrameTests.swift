import Compression
import EventModel
import PeerProtocol
import SansIO
import Testing

@Suite struct SharedFrameTests {
    private func body(_ seed: UInt64, count: Int = 1_200) -> [UInt8] {
        var random = SeededGenerator(seed: seed)
        return (0..<count).map { _ in UInt8.random(in: 97...122, using: &random) }
    }

    private func entry(event: UInt64, target: UInt64, _ body: [UInt8], from account: String = "111122223333") throws
        -> ForwardEntry
    {
        let subscriber = 200_000_000_000 + target
        return ForwardEntry(
            id: DeliveryID(event: event, target: target),
            sourceAccount: try FrameSamples.account(account),
            principal: "arn:aws:iam::\(subscriber):role/subscription-billing",
            session: "billing",
            rule: "arn:aws:events:us-east-1:\(account):rule/central/billing",
            bus: "arn:aws:events:us-east-1:\(subscriber):event-bus/subscription-billing",
            hops: ["arn:aws:events:us-east-1:\(account):event-bus/central"],
            envelope: body
        )
    }

    private func fanOut(events: UInt64, targets: UInt64) throws -> [ForwardEntry] {
        try (1...targets).flatMap { target in try (1...events).map { try entry(event: $0, target: target, body($0)) } }
    }

    private func shared(_ entries: [ForwardEntry]) -> [UInt8]? {
        SharedFrame.encode(ForwardFrame.encode(entries, origin: 7), of: entries)
    }

    private func expand(_ bytes: [UInt8]) throws(FrameError) -> [UInt8] {
        try SharedFrame(bytes, limits: FrameLimits()).expanded()
    }

    @Test func aFrameHasEachBodyOnceAndExpandsToThePlainOne() throws {
        let entries = try fanOut(events: 10, targets: 25)
        let bytes = try #require(shared(entries))
        #expect(SharedFrame.isShared(bytes) && !SharedFrame.isShared(ForwardFrame.encode(entries, origin: 7)))
        #expect(bytes.count < 130 * entries.count)
        #expect(try expand(bytes) == ForwardFrame.encode(entries, origin: 7))
        #expect(try SharedFrame(bytes, limits: FrameLimits()).entries == 250)
    }

    @Test func onlyIdenticalCopiesOfOneEventShareBytes() throws {
        let first = try entry(event: 1, target: 1, body(1))
        var changed = body(1)
        changed[0] = 0
        #expect(shared([first, try entry(event: 1, target: 2, body(1))]) != nil)
        #expect(shared([first, try entry(event: 2, target: 2, body(1))]) == nil, "another event")
        #expect(
            shared([first, try entry(event: 1, target: 2, body(1), from: "444455556666")]) == nil,
            "another account"
        )
        #expect(shared([first, try entry(event: 1, target: 2, changed)]) == nil, "other bytes")
        #expect(shared([first, try entry(event: 1, target: 2, Array(body(1).dropFirst()))]) == nil, "a part")
    }

    @Test func messagesShareTheirPayloadWithEventsAndKeepTheirFields() throws {
        let event = try entry(event: 1, target: 1, body(1))
        let messages = try (2...3).map { (target: UInt64) in
            let message = TargetMessage(payload: body(1)[...], groupID: "group-\(target)", id: "id-\(target)")
            let claims = try entry(event: 1, target: target, [])
            return ForwardEntry(id: claims.id, like: claims, message: message)
        }
        let poll = ForwardEntry(id: DeliveryID(event: 1, target: 4), like: event, message: TargetMessage(payload: nil))
        let entries = [event] + messages + [poll]
        let bytes = try #require(shared(entries))
        #expect(bytes.count < 2_800)
        #expect(try ForwardFrame(decoding: expand(bytes)).items == entries.map { .entry($0) })
    }

    @Test func aFaultyEntryDoesNotSpoilTheCopiesOfItsBody() throws {
        var entries = try fanOut(events: 1, targets: 2)
        entries[0].principal = String(repeating: "p", count: 3_000)
        let items = try ForwardFrame(decoding: expand(try #require(shared(entries)))).items
        #expect(items[0] != .entry(entries[0]) && items[1] == .entry(entries[1]))
    }

    @Test func anEarlierReleaseReadsItAsAnUnsupportedVersion() throws {
        let bytes = try #require(shared(try fanOut(events: 2, targets: 2)))
        #expect(#expect(throws: FrameError.self) { try ForwardFrame(decoding: bytes) }?.code == .unsupportedVersion)
    }

    @Test func itCanBeCompressedToo() throws {
        let bytes = try #require(shared(try fanOut(events: 10, targets: 10)))
        let small = try #require(ForwardFrame.compressed(bytes, by: ZlibCompressor()))
        #expect(!SharedFrame.isShared(small))
        #expect(try ForwardFrame.expanded(small, by: ZlibCompressor()) == bytes)
    }

    @Test func announcedSizesAreCheckedBeforeAnythingIsAllocated() throws {
        let bytes = try #require(shared(try fanOut(events: 16, targets: 16)))
        func code(size: UInt32, entries: UInt16) -> FrameError.Code? {
            var head = Array(bytes[..<4])
            head.appendInteger(size)
            head.appendInteger(entries)
            return #expect(throws: FrameError.self) { try SharedFrame(head + bytes[10...], limits: FrameLimits()) }?
                .code
        }
        #expect(code(size: 4 << 20 + 1, entries: 256) == .tooLarge)
        #expect(code(size: 1 << 20, entries: 2) == .tooLarge)
        #expect(code(size: 1_000, entries: 0) == .tooLarge)
        #expect(code(size: 1_000, entries: 257) == .tooLarge)
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>) func anyEntriesSurviveAndCorruptionStaysWithinTheAnnouncedSize(
        seed: UInt64
    ) throws {
        var random = SeededGenerator(seed: seed)
        var entries = try fanOut(events: 1, targets: 2)
        for _ in 0..<Int.random(in: 0...100, using: &random) {
            let event = UInt64.random(in: 1...6, using: &random)
            let bytes = body(event + UInt64.random(in: 0...1, using: &random), count: Int(event - 1) * 30)
            var next = try entry(event: event, target: UInt64.random(in: 1...3, using: &random), bytes)
            if Bool.random(using: &random) { next.traceHeader = "Root=\(event)" }
            if Bool.random(using: &random) { next.predecessor = event - 1 }
            if Bool.random(using: &random) { next.session = "other" }
            entries.append(next)
        }
        let bytes = try #require(shared(entries))
        let plain = ForwardFrame.encode(entries, origin: 7)
        #expect(try expand(bytes) == plain)
        for _ in 0..<200 {
            var corrupt = bytes
            corrupt[Int.random(in: 10..<bytes.count, using: &random)] = UInt8.random(in: 0...255, using: &random)
            #expect((try? expand(corrupt).count) ?? plain.count == plain.count)
            let truncated = Array(bytes[..<Int.random(in: 5..<bytes.count, using: &random)])
            #expect(throws: FrameError.self) { try expand(truncated) }
        }
    }
}
