import Cluster
import EventModel
import Membership
import PeerProtocol
import Queues
import Router
import SansIO

/// What the nodes of a world need for gossip, in addition to their other work.
public struct GossipPlan {
    /// Knows every certificate of the world.
    public var authority: SimulatedAuthority
    /// The key ring of the cluster.
    public var ring: SimulatedKeyRing
    /// The addresses through which a node joins.
    public var seeds: [NodeEndpoint]

    func crypto(for machine: Machine) -> SimulatedCrypto {
        SimulatedCrypto(machine: machine, authority: authority, ring: ring)
    }
}

/// The part of a cell's node in gossip. It learns which cell hosts an account, and announces the edges whose uplinks
/// end at it. It is connected like a node of the product.
final class CellMember: HTTPRequestHandler {
    let driver: MembershipDriver
    /// Answers all requests except those of gossip.
    weak var receiver: PeerReceiver?
    private let seeds: [NodeEndpoint]
    private let crypto: SimulatedCrypto
    private let sponsor: EdgeSponsor

    init(_ machine: Machine, _ plan: GossipPlan, hosting accounts: Set<AccountID>) {
        seeds = plan.seeds.filter { $0 != machine.endpoint }
        crypto = plan.crypto(for: machine)
        guard
            let driver = machine.makeMembershipDriver(
                accounts: accounts.sorted(),
                trustDomain: plan.authority.trustDomain,
                configuration: .lan,
                crypto: crypto
            )
        else { preconditionFailure("\(machine.name) has no certificate of a node") }
        self.driver = driver
        sponsor = EdgeSponsor(driver, clock: machine)
    }

    /// Starts gossip, and retries events when there is a new route for them.
    func start(_ router: EventRouter, _ uplinks: UplinkRegistry) {
        sponsor.onHeldClaim = { [weak uplinks] node, held in uplinks?.tell(node, held: held) }
        _ = driver.observe { [weak router] event in
            switch event {
            case .directory(let change): router?.retryForwards(to: change.routed)
            case .recovered(let member), .joined(let member):
                router?.retryForwards(to: member.description.accounts)
            default: break
            }
        }
        driver.start(seeds: seeds)
        for (node, presence) in uplinks.presences { sponsor.present(node, presence) }
    }

    func heard(_ change: UplinkRegistry.Change) {
        switch change {
        case .up: break
        case .presented(let node, let presence): sponsor.present(node, presence)
        case .down(let node): sponsor.withdraw(node)
        }
    }

    func certificatesChanged() {
        crypto.reload()
        driver.certificateRenewed()
        driver.trustChanged()
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if driver.answerSync(request, reply) { return }
        guard let receiver else { return reply.send(HTTPResponse(status: 503)) }
        receiver.handle(request, reply)
    }
}
