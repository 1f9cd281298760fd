import Cluster
import EventModel
import MemoryPorts
import PeerProtocol
import SansIO
import Simulation
import Testing

/// Several seeds lead to one node: both sides must use the same uplink, and must not lose it (architecture §7).
@Suite struct SharedSeedTests {
    private static let edge = "spiffe://example.com/cell/edge/node/n"
    private static let centre = "spiffe://example.com/cell/centre/node/n"

    /// One end of a channel with delayed messages.
    private final class End: PeerChannel {
        let identity: CertificateIdentity
        var onMessage: (([UInt8]) -> Void)? {
            didSet { if let onMessage { for message in early.splice() { onMessage(message) } } }
        }
        var onClose: ((PeerLinkError?) -> Void)? {
            didSet {
                guard isOver, let onClose else { return }
                _ = shard.schedule(after: .zero, for: .node) { onClose(nil) }
            }
        }
        private var isOver = false
        var onDrained: (() -> Void)?
        let unsentBytes = 0
        let receivedBytes = 0
        let isRetired = false
        private(set) var isClosed = false
        private var early: [[UInt8]] = []
        private let shard: VirtualShard
        private let delay: Duration
        weak var other: End?

        init(_ shard: VirtualShard, peer: String, delay: Duration) {
            self.shard = shard
            self.delay = delay
            identity = CertificateIdentity(uris: [peer], dnsNames: ["*.account.example.com"])
        }

        func send(_ message: [UInt8]) {
            guard !isClosed else { return }
            _ = shard.schedule(after: delay, for: .node) { [weak other] in other?.hear(message) }
        }

        private func hear(_ message: [UInt8]) {
            guard !isClosed else { return }
            if let onMessage { onMessage(message) } else { early.append(message) }
        }

        func close() {
            guard !isClosed else { return }
            isClosed = true
            _ = shard.schedule(after: delay, for: .node) { [weak other] in other?.hearClose() }
        }

        private func hearClose() {
            guard !isClosed else { return }
            isClosed = true
            isOver = true
            onClose?(nil)
        }
    }

    private final class Links: PeerLinkPort {
        let shard: VirtualShard
        let node: any PeerChannelAcceptor
        private var generator: SeededGenerator
        /// The remote ends. Nothing else keeps them once the node has released them.
        private var ends: [End] = []

        init(_ shard: VirtualShard, _ node: any PeerChannelAcceptor, seed: UInt64) {
            self.shard = shard
            self.node = node
            generator = SeededGenerator(seed: seed)
        }

        func exchange(
            _ body: [UInt8],
            path: String,
            with peer: PeerAddress,
            timeout: Duration,
            completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
        ) {}

        func openChannel(
            path: String,
            with peer: PeerAddress,
            completion: @escaping (Result<any PeerChannel, PeerLinkError>) -> Void
        ) {
            let delay = Duration.milliseconds(Int64.random(in: 1...40, using: &generator))
            let near = End(shard, peer: SharedSeedTests.centre, delay: delay)
            let far = End(shard, peer: SharedSeedTests.edge, delay: delay)
            near.other = far
            far.other = near
            ends += [near, far]
            _ = shard.schedule(after: delay, for: .node) { [self] in
                node.accepted(far, path: path)
                _ = shard.schedule(after: delay, for: .node) { completion(.success(near)) }
            }
        }
    }

    private final class NoQuestions: PeerFrameHandler {
        func answer(_ body: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {}
        func explain(_ body: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {}
    }

    private let shard = VirtualShard()
    private let handler = NoQuestions()

    private func keeper(_ links: Links, _ count: Int, seed: UInt64) -> UplinkKeeper {
        UplinkKeeper(
            to: (0..<count).map { PeerAddress(endpoint: NodeEndpoint(host: "h\($0)", port: 1), uri: nil) },
            trustDomain: "example.com",
            links: links,
            clock: shard,
            seed: seed,
            handler: handler,
            accounts: { [PeerScene.b] }
        )
    }

    @Test(arguments: 1...20 as ClosedRange<UInt64>, [2, 5])
    func neitherSideDropsTheUplinkThatTheOtherKeeps(seed: UInt64, seeds: Int) {
        let registry = UplinkRegistry(trustDomain: "example.com", clock: shard)
        registry.handler = handler
        var changes: [UplinkRegistry.Change] = []
        registry.onChange = { changes.append($0) }
        let keeper = keeper(Links(shard, registry, seed: seed), seeds, seed: seed)
        var lost: [String] = []
        keeper.onChange = { if case .down(_, let reason) = $0 { lost.append(reason) } }
        keeper.start()
        shard.advance(by: .milliseconds(200))
        #expect(keeper.open.count == 1)
        #expect(registry.nodes.map(\.accounts) == [[PeerScene.b]])
        shard.advance(by: .seconds(600))
        #expect(keeper.open.count == 1)
        #expect(changes.count == 1, "up once, and never down: \(changes)")
        #expect(lost.count == seeds - 1 && lost.allSatisfy { $0.hasPrefix("Another address leads to") }, "\(lost)")
    }
}

extension [[UInt8]] {
    /// Removes all elements and returns them.
    fileprivate mutating func splice() -> [[UInt8]] {
        defer { removeAll() }
        return self
    }
}
