import Backups
import EventModel
import MemoryPorts
import SansIO
import Simulation
import StorePorts

/// A mistake that the harness makes at a port, as the product once did. Tests prove with them that the checkers work.
package enum PlantedFault: CaseIterable, Sendable {
    /// An edge that is invited again gets no organization.
    case forgottenOrganization
    /// Gossip gets no address from the address book, so it has only its seeds.
    case unusedAddresses
    /// When an edge is invited, the issuer knows only the accounts to which it has a route.
    case overlookedGrants
    /// A store that is restored from a directory keeps its origin.
    case reusedOrigin
    /// A command takes the cells of its group from the files of its machine alone.
    case unreadRecord
}

/// The machines, cells, edges and buckets of a world.
///
/// `@unchecked Sendable`: a world has one thread.
final class Installation: @unchecked Sendable {
    let world: World
    let network: HostNetwork
    let certificates: ModelCertificates
    let tools: BackupTools
    /// Of the certificates of nodes and edges.
    var lifetime: Duration = .seconds(30 * 86_400)
    /// Whether the leaders of the first two cells run routers.
    var hasRouters: Bool = false
    var planted: PlantedFault?
    /// The account whose grant the issuer does not read; see ``PlantedFault/overlookedGrants``.
    var overlookedAccount: AccountID?
    var overlookedGrant: ConfigurationEntry?
    /// Gets the operator's steps and the log lines of the nodes.
    var narrate: ((String) -> Void)?

    private(set) var hosts: [Host] = []
    /// Also those that were given up and still run.
    var sites: [Site] = []
    var buckets: [String: MemoryBucket] = [:]
    var images: Shelf<MemoryStore.Image> = Shelf()
    var escrows: Shelf<NodeFiles> = Shelf()
    /// Increases whenever something happens that may change an election, a link or the verdict of a checker.
    var changes: Int = 0

    private var addresses: Int = 0
    private var supervised: Int = -1
    private var nextSupervision: Duration = .zero
    private var nextFullSupervision: Duration = .zero

    static let trustDomain: String = "example.com"
    static let issuingCell: String = "hub"
    static let admin: String = "admin"

    init(seed: UInt64) {
        world = World(seed: seed)
        network = HostNetwork(world)
        certificates = ModelCertificates(seed: seed ^ 1 << 60)
        tools = .model(seed: seed ^ 1 << 59)
    }

    /// The sites that the operator counts on.
    var present: [Site] { sites.filter { !$0.isGivenUp } }

    /// The cells of the group, the issuing one first; that one alone without a group. Hosts with the same name are one machine.
    var group: [Site] { ([Self.issuingCell] + GroupNames.further(than: Self.issuingCell)).compactMap(site) }

    /// The hosts that are on the same machine as one, including itself.
    func machine(of host: Host) -> [Host] {
        let hosts: [Host] = group.flatMap(\.hosts)
        return hosts.contains { $0 === host } ? hosts.filter { $0.name == host.name } : [host]
    }

    func site(_ name: String) -> Site? { sites.first { $0.name == name && !$0.isGivenUp } }

    func newAddress() -> NodeEndpoint {
        addresses += 1
        return NodeEndpoint(host: "10.0.\(addresses / 250).\(addresses % 250 + 1)", port: HostNetwork.peerPort)
    }

    func addHost() -> Host {
        let unused: SimulatedCertificate = world.network.certificates.issue(CertificateIdentity(uris: [], dnsNames: []))
        let machine: Machine = world.addMachine(name: "m\(hosts.count)", endpoint: newAddress(), certificate: unused)
        let host: Host = Host(machine, in: self)
        hosts.append(host)
        return host
    }

    func say(_ text: @autoclosure () -> String) {
        guard let narrate else { return }
        let milliseconds: Int64 = world.elapsed.milliseconds
        let fraction: Substring = String(milliseconds % 1_000 + 1_000).dropFirst()
        narrate("day \(milliseconds / 86_400_000), \(milliseconds / 1_000 % 86_400).\(fraction) s: \(text())")
    }

    /// Simulates until a condition holds, at most for `limit`. Returns whether it holds.
    @discardableResult
    func run(for limit: Duration, step: Duration = .milliseconds(100), until isDone: () -> Bool = { false }) -> Bool {
        let end: Duration = world.elapsed + limit
        while !isDone() {
            guard world.elapsed < end else { return false }
            world.run(for: min(step, end - world.elapsed))
            if world.elapsed >= nextSupervision { supervise() }
        }
        return true
    }

    /// Lets time pass while all processes are suspended. Each timer that is due then runs once.
    func leap(by duration: Duration) {
        for host in hosts { host.machine.pause() }
        world.run(for: duration)
        for host in hosts { host.machine.resume() }
        changes += 1
        nextFullSupervision = .zero
        supervise()
    }

    /// Runs the models of elections, gossip and uplinks. Without a change, only certificates can have expired.
    private func supervise() {
        nextSupervision = world.elapsed + .milliseconds(500)
        guard supervised != changes || world.elapsed >= nextFullSupervision else { return }
        supervised = changes
        nextFullSupervision = world.elapsed + .seconds(10)
        for site in sites { site.elect() }
        for site in sites { site.serving?.cluster.step() }
    }

    func end() {
        for host in hosts { host.stop() }
        network.exchanges = [:]
        world.end()
    }
}

/// A machine, with what outlasts its processes.
final class Host {
    let machine: Machine
    unowned let installation: Installation
    /// Nil until it has joined.
    var files: NodeFiles?
    /// The site whose store it has. Without one, the machine runs only commands.
    weak var site: Site?
    /// What its copy of the store says.
    var incarnations: IncarnationTable = IncarnationTable()
    var isDiskFailing: Bool = false {
        didSet { process?.leadership?.store.faults.isFailing = isDiskFailing }
    }

    private final class Idle: SimulatedNode {
        func start() {}
        func leave() {}
    }

    fileprivate init(_ machine: Machine, in installation: Installation) {
        self.machine = machine
        self.installation = installation
        machine.boot = { [unowned self] _ in
            guard let files, let site, !site.isSuperseded else { return Idle() }
            do { return try MemberProcess(files, on: self) } catch {
                preconditionFailure("\(name) has installed files with which it cannot start: \(error)")
            }
        }
    }

    var name: String { files?.identity.node ?? machine.name }
    var address: String { machine.endpoint.host }
    var process: MemberProcess? { machine.node as? MemberProcess }

    func start() {
        machine.start()
        installation.changes += 1
    }

    /// Ends the process without a warning.
    func stop() {
        let former: MemberProcess? = process
        machine.crash()
        former?.end()
        installation.network.breakConnections(to: machine)
        installation.changes += 1
    }

    func restart() {
        stop()
        start()
    }

    /// Ends the node, and sets its files and data aside.
    func clear() {
        stop()
        files = nil
        site = nil
        incarnations = IncarnationTable()
    }
}
