import Cluster
import EventModel
import Membership
import SansIO

/// A process that takes part in membership, announces the edges that dial it, and does nothing else.
public final class MembershipNode: SimulatedNode, HTTPRequestHandler {
    /// Runs the protocol; the same code as in production.
    public let driver: MembershipDriver
    /// The machine that it runs on.
    public unowned let machine: Machine
    /// Its signatures and encryption.
    public let crypto: SimulatedCrypto
    /// Called for every event, before anything else happens on the machine.
    public var onEvent: (MembershipEvent) -> Void = { _ in }
    /// Selects datagrams that the process does not receive; tests use it to add a bug.
    public var isDeaf: (([UInt8], NodeEndpoint) -> Bool)?
    /// Selects changes of uplinks that the process ignores; tests use it to add a bug.
    public var isDeafToUplinks: ((UplinkRegistry.Change) -> Bool)?

    /// The accounts that its cell hosts.
    public let accounts: [AccountID]
    private let seeds: [NodeEndpoint]
    private let uplinks: UplinkRegistry
    private let sponsor: EdgeSponsor

    /// Creates a process that is not started; nil if the machine's certificate names no node.
    ///
    /// - Parameters:
    ///   - machine: the machine that it runs on.
    ///   - accounts: the accounts that its cell hosts.
    ///   - seeds: the addresses through which it joins.
    ///   - configuration: the settings of the protocol.
    ///   - crypto: created for this process.
    ///   - trustDomain: the trust domain of all nodes.
    public init?(
        machine: Machine,
        accounts: [AccountID],
        seeds: [NodeEndpoint],
        configuration: MembershipConfiguration,
        crypto: SimulatedCrypto,
        trustDomain: String
    ) {
        guard
            let driver = machine.makeMembershipDriver(
                accounts: accounts,
                trustDomain: trustDomain,
                configuration: configuration,
                crypto: crypto
            )
        else { return nil }
        self.driver = driver
        self.machine = machine
        self.crypto = crypto
        self.seeds = seeds
        self.accounts = accounts
        uplinks = UplinkRegistry(trustDomain: trustDomain, clock: machine)
        sponsor = EdgeSponsor(driver, uplinks: uplinks, clock: machine) { _ in }
        uplinks.onChange = { [weak self] in if let self, isDeafToUplinks?($0) != true { sponsor.note($0) } }
    }

    /// Starts to take part in gossip.
    public func start() {
        machine.requestHandler = self
        machine.channelAcceptor = uplinks
        driver.observe { [unowned self] event in onEvent(event) }
        driver.start(seeds: seeds)
        guard isDeaf != nil, let hear = machine.datagrams.onReceive else { return }
        machine.datagrams.onReceive = { [unowned self] bytes, source in
            if isDeaf?(bytes, source) != true { hear(bytes, source) }
        }
    }

    /// Tells the other nodes that it leaves.
    public func leave() {
        driver.leave {}
    }

    /// Reads certificates and revocations again.
    public func certificatesChanged() {
        crypto.reload()
        driver.certificateRenewed()
        driver.trustChanged()
    }

    /// Answers another node's full-state sync.
    public func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if !driver.answerSync(request, reply) { reply.send(HTTPResponse(status: 404)) }
    }
}

extension Machine {
    /// The node that the machine's certificate names.
    public var nodeIdentity: NodeIdentity? {
        certificate.identity.uris.lazy.compactMap { NodeIdentity(uri: $0) }.first
    }
}
