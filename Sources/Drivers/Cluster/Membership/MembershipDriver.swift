import EventModel
import Membership
import SansIO

/// Runs the membership protocol of one node over its ports.
///
/// The driver belongs to one shard: all calls, and the calls of its observers, happen there. It never closes a peer
/// link: a node that is considered dead may still be reachable, and a working link proves more than a missing datagram.
public final class MembershipDriver {
    /// The answer of the peer listener to a request for ``MembershipSync/path``.
    public enum SyncAnswer: Equatable, Sendable {
        /// 200 with this body.
        case answer([UInt8])
        /// 403: the link's certificate is not that of a node of the trust domain.
        case notANode
        /// 400: the request is malformed or of another trust domain, or there were too many requests.
        case refused
    }

    private var instance: SWIMInstance
    private var generator: SeededGenerator
    private let clock: any ClockPort
    private let datagrams: any DatagramPort
    private let links: any PeerLinkPort
    private var observers: [(MembershipEvent) -> Void] = []
    private var timer: (token: TimerToken, at: Timestamp)?
    private var lastNow: Timestamp
    private var isRunning = false
    private var leaveCompletion: (() -> Void)?
    /// The accounts that ``announce(_:)`` has put off, and the timer that announces them.
    private var waitingAccounts: [AccountID] = []
    private var announcementTimer: TimerToken?
    /// When the announcements so far would have ended at one for each interval, in milliseconds of uptime.
    private var announcedUntil: Int64 = 0

    /// Half of ``MembershipConfiguration/changesPerMinutePerMember``. The rest is for certificates and the load.
    private static let announcementInterval: Duration = .seconds(2)
    private static let announcementsAtOnce: Int64 = 16

    /// Creates a driver that does nothing until ``start(seeds:)``.
    ///
    /// - Parameters:
    ///   - instance: the state of the protocol.
    ///   - clock: time and timers of the shard.
    ///   - datagrams: the gossip port, bound to the address that the instance announces.
    ///   - links: the links for full-state syncs.
    ///   - seed: seeds the protocol's randomness.
    public init(
        instance: SWIMInstance,
        clock: any ClockPort,
        datagrams: any DatagramPort,
        links: any PeerLinkPort,
        seed: UInt64
    ) {
        self.instance = instance
        self.clock = clock
        self.datagrams = datagrams
        self.links = links
        generator = SeededGenerator(seed: seed)
        lastNow = clock.now
    }

    /// Starts to take part in gossip.
    ///
    /// - Parameter seeds: addresses of peer listeners of some members; this node's own address is allowed.
    public func start(seeds: [NodeEndpoint]) {
        precondition(!isRunning, "started twice")
        isRunning = true
        datagrams.onReceive = { [weak self] bytes, source in self?.received(bytes, source) }
        perform(instance.started(seeds: seeds, now: clock.now, using: &generator))
    }

    /// Exchanges views with the new leader of a cell at once. Only leaders take part in gossip, so it may know no other node.
    public func meet(_ node: NodeIdentity, at endpoint: NodeEndpoint) {
        guard isRunning else { return }
        perform(instance.learned(of: PeerAddress(endpoint: endpoint, uri: node.uri), now: clock.now))
    }

    /// Stops at once, without telling the other nodes.
    public func stop() {
        isRunning = false
        datagrams.onReceive = nil
        if let timer { clock.cancel(timer.token) }
        timer = nil
        if let announcementTimer { clock.cancel(announcementTimer) }
        announcementTimer = nil
    }

    /// Tells the other nodes that this node leaves, and completes when they have had time to receive it. The node then
    /// takes no part in gossip any more.
    public func leave(completion: @escaping () -> Void) {
        guard isRunning, leaveCompletion == nil else { return completion() }
        leaveCompletion = completion
        perform(instance.leaveRequested(now: clock.now, using: &generator))
    }

    /// Calls an observer for every event of this node's view, including changes of the directory.
    public func observe(_ observer: @escaping (MembershipEvent) -> Void) { observers.append(observer) }

    /// Every core member of the view, by identity.
    public var members: [Member] { instance.members.sorted { $0.identity < $1.identity } }

    /// This node, as it sees itself.
    public var own: Member { instance.own }

    /// The number of members that are alive or suspected, including this node.
    public var presentCount: Int { instance.presentCount }

    /// The number of known edges.
    public var edgeCount: Int { instance.edgeCount }

    /// The number of lists of accounts that present nodes name and that this node does not have.
    public var missingAccountLists: Int { instance.missingAccountLists }

    /// Whether this node knows only some of the accounts of a present member.
    public var lacksAccountLists: Bool { instance.lacksAccountLists }

    /// The number of nodes whose claims were refused recently because they are more than 12 hours ahead of this node's
    /// clock.
    public var nodesAheadOfClock: Int { instance.nodesAheadOfClock }

    /// How far the clocks of other members are ahead of this node's.
    public var clocks: [NodeIdentity: ClockSample] { instance.clocks }

    /// The places from which datagrams come under keys that this node does not have, with the member there.
    public var unknownKeys: [(source: UnknownKeySource, member: NodeIdentity?)] { instance.unknownKeys }

    /// A number that is equal in equal views.
    public var viewFingerprint: UInt64 { instance.viewFingerprint }

    /// A number that is equal in views with the same edges.
    public var edgeFingerprint: UInt64 { instance.edgeFingerprint }

    /// Which cell hosts which account.
    public var directory: AccountDirectory { instance.directory }

    /// The cell that hosts an account: a present one, or else one whose nodes are considered dead but are still asked.
    public func host(of account: AccountID) -> (entry: DirectoryEntry, isHeldDead: Bool)? {
        if let entry = directory.entry(for: account) { return (entry, false) }
        return instance.formerDirectory.entry(for: account).map { ($0, true) }
    }

    /// Counts of all protocol steps.
    public var counters: MembershipCounters { instance.counters }

    /// How slow this node seems to be: 0 is healthy.
    public var localHealth: Int { instance.localHealth }

    /// A member by its identity.
    public func member(_ identity: NodeIdentity) -> Member? { instance.member(instance.key(of: identity)) }

    /// Changes the description of this node. Each change goes to all nodes, so the load should change in coarse steps.
    ///
    /// - Parameter change: changes the current description.
    public func describe(_ change: (inout NodeDescription) -> Void) {
        var description = instance.own.description
        description.accounts = instance.ownDescription.accounts
        change(&description)
        perform(instance.changedDescription(description, now: clock.now))
    }

    /// Announces the accounts that this node hosts. After a burst of changes, further ones are announced together every two
    /// seconds: other nodes drop claims that come too often, and cannot fetch a list that is replaced before they ask for it.
    public func announce(_ accounts: [AccountID]) {
        waitingAccounts = accounts
        guard announcementTimer == nil else { return }
        let now: Int64 = clock.uptime.milliseconds
        let interval: Int64 = Self.announcementInterval.milliseconds
        let wait: Int64 = announcedUntil - (Self.announcementsAtOnce - 1) * interval - now
        guard wait <= 0 else {
            announcementTimer = clock.schedule(after: .milliseconds(wait), for: .node) { [weak self] in
                guard let self else { return }
                announcementTimer = nil
                announce(waitingAccounts)
            }
            return
        }
        let former: UInt64 = instance.own.incarnation
        describe { $0.accounts = accounts }
        // Accounts that wait for their certificate cause no claim.
        if instance.own.incarnation != former { announcedUntil = max(announcedUntil, now) + interval }
    }

    /// The key of an identity.
    package func key(of identity: NodeIdentity) -> NodeKey { instance.key(of: identity) }

    /// The number that identifies the trust domain in messages.
    package var domain: UInt64 { instance.domain }

    /// Sends a member a datagram with any items.
    package func send(_ items: [(kind: MessageHeader.ItemKind, content: [UInt8])], to listener: NodeKey) {
        guard isRunning else { return }
        perform(instance.send(items, to: listener, now: clock.now))
    }

    /// Starts to use the certificate that the crypto port presents now.
    public func certificateRenewed() {
        perform(instance.renewedCertificate(now: clock.now))
    }

    /// Checks every certificate again, because roots or revocation lists have changed.
    public func trustChanged() {
        perform(instance.changedTrust(now: clock.now, using: &generator))
    }

    /// Answers another node's full-state sync.
    ///
    /// - Parameters:
    ///   - body: the body of the request.
    ///   - identity: the identity in the certificate of the link.
    /// - Returns: the answer.
    public func answerSync(_ body: [UInt8], from identity: CertificateIdentity) -> SyncAnswer {
        guard let node = NodeIdentity(identity, trustDomain: instance.trustDomain) else { return .notANode }
        guard isRunning else { return .refused }
        let (answer, actions) = instance.receivedSyncRequest(body, from: node, now: clock.now, using: &generator)
        perform(actions)
        return answer.map { .answer($0) } ?? .refused
    }

    /// Responds to another node's full-state sync; false for any other request.
    public func answerSync(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.target == MembershipSync.path else { return false }
        let peer = request.method == "POST" && request.fault == nil ? request.connection.clientIdentity : nil
        switch peer.map({ answerSync(request.body, from: $0) }) {
        case .answer(let body):
            let type = HTTPField("content-type", "application/octet-stream")
            reply.send(HTTPResponse(status: 200, headers: [type], body: body))
        case .notANode: reply.send(HTTPResponse(status: 403))
        case .refused, nil: reply.send(HTTPResponse(status: 400))
        }
        return true
    }

    /// All known edges, by identity.
    public var edgeViews: [EdgeView] { instance.edgeViews }

    /// Announces an edge that has opened its uplink to this node.
    ///
    /// - Parameters:
    ///   - node: the identity in the certificate of the uplink; a claim of another node is refused.
    ///   - claim: the signed claim of the edge. The uplink is announced only if the claim names this node as a sponsor.
    ///   - chain: the chain of its certificate.
    ///   - accounts: the accounts that it hosts, if its claim cannot contain all of them.
    /// - Returns: whether the claim is accepted, and then the key of the edge for ``edgeDetached(_:)``.
    public func edgeAttached(
        _ node: NodeIdentity,
        claim: [UInt8],
        chain: [UInt8],
        accounts: [AccountID] = []
    ) -> EdgeOutcome {
        guard isRunning, instance.isClaim(claim, of: node) else { return .refused }
        let (outcome, actions) = instance.edgeAttached(
            claim: claim,
            chain: chain,
            accounts: accounts,
            now: clock.now,
            using: &generator
        )
        perform(actions)
        return outcome
    }

    /// The claim and chain that this node knows for a node instead of a presented claim, unless the presented one is
    /// newer.
    func claimHeld(of node: NodeIdentity, insteadOf claim: [UInt8]) -> (claim: [UInt8], chain: [UInt8])? {
        instance.isClaim(claim, of: node) ? instance.claimHeld(insteadOf: claim) : nil
    }

    /// Whether this node knows an edge under the certificate of a presented claim.
    func holdsEdge(_ node: NodeIdentity, _ claim: [UInt8]) -> Bool {
        instance.isClaim(claim, of: node) && instance.holdsEdge(claim)
    }

    /// Whether a claim that an edge presented is the one that this node knows.
    func isHeld(_ claim: [UInt8]) -> Bool { instance.isHeld(claim) }

    /// Whether an edge with an uplink to this node must be presented again.
    func lacksEdge(_ edge: NodeKey) -> Bool { instance.lacksEdge(edge) }

    /// Withdraws an edge whose uplink to this node is closed.
    public func edgeDetached(_ edge: NodeKey) {
        guard isRunning else { return }
        perform(instance.edgeDetached(edge, now: clock.now))
    }

    private func received(_ bytes: [UInt8], _ source: NodeEndpoint) {
        guard isRunning else { return }
        perform(instance.receivedDatagram(bytes, from: source, now: clock.now, using: &generator))
    }

    private func perform(_ actions: [MembershipAction]) {
        for action in actions {
            switch action {
            case .send(let bytes, let endpoint): datagrams.send(bytes, to: endpoint)
            case .sync(let sync): begin(sync)
            case .event(let event): publish(event)
            }
        }
        arm()
    }

    private func publish(_ event: MembershipEvent) {
        for observe in observers { observe(event) }
        guard event == .leaveCompleted else { return }
        stop()
        leaveCompletion?()
        leaveCompletion = nil
    }

    private func begin(_ sync: MembershipSync) {
        links.exchange(
            sync.body,
            path: MembershipSync.path,
            with: sync.peer,
            timeout: MembershipSync.timeout
        ) { [weak self] result in self?.completed(sync, result) }
    }

    private func completed(_ sync: MembershipSync, _ result: Result<PeerReply, PeerLinkError>) {
        guard isRunning else { return }
        if case .success(let reply) = result, reply.status == 200 {
            perform(
                instance.receivedSyncReply(reply.body, number: sync.number, now: clock.now, using: &generator)
            )
        } else {
            perform(instance.syncFailed(number: sync.number, now: clock.now))
        }
    }

    /// Keeps one timer for the next wake-up of the instance. If the wall clock is set back, the times of the instance
    /// move with it, and the timer is created again.
    private func arm() {
        guard isRunning else { return }
        let next = instance.nextWakeup
        let now = clock.now
        let wasSetBack = now < lastNow
        lastNow = now
        if let timer {
            if timer.at == next, !wasSetBack { return }
            clock.cancel(timer.token)
        }
        guard next != .distantFuture else {
            timer = nil
            return
        }
        let token = clock.schedule(after: max(next - now, .zero), for: .node) { [weak self] in self?.wake() }
        timer = (token, next)
    }

    private func wake() {
        timer = nil
        guard isRunning else { return }
        perform(instance.timerFired(now: clock.now, using: &generator))
    }
}
