import Cluster
import EventModel
import Gateway
import Membership
import PeerProtocol
import SansIO

/// A cell as gateways see it. Its leadership and its accounts are a model; its members run the real ``GatewayHost``.
final class HostingCell {
    let identity: CellIdentity
    private(set) var members: [Machine] = []
    var accounts: [AccountID: AccountHosting] = [:]
    var keys: [String: (account: AccountID, secret: UInt64)] = [:]
    var onRequest: (HTTPRequest, any HTTPReply, Machine) -> Void = { _, _, _ in }
    private var nodes: [PeerNode] = []
    private var term: UInt64 = 0

    init(_ name: String, members count: Int, covering covered: [AccountID], in world: World) {
        identity = CellIdentity(authority: SimulatedGateway.trustDomain, cell: name)
        let names = covered.map { "\($0).account.\(SimulatedGateway.trustDomain)" }
        for index in 0..<count {
            let machine = world.addNode("\(name)-\(index)", of: name, dnsNames: names)
            members.append(machine)
            nodes += machine.certificate.identity.uris.compactMap(NodeIdentity.init(uri:)).map {
                PeerNode(identity: $0, endpoint: machine.endpoint)
            }
            machine.boot = { [self] in HostingMember($0, of: self) }
            machine.start()
        }
    }

    var route: GatewayRoute { GatewayRoute(cell: identity, path: .direct(nodes)) }
    var leader: Machine { members[Int(term) % members.count] }

    func electNext() { term += 1 }

    fileprivate func roster(at machine: Machine) -> CellRoster {
        let listed = members.map { CellRoster.Member(name: $0.name, endpoint: $0.endpoint) }
        return CellRoster(members: listed, leader: leader.name, term: leader === machine ? term + 1 : nil)
    }
}

private final class HostingMember: SimulatedNode, HostedAPI, HTTPRequestHandler {
    private let machine: Machine
    private let cell: HostingCell
    private let host: GatewayHost
    private let rosters: RosterPublisher

    init(_ machine: Machine, of cell: HostingCell) {
        (self.machine, self.cell) = (machine, cell)
        host = GatewayHost(trustDomain: SimulatedGateway.trustDomain, clock: machine)
        rosters = RosterPublisher(trustDomain: SimulatedGateway.trustDomain, clock: machine) {
            cell.roster(at: machine)
        }
    }

    var isServing: Bool { cell.leader === machine }
    var legacyKeys: KeyList { KeyList(cell.keys.sorted { $0.key < $1.key }.map { ($0.key, $0.value.account) }) }
    var keysAndAccounts: KeyList {
        KeyList(legacyKeys, accounts: cell.accounts.keys.sorted())
    }

    func start() {
        host.api = self
        machine.requestHandler = self
        machine.channelAcceptor = host
    }

    func leave() { host.drain(within: .seconds(1)) {} }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if request.target == PeerPath.roster { rosters.handle(request, reply) } else { host.handle(request, reply) }
    }

    func hosting(of account: AccountID) -> AccountHosting { cell.accounts[account] ?? .absent }

    func proof(for challenge: KeyChallenge) -> [UInt8]? {
        guard let key = cell.keys[challenge.keyID], key.account == challenge.account else { return nil }
        let signature = SimulatedGateway.signature(of: challenge.text, secret: key.secret)
        return SimulatedGateway.proof(signature: signature, account: key.account)
    }

    func run(relayed request: HTTPRequest, _ reply: any HTTPReply, knownAccount: AccountID?) {
        cell.onRequest(request, reply, machine)
    }
}

/// Routes that the world sets, rightly or wrongly.
final class ScriptedDirectory: GatewayDirectory {
    var coreCells: [GatewayRoute] = []
    let edgeCells: [GatewayRoute] = []
    var routes: [AccountID: GatewayRoute] = [:]
    var absences: Absences = Absences()
    var formerRoutes: Set<AccountID> = []

    func isFormerRoute(to account: AccountID) -> Bool { formerRoutes.contains(account) }

    func route(to account: AccountID) -> GatewayRoute? { routes[account] }
}

extension World {
    /// Adds and starts a gateway.
    func addGateway(_ name: String, directory: ScriptedDirectory, settings: GatewaySettings = GatewaySettings())
        -> Machine
    {
        let role = GatewayProtocol.certificateName(trustDomain: SimulatedGateway.trustDomain)
        let machine = addNode(name, of: name, dnsNames: [role])
        machine.boot = { SimulatedGateway($0, directory: directory, settings: settings) }
        machine.start()
        return machine
    }

    fileprivate func addNode(_ name: String, of cell: String, dnsNames: [String]) -> Machine {
        let uri = "spiffe://\(SimulatedGateway.trustDomain)/cell/\(cell)/node/\(name)"
        let machine = addMachine(name, uri: uri, dnsNames: dnsNames)
        machine.hasFixedAddress = true
        return machine
    }
}
