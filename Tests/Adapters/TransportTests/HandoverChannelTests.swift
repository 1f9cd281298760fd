import NIOCore
import NIOPosix
import SansIO
import Synchronization
import Testing

@testable import Transport

/// What I/O loops add to a peer listener. `PeerChannelTests` also runs with them.
@Suite(.timeLimit(.minutes(10))) struct HandoverChannelTests {
    private static let shard = MultiThreadedEventLoopGroup(numberOfThreads: 1).next()
    private static let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    private final class Prepared: Sendable {
        let message: [UInt8]
        let isOffShard = !shard.inEventLoop

        init(_ message: [UInt8]) { self.message = message }
    }

    private func withChannel(
        handler: @escaping @Sendable (HTTPRequest, any HTTPReply) -> Void = TestHandler.echo,
        _ body: (TestLinks, PeerAddress, _ mine: TestChannel, _ theirs: TestChannel) async throws -> Void
    ) async throws {
        let (certificates, accepted) = (try TestCertificates.shared.get(), TestAcceptor.Accepted())
        let links = try await TestLinks.make(certificates.peer())
        try await HTTPServer.start(
            shard: Self.shard,
            loops: Self.loops,
            host: "127.0.0.1",
            port: 0,
            tls: certificates.peerListener(),
            configuration: .patient,
            prepare: { _ in nil },
            channels: [ChannelRoute("/up") { { $0.first == 0 ? nil : Prepared($0) } }]
        ) { loop in
            PeerChannelHandler(
                paths: ["/up"],
                acceptor: TestAcceptor(accepted, loop, listens: true),
                otherwise: TestHandler(handler),
                clock: EventLoopClock(eventLoop: loop)
            )
        }.use { server in
            let peer = TestLinks.address(server.port)
            try await body(links, peer, links.openChannel("/up", with: peer), accepted.wait())
            try await links.close()
        }
    }

    @Test func theLoopPreparesAndRendersEachMessage() async throws {
        try await withChannel { _, _, mine, theirs in
            try await theirs.run { channel in
                let loop = ChannelLoop(channel)
                channel.onMessage = { message in
                    let prepared = loop?.preparation as? Prepared
                    let isPrepared = prepared?.isOffShard == true && prepared?.message == message
                    loop?.send(estimatedBytes: 100) {
                        [message[0], isPrepared ? 1 : 0, Self.shard.inEventLoop ? 0 : 1]
                    }
                }
            }
            let sizes = [1, 5, 700_000, 3, 40_000, 2]
            try await mine.run { channel in
                for (index, size) in sizes.enumerated() {
                    channel.send([UInt8](repeating: UInt8(index % 3), count: size))
                }
            }
            try await mine.waitForMessages(sizes.count)
            #expect(mine.heard.messages == [[0, 0, 1], [1, 1, 1], [2, 1, 1], [0, 0, 1], [1, 1, 1], [2, 1, 1]])
            try await Eventually.holds { try await theirs.run { $0.unsentBytes } == 0 }
            #expect(theirs.heard.drains > 0)
        }
    }

    @Test func aResponseIsWatchedUntilItIsSent() async throws {
        let watch = Mutex<NIOLoopBound<() -> Bool>?>(nil)
        try await withChannel { _, reply in
            guard let isUnsent = (reply as? any WatchableReply)?.watchResponse() else { return }
            let bound = NIOLoopBound(isUnsent, eventLoop: Self.shard)
            watch.withLock { $0 = bound }
            reply.send(HTTPResponse(status: isUnsent() ? 200 : 500, body: [UInt8](repeating: 1, count: 200_000)))
        } _: { links, peer, _, _ in
            #expect(try await links.exchange(with: peer).get().status == 200)
            let isUnsent = try #require(watch.withLock { $0 })
            try await Eventually.holds { try await !isUnsent.run { $0() }.get() }
        }
    }

    /// A sender relies on this count to know which requests it may repeat.
    @Test func outputThatTheLoopNeverTookCountsAsUnsent() {
        let proxy = StreamProxy(isRetired: false) { _ in }
        for size in [10, 20, 30] { proxy.send([UInt8](repeating: 0, count: size)) }
        proxy.receive(.progress(.init(takenBytes: 10, unsentBytes: 4)))
        #expect(proxy.unsentBytes == 54)
        proxy.receive(.closed(.connectionLost, .init(takenBytes: 30, unsentBytes: 5)))
        proxy.send([1])
        #expect(proxy.unsentBytes == 35 && proxy.isRetired)
    }
}
