import Backups
import Cluster
import EventModel
import Membership
import MemoryNode
import MemoryPorts
import SansIO
import ServiceKit
import Simulation
import StorePorts

/// One incarnation of a cell or an edge: members that share a store, and a model of their election.
///
/// `@unchecked Sendable`: a world has one thread.
final class Site: MembershipPort, @unchecked Sendable {
    /// A member, as the log of the cell has it.
    struct Seat {
        let id: UInt64
        let host: Host
        var endpoint: NodeEndpoint
    }

    let identity: CellIdentity
    let role: AuthorityKind
    unowned let installation: Installation
    var seats: [Seat] = []
    /// The place of the store's image after each committed change.
    private(set) var log: [[UInt8]]
    /// The latest date of its uploads. It is in the future after a leader's clock was ahead.
    var latestUpload: Timestamp = .zero
    /// Whether the operator has revoked it, or has put another site in its place.
    var isGivenUp: Bool = false
    /// How many hours its router would keep events for the account of an edge.
    var retentions: [AccountID: Int] = [:]
    /// The numbers of the events that wait there for the accounts of edges.
    var backlogs: [AccountID: UInt64] = [:]
    /// Whether it is a rehearsal, which has no bucket.
    var isIsolated: Bool = false
    private(set) var isSuperseded: Bool = false
    /// Why the last leader could not open the store.
    private(set) var problem: String?
    private weak var elected: MemberProcess?
    private var generator: SeededGenerator
    private var nextElection: Duration = .zero

    static let rootKeyRow: String = "encryption/root"

    /// The host has its files, and becomes the only member.
    init(_ identity: NodeIdentity, role: AuthorityKind, on host: Host, store: MemoryStore.Image) {
        self.identity = CellIdentity(of: identity)
        self.role = role
        installation = host.installation
        log = [installation.images.put(store)]
        generator = SeededGenerator(seed: host.machine.generator.next())
        seats = [Seat(id: generator.next(), host: host, endpoint: host.machine.endpoint)]
        host.site = self
        installation.sites.append(self)
    }

    var name: String { identity.cell }
    var hosts: [Host] { seats.map(\.host) }
    /// Where its store is now.
    var place: [UInt8] { log[log.count - 1] }
    var image: MemoryStore.Image { installation.images[place] }
    var leader: Leadership? { elected?.leadership }
    var serving: Leadership? { leader.flatMap { $0.isServing ? $0 : nil } }

    var members: [AdvertisedMember] {
        seats.map {
            let certificate: CertificateIdentity? = $0.host.process?.trust.ownChain[0].identity
            return AdvertisedMember(id: $0.id, name: $0.host.name, endpoint: $0.endpoint, certificate: certificate)
        }
    }

    var nodes: [PeerNode] {
        seats.compactMap { seat in seat.host.files.map { PeerNode(identity: $0.identity, endpoint: seat.endpoint) } }
    }

    func add(_ name: String, at endpoint: NodeEndpoint, completion: @escaping (String?) -> Void) {
        guard let leader else { return }
        leader.clock.after(.milliseconds(10)) { [self] in
            guard let process = installation.network.machine(at: endpoint.host)?.node as? MemberProcess,
                process.host.site === self, process.host.name == name
            else { return completion("it does not run") }
            if let obstacle = installation.network.obstacle(between: leader.process, and: process) {
                return completion(obstacle)
            }
            seats.append(Seat(id: generator.next(), host: process.host, endpoint: endpoint))
            process.secrets.catchUp()
            installation.changes += 1
            completion(nil)
        }
    }

    func commit(_ image: MemoryStore.Image) {
        log.append(installation.images.put(image))
        installation.changes += 1
    }

    /// The members that a process has connections with, and itself.
    private func followers(of process: MemberProcess) -> [MemberProcess] {
        seats.compactMap(\.host.process).filter {
            $0 === process || installation.network.obstacle(between: process, and: $0) == nil
        }
    }

    func hasQuorum(_ process: MemberProcess) -> Bool {
        seats.contains { $0.host === process.host } && 2 * followers(of: process).count > seats.count
    }

    /// Ends a leadership without a quorum, and begins one if a member has a quorum. Members with usable certificates come first.
    func elect(without unwanted: Host? = nil) {
        if let leader, leader.hasLostWrites || !hasQuorum(leader.process) { depose() }
        guard !isSuperseded else { return }
        if leader == nil {
            let candidates: [MemberProcess] = seats.compactMap(\.host.process).filter {
                $0.host !== unwanted && hasQuorum($0)
            }
            let fit: [MemberProcess] = candidates.filter(\.isFit)
            guard installation.world.elapsed >= nextElection,
                let winner = generator.pick(fit.isEmpty ? candidates : fit)
            else { return }
            installation.say("\(winner.host.name) leads \(name)")
            problem = nil
            follow(winner)
            elected = winner
            winner.lead(self).start()
            for member in followers(of: winner) { member.secrets.catchUp() }
            installation.changes += 1
        }
        if let leader { follow(leader.process) }
    }

    /// The log takes the members' present addresses, and standbys take what the store says about incarnations.
    private func follow(_ leader: MemberProcess) {
        for member in followers(of: leader) {
            member.host.incarnations = leader.trust.incarnations
            member.trust.enforce(leader.trust.incarnations)
            for index in seats.indices where seats[index].host === member.host {
                seats[index].endpoint = member.host.machine.endpoint
            }
        }
    }

    func depose(because reason: String? = nil) {
        elected?.resign()
        installation.changes += 1
        guard let reason else { return }
        installation.say("\(name) has no leader: \(reason)")
        problem = reason
        nextElection = installation.world.elapsed + .seconds(2)
    }

    /// Makes another member the leader, if this one leads and another has a quorum.
    func handOver(from host: Host) {
        guard leader?.process.host === host else { return }
        depose()
        elect(without: host)
    }

    /// Its nodes stop serving for good.
    func supersede() {
        guard !isSuperseded else { return }
        installation.say("a site of \(name) is superseded")
        isSuperseded = true
        installation.world.after(.zero) { [self] in for host in hosts where host.site === self { host.stop() } }
    }
}

extension MemoryStore {
    /// A store whose operations complete at once, as for a command that opens it beside no node.
    static func offline(_ image: Image? = nil) -> MemoryStore { MemoryStore(image) { $0() } }

    /// The content of a store from ``offline(_:)``.
    var offlineImage: Image {
        var copy: Image?
        replicate = { image, _ in copy = image }
        configure([]) { _ in }
        replicate = nil
        guard let copy else { preconditionFailure("the store completes its operations later") }
        return copy
    }
}
