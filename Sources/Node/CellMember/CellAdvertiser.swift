import Cluster
import Consensus
import Membership
import NodeSettings
import NodeSupport
import PeerProtocol
import Replication
import SansIO
import TLS
import WorkerProtocol

/// Tells other cells, edges and workers where the members of this cell are, and which one leads. Belongs to the shard.
///
/// The log has only the addresses that members use among themselves. Each member therefore asks the others what they advertise.
final class CellAdvertiser {
    /// Whether this member serves other cells.
    private var isServing: () -> Bool = { false }
    private weak var api: CellFront?
    private let setup: CellSetup
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private let cell: String
    /// What the members advertise, by their IDs.
    private var advertised: [UInt64: CellRoster.Member] = [:]
    private var certificates: [UInt64: CertificateIdentity] = [:]
    private var ticks: UInt64 = 0

    private static let interval: Duration = .seconds(1)
    /// A member may restart with other listeners.
    private static let ticksPerRefresh: UInt64 = 10

    init(_ setup: CellSetup, links: any PeerLinkPort, clock: any ClockPort) {
        (self.setup, self.links, self.clock) = (setup, links, clock)
        cell = CellIdentity(of: setup.identities.own).description
        advertised[setup.member.own.id] = Self.describe(setup.member.own, setup.configuration)
    }

    /// Begins to respond on the listeners, which keep the advertiser. Returns a function that lists the members.
    func serve(_ api: CellFront, _ peers: CellPeerHandler) -> () -> [AdvertisedMember] {
        self.api = api
        isServing = { [weak peers] in peers?.node != nil }
        peers.rosters = RosterPublisher(trustDomain: setup.identities.trustDomain, clock: clock) { self.roster }
        api.pages = answerPing
        tick()
        return members
    }

    private func members() -> [AdvertisedMember] {
        certificates[setup.member.own.id] = setup.certificates.ownChain.first?.identity
        return setup.board.status.members.map(\.member).map {
            let endpoint = advertised[$0.id]?.endpoint ?? $0.endpoint
            return AdvertisedMember(
                id: $0.id,
                name: $0.name,
                endpoint: endpoint,
                certificate: certificates[$0.id]
            )
        }
    }

    /// Responds to the ping of a worker; false for any other request. A standby relays pings like calls.
    private func answerPing(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard api?.isServing == true, request.method == "GET", request.target.hasPrefix(MemberHints.pingPath) else {
            return false
        }
        let wanted = request.target.dropFirst(MemberHints.pingPath.count)
        reply.send(HTTPResponse(status: wanted.isEmpty || wanted == cell ? 204 : 404))
        return true
    }

    private var roster: CellRoster {
        let status = setup.board.status
        let members = status.members.map(\.member).map {
            advertised[$0.id] ?? CellRoster.Member(name: $0.name, endpoint: $0.endpoint)
        }
        var roster = CellRoster(members: members, leader: status.active)
        if case .active(let term) = status.role, isServing() { roster.term = term }
        return roster
    }

    private func tick() {
        _ = clock.schedule(after: Self.interval, for: .node) { [weak self] in self?.tick() }
        ticks += 1
        let (members, own) = (setup.board.status.members.map(\.member), setup.member.own.id)
        advertised = advertised.filter { id, _ in id == own || members.contains { $0.id == id } }
        updateHints()
        for member in members where member.id != own {
            if advertised[member.id] == nil || certificates[member.id] == nil || ticks % Self.ticksPerRefresh == 0 {
                ask(member)
            }
        }
    }

    private func ask(_ member: CellMember) {
        guard let address = setup.identities.address(of: member.name, at: member.endpoint) else { return }
        links.exchange([], path: PeerPath.roster, with: address, timeout: Self.interval) { [weak self] result in
            self?.certificates[member.id] = try? result.get().identity
            // A member that is down keeps the address that is known.
            guard let body = try? result.get().body, let roster = try? CellRoster(decoding: body),
                let entry = roster.members.first(where: { $0.name == member.name })
            else { return }
            self?.advertised[member.id] = entry
            self?.updateHints()
        }
    }

    private func updateHints() {
        api?.workerHints = MemberHints(cell: cell, urls: roster.members.flatMap(\.apiURLs)).field
    }

    private static func describe(_ own: CellMember, _ configuration: NodeConfiguration) -> CellRoster.Member {
        let peers = configuration.cluster?.peers
        let endpoint = NodeEndpoint(
            host: peers?.advertiseHost ?? own.endpoint.host,
            port: peers?.advertisePort.map { UInt16(clamping: $0) } ?? own.endpoint.port
        )
        let urls = configuration.listeners.compactMap { listener -> String? in
            let host = ["0.0.0.0", "::"].contains(listener.host) ? endpoint.host : listener.host
            // On another machine, a loopback address leads somewhere else.
            guard listener.port > 0, !HostCheck.isLoopback(host) || HostCheck.isLoopback(endpoint.host) else {
                return nil
            }
            let address = NodeEndpoint(host: host, port: UInt16(clamping: listener.port))
            return "\(listener.tls == nil ? "http" : "https")://\(address)"
        }
        return CellRoster.Member(name: own.name, endpoint: endpoint, apiURLs: urls)
    }
}
