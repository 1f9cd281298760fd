import Cluster
import EventModel
import Logging
import Membership
import NIOCore
import NodeSupport
import PeerProtocol
import SansIO
import TLS
import Transport

/// The connections of an edge without its store and API, so that one process can put the load of a fleet on a cell: it has its own
/// certificate, keeps an uplink, signs its claim, and follows the leader. Belongs to one event loop.
package final class SyntheticEdge: PeerFrameHandler {
    private let follower: CellFollower
    private let claim: EdgeClaim
    private var keeper: UplinkKeeper?

    /// Starts to dial. The edge announces the accounts that its certificate names.
    package init(certificate: String, key: String, roots: String, seed: NodeEndpoint, on loop: any EventLoop) throws {
        let files = CertificateFiles(certificateChainFile: certificate, privateKeyFile: key, authorityFiles: [roots])
        let store = try CertificateStore(files: files)
        guard let names = store.ownChain.first?.identity, let own = names.uris.first.flatMap({ NodeIdentity(uri: $0) })
        else { throw StartFailure(description: "\(certificate) names no node") }
        let tls = try store.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        let (clock, domain) = (EventLoopClock(eventLoop: loop), own.authority)
        let accounts = AccountScope(names, trustDomain: domain).accounts
        let seeds = [PeerAddress(endpoint: seed, uri: nil)]
        var random = SystemRandomNumberGenerator()
        // A thousand timers at the usual interval would keep this process busy.
        var settings = PeerLinkSettings()
        settings.sweepInterval = PeerLinkSettings.rosters.sweepInterval
        let links = PeerLinks(eventLoop: loop, tls: tls, settings: settings, seed: random.next())
        let rosters = PeerLinks(eventLoop: loop, tls: tls, settings: .rosters, seed: random.next())
        follower = CellFollower(
            own: CellIdentity(of: own),
            trustDomain: domain,
            links: rosters,
            clock: clock,
            seed: random.next()
        )
        let log = Logger(label: own.node)
        claim = try EdgeClaim(
            own,
            trustDomain: domain,
            certificates: store,
            clock: clock,
            seed: random.next(),
            log: log
        )
        let keeper = UplinkKeeper(
            to: seeds,
            trustDomain: domain,
            links: links,
            clock: clock,
            seed: random.next(),
            handler: self
        ) { accounts }
        self.keeper = keeper
        claim.greet(with: keeper) { accounts }
        follower.onChange = { [unowned follower] cell, former in
            if let leader = follower[cell]?.leader, leader != former?.leader {
                links.reconnectSoon(to: [leader.endpoint])
            }
            keeper.follow(follower.cells)
        }
        keeper.start()
        follower.use(seeds: seeds)
    }

    /// Refuses events, which then wait at their sender.
    package func answer(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {
        completion(VerdictFrame(status: .notServing, message: "a synthetic edge stores nothing").encoded())
    }

    package func explain(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void)
    {
        answer(frame, from: identity, completion: completion)
    }
}
