import EventModel
import Membership
import MemoryPorts
import PeerProtocol
import SansIO
import Testing

@testable import Cluster

@Suite struct FramePartTests {
    private let shard = VirtualShard()
    private let collector: PartCollector
    private let frame = (0..<100).map { UInt8($0) }

    init() { collector = PartCollector(clock: shard, frameBytes: 4 << 20) }

    private func add(_ range: Range<Int>, event: UInt64 = 1, size: Int = 100, cell: Int = 0) throws
        -> PartCollector.Outcome
    {
        let node = try #require(NodeIdentity(uri: PeerScene.uri(cell)))
        let key = FramePart.Key(event: event, digest: 7, size: size)
        let part = FramePart(key: key, offset: range.lowerBound, bytes: frame[range])
        return collector.add(part.encoded, from: node, payer: CellIdentity(of: node))
    }

    @Test func partsMayOvertakeAndOverlap() throws {
        #expect(try add(60..<100) == .incomplete(.received(0)))
        #expect(try add(0..<30) == .incomplete(.received(30)))
        #expect(try add(0..<10) == .incomplete(.received(30)))
        #expect(try add(30..<60, cell: 1) == .incomplete(.received(0)), "another sender has its own frames")
        #expect(try add(20..<70) == .complete(frame))
        #expect(collector.reservedBytes == 100)
    }

    @Test func invalidPartsAreRefused() throws {
        #expect(try add(0..<0) == .incomplete(.refused))
        #expect(try add(50..<100, size: 99) == .incomplete(.refused))
        #expect(try add(0..<10, size: 5 << 20) == .incomplete(.refused))
        #expect(try add(40..<100) == .incomplete(.received(0)))
        #expect(try add(40..<100) == .incomplete(.refused), "early parts never exceed their frame")
        #expect(collector.reservedBytes == 0)
    }

    @Test func unfinishedFramesHoldBoundedMemoryForABoundedTime() throws {
        for event in UInt64(1)...20 { _ = try add(0..<10, event: event, size: 1 << 20) }
        #expect(collector.reservedBytes == 8 << 20)
        for cell in 1...14 { #expect(try add(0..<10, size: 4 << 20, cell: cell) == .incomplete(.received(10))) }
        #expect(try add(0..<10, cell: 15) == .incomplete(.refused))
        shard.advance(by: .seconds(661))
        #expect(collector.reservedBytes == 0)
    }

    /// Sends a frame of 100 KB, and returns what the receiver got whole and how many bytes were sent.
    private func send(by sender: PartSender, respond: @escaping ([UInt8]) -> [UInt8]) throws -> (
        isAnswered: Bool, bytes: Int
    ) {
        var (isAnswered, bytes) = (false, 0)
        sender.send([UInt8](repeating: 1, count: 100_000), of: 1) { body, isPart, completion in
            bytes += body.count
            let reply = PeerReply(status: 200, body: isPart ? respond(body) : [42], identity: PeerScene.names(0, []))
            _ = shard.schedule(after: .seconds(2), for: .node) { completion(.success(reply)) }
        } completion: {
            isAnswered = (try? $0.get().body) == [42]
        }
        shard.advance(by: .seconds(100))
        return (isAnswered, bytes)
    }

    @Test(arguments: [FramePart.Reply.refused, .received(0), .received(100_000)].map(\.encoded))
    func aReceiverThatKeepsNoPartsGetsTheWholeFrame(reply: [UInt8]) throws {
        let result = try send(by: PartSender(clock: shard)) { _ in reply }
        #expect(result.isAnswered && result.bytes < 310_000)
    }

    @Test func theWindowFollowsTheResponseTime() {
        var window = SendWindow()
        for _ in 0..<8 { window.answered(window.bytes, sentAt: .zero, now: .milliseconds(1), isLimiting: true) }
        #expect(window.bytes == 4 << 20)
        window.answered(1 << 20, sentAt: .seconds(1), now: .seconds(601), isLimiting: true)
        #expect(window.bytes == 8 << 10)
    }

    @Test func theWindowGrowsOnALongerPathOnlyOnceTheDelayHasLasted() {
        var window = SendWindow()
        window.answered(4 << 10, sentAt: .zero, now: .seconds(1), isLimiting: false)
        var sizes: [Int] = []
        for round in 1...10 {
            window.answered(4 << 10, sentAt: .seconds(10 * round), now: .seconds(10 * round + 8), isLimiting: true)
            sizes.append(window.bytes)
        }
        #expect(sizes.prefix(2) == [8 << 10, 8 << 10])
        #expect(sizes[9] > 8 << 10)
    }
}
