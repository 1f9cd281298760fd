import AdminAPI
import Backups
import NodeRuntime
import NodeSettings
import NodeSupport
import SansIO

/// Tells the leader of a recovery kit that was written on this member while it could not be registered. Belongs to the shard.
final class MemberKit {
    static let path: String = "/cell/v1/kit"
    private static let interval: Duration = .seconds(5)

    private let file: String?
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private let relay: CellRelay
    /// Nil unless this member leads.
    private let leading: () -> KitKeeper?
    /// The kit that a leader has registered or refused.
    private var settled: KitRecipient?

    init(file: String?, links: any PeerLinkPort, clock: any ClockPort, relay: CellRelay, doctor: MemberDoctor) {
        self.file = file
        self.links = links
        self.clock = clock
        self.relay = relay
        leading = { [weak doctor] in doctor?.leading?.core.admin.kits?.keeper }
        wait()
    }

    private func wait() { _ = clock.schedule(after: Self.interval, for: .node) { [weak self] in self?.offer() } }

    private func offer() {
        guard let file, leading() == nil else { return wait() }
        relay.side.run {
            KitRecord.recipient(beside: file)
        } then: { [self] kit in
            guard let kit, kit != settled, let peer: PeerAddress = relay.active else { return wait() }
            links.exchange(kit.jsonBytes, path: Self.path, with: peer, timeout: .seconds(10)) { [self] result in
                if case .success(let reply) = result, [204, 409].contains(reply.status) { settled = kit }
                wait()
            }
        }
    }

    /// Answers another member. The caller has checked its certificate.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let keeper: KitKeeper = leading() else { return reply.send(HTTPResponse(status: 503)) }
        guard let kit: KitRecipient = KitRecipient(untrustedJSON: request.body) else {
            return reply.send(HTTPResponse(status: 400))
        }
        keeper.register(kit, isFromFile: true) { error in
            reply.send(HTTPResponse(status: error == nil ? 204 : error is RecoveryFailure ? 409 : 503))
        }
    }
}
