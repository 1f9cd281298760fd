import Compression
import EventModel
import Membership
import PeerProtocol
import SansIO
import Simulation

@testable import Cluster

/// A cell of three members whose elections the test decides, and a node that follows it, on a simulated network.
final class FailoverScene {
    static let domain = "example.com"
    static let west = CellIdentity(authority: domain, cell: "west")

    /// The peer listener of a member.
    final class Member: SimulatedNode, HTTPRequestHandler, PeerChannelAcceptor, PeerFrameHandler {
        var roster: CellRoster
        /// Whether the member behaves like a release without rosters.
        var isLone = false
        private(set) var requests = 0
        /// The events that have come over uplinks.
        private(set) var entries: [ForwardEntry] = []
        let registry: UplinkRegistry
        let economy: UplinkEconomy?
        let forwarder: PeerForwarder
        private var publisher: RosterPublisher?

        init(_ machine: Machine, _ roster: CellRoster, terms: UplinkTerms?) {
            self.roster = roster
            economy = FailoverScene.economy(terms, machine)
            forwarder = PeerForwarder(
                directory: StaticDirectory(),
                links: machine.links,
                clock: machine,
                seed: 1,
                settings: ForwarderSettings(trustDomain: domain),
                economy: economy
            )
            registry = forwarder.uplinks
            registry.handler = self
            registry.accounts = { [PeerScene.b] }
            publisher = RosterPublisher(trustDomain: domain, clock: machine) { [unowned self] in self.roster }
            (machine.requestHandler, machine.channelAcceptor) = (self, self)
        }

        func start() {}

        func leave() {}

        func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
            requests += 1
            if request.target == PeerPath.roster, let publisher {
                return isLone ? reply.send(HTTPResponse(status: 204)) : publisher.handle(request, reply)
            }
            guard roster.term != nil else {
                return reply.send(HTTPResponse(status: 503, body: VerdictFrame(status: .notServing).encoded()))
            }
            guard let frame = ForwardFrame(anyForm: request.body) else {
                // It takes large events only as a whole.
                guard request.target == PeerPath.explain else { return reply.send(HTTPResponse(status: 404)) }
                return reply.send(HTTPResponse(status: 200, body: FramePart.Reply.refused.encoded))
            }
            let verdicts = VerdictFrame(verdicts: frame.items.map { _ in .accepted })
            reply.send(HTTPResponse(status: 200, body: verdicts.encoded()))
        }

        func refusal(path: String, connection: HTTPConnectionInfo) -> HTTPResponse? {
            roster.term == nil ? HTTPResponse(status: 503) : nil
        }

        func accepted(_ channel: any PeerChannel, path: String) { registry.accepted(channel, path: path) }

        func answer(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {
            guard roster.term != nil else { return completion(VerdictFrame(status: .notServing).encoded()) }
            completion(FailoverScene.accept(frame, into: &entries))
        }

        func explain(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {
            completion(VerdictFrame(status: .notServing).encoded())
        }
    }

    /// An edge, which can also have configured routes.
    final class Client: SimulatedNode, PeerFrameHandler {
        let directory = StaticDirectory()
        let routes = UplinkRoutes()
        let follower: CellFollower
        let forwarder: PeerForwarder
        let economy: UplinkEconomy?
        private(set) var keeper: UplinkKeeper?
        private(set) var entries: [ForwardEntry] = []

        init(_ machine: Machine, seeds: [PeerAddress], remembered: [RemoteCell], terms: UplinkTerms?) {
            economy = FailoverScene.economy(terms, machine)
            let (links, seed) = (machine.links, machine.generator.next())
            let own = CellIdentity(authority: domain, cell: "shop")
            follower = CellFollower(own: own, trustDomain: domain, links: links, clock: machine, seed: seed)
            forwarder = PeerForwarder(
                directory: LayeredDirectory([directory, routes]),
                links: links,
                clock: machine,
                seed: seed,
                settings: ForwarderSettings(trustDomain: domain),
                dialled: terms == nil ? UplinkRoutes() : routes
            )
            forwarder.follower = follower
            keeper = UplinkKeeper(
                to: seeds,
                trustDomain: domain,
                links: links,
                clock: machine,
                seed: seed,
                handler: self,
                settings: .init(economy: economy),
                routes: routes,
                accounts: { [PeerScene.a] }
            )
            follower.onChange = { [unowned self] cell, _ in
                forwarder.cellChanged(cell)
                keeper?.follow(follower.cells)
            }
            follower.use(seeds: seeds, remembering: remembered)
        }

        func start() { keeper?.start() }

        func leave() {}

        func answer(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {
            completion(FailoverScene.accept(frame, into: &entries))
        }

        func explain(_ frame: [UInt8], from identity: CertificateIdentity, completion: @escaping ([UInt8]) -> Void) {
            completion(VerdictFrame(status: .notServing).encoded())
        }
    }

    let world: World
    private(set) var machines: [Machine] = []
    private(set) var sent = 0
    private(set) var accepted = 0
    private(set) var failures: [ForwardFailure.Code] = []
    private var term: UInt64 = 0
    /// What the members offer to edges; nil makes them a release without terms.
    private let terms: UplinkTerms?

    init(seed: UInt64 = 1, leader: Int, terms: UplinkTerms? = nil) {
        self.terms = terms
        world = World(seed: seed)
        for index in 0..<3 { addMember("w\(index)", of: "west") }
        elect(leader)
    }

    static func economy(_ terms: UplinkTerms?, _ clock: any ClockPort) -> UplinkEconomy? {
        terms.map { UplinkEconomy(terms: $0, compressor: ZstdPrefixCompressor(), compresses: true, clock: clock) }
    }

    static func accept(_ bytes: [UInt8], into entries: inout [ForwardEntry]) -> [UInt8] {
        let items = ForwardFrame(anyForm: bytes)?.items ?? []
        for case .entry(let entry) in items { entries.append(entry) }
        return VerdictFrame(verdicts: items.map { _ in .accepted }).encoded()
    }

    static func endpoint(_ index: Int) -> NodeEndpoint { NodeEndpoint(host: "192.0.2.\(index + 1)", port: 7401) }

    func addMember(_ name: String, of cell: String) {
        let members = (0..<3).map { CellRoster.Member(name: "w\($0)", endpoint: Self.endpoint($0)) }
        add(name, of: cell) { [terms] in Member($0, CellRoster(members: members), terms: terms) }
    }

    func addClient(seeds: [Int], remembered: [RemoteCell] = [], terms: UplinkTerms? = nil) -> Client {
        let addresses = seeds.map { PeerAddress(endpoint: Self.endpoint($0), uri: nil) }
        add("s\(machines.count)", of: "shop") { Client($0, seeds: addresses, remembered: remembered, terms: terms) }
        guard let client = machines.last?.node as? Client else { preconditionFailure("the client runs") }
        world.run(for: .seconds(1))
        return client
    }

    private func add(_ name: String, of cell: String, boot: @escaping (Machine) -> any SimulatedNode) {
        let uri = "spiffe://\(Self.domain)/cell/\(cell)/node/\(name)"
        let certificate = world.network.certificates.issue(.init(uris: [uri], dnsNames: ["*.account.\(Self.domain)"]))
        let machine = world.addMachine(name: name, endpoint: Self.endpoint(machines.count), certificate: certificate)
        machines.append(machine)
        machine.boot = boot
        machine.start()
    }

    func member(_ index: Int) -> Member? { machines[index].node as? Member }

    func route(through index: Int) -> AccountRoute? {
        NodeIdentity(authority: Self.domain, cell: "west", node: "w\(index)").map {
            AccountRoute(cell: Self.west, nodes: [PeerNode(identity: $0, endpoint: Self.endpoint(index))])
        }
    }

    /// Tells the running members who leads, in the next term unless one is given.
    func elect(_ leader: Int?, term: UInt64? = nil) {
        self.term = term ?? self.term + 1
        for index in 0..<3 where machines[index].isRunning {
            member(index)?.roster.leader = leader.map { "w\($0)" }
            member(index)?.roster.term = index == leader ? self.term : nil
        }
    }

    /// Sends ten events a second.
    func send(from client: Client, seconds: Int) {
        for _ in 0..<seconds * 10 {
            sent += 1
            let entry = ForwardEntry(
                id: DeliveryID(event: UInt64(sent), target: 1),
                sourceAccount: PeerScene.a,
                principal: "arn:aws:iam::\(PeerScene.a):root",
                bus: "arn:aws:events:us-east-1:\(PeerScene.b):event-bus/default",
                envelope: Array("{}".utf8)
            )
            client.forwarder.forward(entry, to: PeerScene.b) { [unowned self] result in
                if case .failure(let failure) = result { failures.append(failure.code) } else { accepted += 1 }
            }
            world.run(for: .milliseconds(100))
        }
    }
}
