import EventModel
import Membership
import PeerProtocol
import RetryControl
import SansIO

/// Keeps uplinks open from an edge to the nodes that it dials, so that they can send to it.
///
/// A node accepts one uplink from another node. Addresses that lead to the same node share one uplink: the address that
/// has it keeps it. The other addresses are dialled again from time to time, because they may lead to another node one
/// day, and the channel is closed unused if they do not.
///
/// Each end of an uplink uses the certificates with which the connection was made. When one of the certificates
/// changes, a new uplink replaces the first one within ``renewalTime``, and nothing that is under way is lost. Any
/// address that leads to the node may renew it, because the address that had the uplink may lead to another node by
/// now, or may not accept connections any more.
///
/// A cell of several members needs one uplink, which only its leader accepts. The keeper adds the members that it is told of to its
/// addresses, and leaves the standbys alone while that uplink is open.
public final class UplinkKeeper {
    /// An uplink was opened or closed.
    public enum Change: Equatable, Sendable {
        /// The uplink to this address is open.
        case up(PeerAddress)
        /// The uplink is closed or could not be opened; it is tried again.
        case down(PeerAddress, reason: String)
    }

    /// An address that is dialled, and the node that it leads to.
    public struct Status: Equatable, Sendable {
        /// The address.
        public var address: PeerAddress
        /// The node that the address led to last; nil before the first time.
        public var peer: NodeIdentity?
        /// Whether that node, or the leader of its cell, has an uplink, by this address or another one.
        public var isUp: Bool
        /// How long the node has not answered over the uplink; nil while it answers in time.
        public var silence: Duration?
        /// Why the address has no uplink; nil while it has one, and before the first attempt has ended.
        public var trouble: String?
    }

    private final class Uplink {
        let address: PeerAddress
        var session: UplinkSession?
        /// The previous session, which this one has replaced, until the node has received its last answers.
        var former: UplinkSession?
        /// The node that this address led to last.
        var peer: NodeIdentity?
        /// Why the last attempt failed, or the last uplink ended.
        var trouble: String?
        /// Attempts that did not lead to a lasting uplink.
        var failures = 0
        /// The timer of the next attempt, or of the next check whether one is needed.
        var retry: TimerToken?
        var isDialling = false
        /// When the address was dialled last.
        var dialled = Timestamp.zero
        /// A channel to a node that has an uplink by another address; kept for a moment.
        var spare: (any PeerChannel)?
        /// Whether the address is not to be dialled any more.
        var isAbandoned = false

        init(_ address: PeerAddress) {
            self.address = address
        }
    }

    /// Called when an uplink is opened or closed.
    public var onChange: (Change) -> Void = { _ in }
    /// Returns what gossip announces about this node, given the nodes with an open uplink; nil for nothing.
    public var presence: ([NodeIdentity]) -> EdgePresence? = { _ in nil }
    /// Called with the claim that a node at the other end of an uplink knows instead of the one that was presented.
    public var onHeldClaim: (EdgePresence) -> Void = { _ in }
    /// Called with accounts that a node at the other end of an uplink hosts now, and did not host before.
    public var onHosted: ([AccountID]) -> Void = { _ in }
    /// Called with accounts that no dialled cell hosts any more. A tunnel may lead to them now.
    package var onWithdrawn: ([AccountID]) -> Void = { _ in }
    /// Called with a node that has asked for a report.
    package var onReportRequest: (NodeIdentity) -> Void = { _ in }
    /// Called with each new session before it starts.
    var onSession: (UplinkSession) -> Void = { _ in }
    private var presented: EdgePresence?
    private var uplinks: [Uplink]
    private var seeds: [PeerAddress]
    /// The known cells of several members.
    private var cells: [RemoteCell] = []
    private let links: any PeerLinkPort
    private let clock: any ClockPort
    private let trustDomain: String
    private let settings: UplinkSession.Settings
    private let backoff: RetryBackoff
    private let accounts: () -> [AccountID]
    private let routes: UplinkRoutes
    private weak var handler: (any PeerFrameHandler)?
    private var generator: SeededGenerator
    private let process: UplinkProcess
    private var isStopped = false
    /// How long a further channel stays open unused. If it caused the node to close the uplink, that happens within
    /// this time.
    private static let spareTime = Duration.seconds(1)
    /// How long an uplink may continue with former certificates. Each uplink is renewed at a random moment within this
    /// time, because a node with many uplinks renews all of them.
    public static let renewalTime = Duration.seconds(15)
    /// How long an address waits after it led to a node that already has an uplink. Links keep a connection for a
    /// minute after its last use, and would lead to the same node again.
    private static let detour = Duration.seconds(75)
    /// Spaces the attempts at a node that answers requests but refuses uplinks.
    private static let leastDialPause: Duration = .seconds(5)

    /// Creates a keeper; call ``start()``.
    ///
    /// - Parameters:
    ///   - addresses: the addresses to dial; each node gets one uplink.
    ///   - trustDomain: the trust domain, in lower case.
    ///   - links: connections to other nodes.
    ///   - clock: time and timers of the shard.
    ///   - seed: seeds the delays between attempts, and tells this process from clones of the edge.
    ///   - handler: answers the requests that arrive over the uplinks.
    ///   - settings: the settings of the sessions.
    ///   - backoff: the delays between attempts.
    ///   - routes: receives the accounts of the cells at the other ends of the uplinks.
    ///   - accounts: returns the accounts that this cell hosts.
    public init(
        to addresses: [PeerAddress],
        trustDomain: String,
        links: any PeerLinkPort,
        clock: any ClockPort,
        seed: UInt64,
        handler: any PeerFrameHandler,
        settings: UplinkSession.Settings = UplinkSession.Settings(),
        backoff: RetryBackoff = RetryBackoff(base: .seconds(1), cap: .seconds(60)),
        routes: UplinkRoutes = UplinkRoutes(),
        accounts: @escaping () -> [AccountID]
    ) {
        uplinks = addresses.map(Uplink.init)
        seeds = addresses
        self.trustDomain = trustDomain
        self.links = links
        self.clock = clock
        self.handler = handler
        self.settings = settings
        self.backoff = backoff
        self.routes = routes
        self.accounts = accounts
        generator = SeededGenerator(seed: seed)
        process = UplinkProcess(seed: seed, now: clock.uptime)
        routes.keeper = self
    }

    /// Opens the uplinks.
    public func start() {
        for uplink in uplinks { open(uplink) }
    }

    /// Closes the uplinks and opens no new ones.
    public func stop() {
        isStopped = true
        for uplink in uplinks {
            uplink.session?.close()
            uplink.former?.close()
            takeSpare(of: uplink)?.close()
        }
    }

    /// Replaces the addresses to dial. The uplinks of addresses that remain stay open. What nodes have stated of their accounts
    /// ends if no address leads to them any more.
    public func use(_ seeds: [PeerAddress]) {
        self.seeds = seeds
        var endpoints = Set(seeds.map(\.endpoint))
        let members = cells.filter { $0.seeds.contains { endpoints.contains($0.endpoint) } }.flatMap(\.members)
        let addresses = seeds + members.filter { endpoints.insert($0.endpoint).inserted }.map(\.address)
        let former = uplinks
        guard !isStopped, addresses != former.map(\.address) else { return }
        uplinks = addresses.map { address in former.first { $0.address == address } ?? Uplink(address) }
        for uplink in former where !addresses.contains(uplink.address) { abandon(uplink) }
        routes.keep(Set(uplinks.compactMap(\.peer)))
        for uplink in uplinks where !former.contains(where: { $0 === uplink }) { open(uplink) }
        announceChangedPresence()
    }

    private func abandon(_ uplink: Uplink) {
        uplink.isAbandoned = true
        if let timer = uplink.retry { clock.cancel(timer) }
        uplink.retry = nil
        takeSpare(of: uplink)?.close()
        uplink.former?.close()
        guard let session = uplink.session else { return }
        uplink.session = nil
        session.onEnd = nil
        session.close()
        for other in uplinks where other.peer == session.peer && other.session == nil {
            takeSpare(of: other)?.close()
            other.failures = 0
            retry(other)
        }
    }

    /// Closes the uplinks, so that new ones are opened with the present terms.
    package func reconnect() {
        for uplink in uplinks {
            uplink.failures = 0
            uplink.session?.close()
        }
    }

    /// Ends the backoff of the addresses without an uplink, because the cause of their failures may be gone.
    package func resetBackoff() {
        guard !isStopped else { return }
        for uplink in uplinks where uplink.session == nil && uplink.trouble != nil {
            uplink.failures = 0
            if !uplink.isDialling { retry(uplink) }
        }
    }

    /// Announces again what this cell hosts.
    public func announce() {
        let greeting = greeting()
        for uplink in uplinks { uplink.session?.greet(greeting, from: process) }
    }

    private func greeting() -> UplinkGreeting {
        presented = presence(uplinks.compactMap { $0.session?.peer })
        return UplinkGreeting(accounts: accounts(), presence: presented)
    }

    /// The addresses with an open uplink, in the configured order.
    public var open: [PeerAddress] { uplinks.filter { $0.session != nil }.map(\.address) }

    var sessions: [UplinkSession] { uplinks.compactMap(\.session) }

    var economy: UplinkEconomy? { settings.economy }

    /// Dials a node that has answered a request but has no uplink, instead of waiting for the next attempt.
    func dialSoon(_ node: NodeIdentity) {
        guard !hasUplink(of: node), let uplink = uplinks.first(where: { $0.peer == node }),
            clock.now >= uplink.dialled + Self.leastDialPause
        else { return }
        open(uplink)
    }

    /// The configured addresses in their order, then the learned ones that have an uplink.
    public var states: [Status] {
        uplinks.filter { $0.session != nil || seeds.contains($0.address) }.map { uplink in
            let peer = uplink.session?.peer ?? cell(of: uplink)?.node(at: uplink.address.endpoint) ?? uplink.peer
            let shared = uplinks.first { $0.session != nil && $0.session?.peer == peer }?.session
            let session = uplink.session ?? shared ?? cellSession(of: uplink)
            var status = Status(address: uplink.address, peer: peer, isUp: session != nil, silence: session?.silentFor)
            if session == nil { status.trouble = uplink.trouble }
            return status
        }
    }

    /// How far the clocks of the nodes at the other ends are ahead of this node's.
    public var clocks: [NodeIdentity: ClockSample] {
        var samples: [NodeIdentity: ClockSample] = [:]
        for session in uplinks.compactMap(\.session) { samples[session.peer] = session.clockSample }
        return samples
    }

    private func open(_ uplink: Uplink) {
        guard !isStopped, !uplink.isAbandoned, uplink.session == nil else { return }
        if cellSession(of: uplink)?.isRetired == false { return retry(uplink) }
        dial(uplink)
    }

    private func dial(_ uplink: Uplink) {
        guard !uplink.isDialling else { return }
        uplink.isDialling = true
        uplink.dialled = clock.now
        links.openChannel(path: PeerPath.uplink, with: uplink.address) { [weak self] result in
            guard let self else { return }
            uplink.isDialling = false
            switch result {
            case .success(let channel) where uplink.isAbandoned: channel.close()
            case .failure(let error): failed(uplink, error.description)
            case .success(let channel): opened(uplink, channel)
            }
        }
    }

    private func opened(_ uplink: Uplink, _ channel: any PeerChannel) {
        guard !isStopped, let peer = NodeIdentity(channel.identity, trustDomain: trustDomain) else {
            channel.close()
            return failed(uplink, "The certificate of \(uplink.address.endpoint) names no node of the trust domain.")
        }
        let isNews = uplink.peer != peer && uplink.session == nil
        uplink.peer = peer
        if let holder = uplinks.first(where: { $0 !== uplink && $0.session?.peer == peer }) {
            guard holder.session?.isRetired == true, !channel.isRetired else {
                if isNews { onChange(.down(uplink.address, reason: "Another address leads to \(peer) too.")) }
                return spare(channel, of: uplink)
            }
            trade(uplink, holder)
        }
        begin(uplink, channel, with: peer)
    }

    /// Exchanges the sessions of two addresses, so that the first one can renew the uplink that the other one has. The
    /// other one continues with the session of the first, which must be renewed too, or with none.
    private func trade(_ uplink: Uplink, _ holder: Uplink) {
        let (mine, other) = (uplink.session, holder.session)
        hold(other, by: uplink)
        hold(mine, by: holder)
        if let mine { holder.peer = mine.peer }
        retry(holder)
    }

    private func hold(_ session: UplinkSession?, by uplink: Uplink) {
        uplink.session = session
        guard let session else { return }
        let peer = session.peer
        session.onEnd = { [weak self] error in
            uplink.session = nil
            self?.ended(uplink, peer, error)
        }
    }

    private func hasUplink(of peer: NodeIdentity) -> Bool { uplinks.contains { $0.session?.peer == peer } }

    /// Keeps a further channel for a moment, and then closes it unused.
    private func spare(_ channel: any PeerChannel, of uplink: Uplink) {
        uplink.spare = channel
        let end = { [weak self, weak uplink, weak channel] in
            guard let self, let uplink, let channel, uplink.spare === channel else { return }
            takeSpare(of: uplink)
            channel.close()
            watch(uplink, after: Self.detour)
        }
        channel.onClose = { _ in end() }
        _ = clock.schedule(after: Self.spareTime, for: .node, end)
    }

    @discardableResult
    private func takeSpare(of uplink: Uplink) -> (any PeerChannel)? {
        let channel = uplink.spare
        channel?.onClose = nil
        uplink.spare = nil
        return channel
    }

    private func begin(_ uplink: Uplink, _ channel: any PeerChannel, with peer: NodeIdentity) {
        let former = uplink.session
        let session = UplinkSession(channel, peer: peer, clock: clock, settings: settings, handler: handler)
        hold(session, by: uplink)
        if let former { release(former, of: uplink) }
        session.onHeldClaim = { [weak self] in self?.onHeldClaim($0) }
        session.onReportRequest = { [weak self] in self?.onReportRequest(peer) }
        let endpoint = uplink.address.endpoint
        session.onHosting = { [weak self, weak session] accounts in
            guard let self, let session else { return }
            take(accounts, of: session, at: endpoint)
        }
        onSession(session)
        session.start()
        let before = presented
        session.greet(greeting(), from: process)
        // The nodes that pass on what this node says about itself must have its newest claim; otherwise they would
        // repeat an older one.
        if presented != before { announce() }
        onChange(.up(uplink.address))
        // Only an uplink that lasts counts as a success. Otherwise a node that accepts and closes uplinks would be
        // dialled without a pause.
        _ = clock.schedule(after: settings.pingAfter, for: .node) { [weak session] in
            if let session, session.isOpen { uplink.failures = 0 }
        }
        watch(uplink)
    }

    /// Accepts the accounts that the certificate of the node covers; all others are ignored.
    private func take(_ accounts: [AccountID], of session: UplinkSession, at endpoint: NodeEndpoint) {
        let scope = AccountScope(session.identity, trustDomain: trustDomain)
        let connected = Set(uplinks.compactMap { $0.session?.peer })
        let hosted = accounts.filter(scope.covers)
        let former: [AccountID] = routes.accounts
        let added = routes.set(session.peer, at: endpoint, hosting: hosted, connected: connected)
        if cells.contains(where: { $0.identity == CellIdentity(of: session.peer) }) {
            routes.forgetPredecessors(of: session.peer)
        }
        if !added.isEmpty { onHosted(added) }
        onWithdrawn(former.filter { !routes.contains($0) })
    }

    /// Dials again if the uplink uses former certificates, or if there is none after the pause.
    private func watch(_ uplink: Uplink, after pause: Duration = .zero) {
        if let timer = uplink.retry { clock.cancel(timer) }
        let milliseconds = Int64.random(in: 1_000...Self.renewalTime.milliseconds, using: &generator)
        let wait = pause + .milliseconds(milliseconds)
        uplink.retry = clock.schedule(after: wait, for: .node) { [weak self] in
            uplink.retry = nil
            guard let self, !isStopped else { return }
            guard let session = uplink.session else { return open(uplink) }
            if session.isRetired { dial(uplink) } else { watch(uplink) }
        }
    }

    /// Gives the node at the other end time to close a session that was replaced, because it may still wait for
    /// answers.
    private func release(_ former: UplinkSession, of uplink: Uplink) {
        uplink.former?.close()
        uplink.former = former
        former.onEnd = { _ in uplink.former = nil }
        _ = clock.schedule(after: settings.closeAfter, for: .node) { [weak former] in former?.close() }
    }

    /// Handles a closed uplink. If there is a further channel to the node, it replaces the uplink.
    private func ended(_ uplink: Uplink, _ peer: NodeIdentity, _ error: PeerLinkError?) {
        if !isStopped, let heir = uplinks.first(where: { $0.spare != nil && $0.peer == peer }),
            let channel = takeSpare(of: heir)
        {
            begin(heir, channel, with: peer)
        } else if !isStopped, uplink.failures == 0 {
            // Other addresses led to the node without success only because this address had the uplink, so they may try
            // again at once. This does not apply after an uplink that did not last: a node that accepts and closes
            // uplinks would be dialled by each address in turn, without a pause.
            for other in uplinks where other !== uplink && other.session == nil {
                guard other.peer == peer || cell(of: other)?.identity == CellIdentity(of: peer) else { continue }
                other.failures = 0
                retry(other)
            }
        }
        failed(uplink, error?.description ?? "The other side closed it.")
    }

    private func failed(_ uplink: Uplink, _ reason: String) {
        guard !isStopped, !uplink.isAbandoned else { return }
        // The replacement of an open uplink could not be opened.
        guard uplink.session == nil else { return watch(uplink) }
        uplink.trouble = reason
        if !isStandby(uplink) { onChange(.down(uplink.address, reason: reason)) }
        retry(uplink)
        announceChangedPresence()
    }

    /// Announces this node again if other nodes have to pass on what it says about itself.
    private func announceChangedPresence() {
        if let presented, presence(uplinks.compactMap { $0.session?.peer }) != presented { announce() }
    }

    private func retry(_ uplink: Uplink) {
        guard uplink.session == nil else { return watch(uplink) }
        uplink.failures += 1
        let delay = backoff.delay(beforeRetry: uplink.failures, using: &generator)
        if let timer = uplink.retry { clock.cancel(timer) }
        uplink.retry = clock.schedule(after: delay, for: .node) { [weak self] in
            uplink.retry = nil
            self?.open(uplink)
        }
    }
}

/// Cells of several members.
extension UplinkKeeper {
    /// Takes what is known about other cells, and moves the uplinks of those that have a new leader.
    public func follow(_ cells: [RemoteCell]) {
        guard !isStopped else { return }
        let known = self.cells.compactMap(\.leader)
        self.cells = cells
        use(seeds)
        for cell in cells {
            guard let leader = cell.leader, !known.contains(leader) else { continue }
            // The uplink of a leader whose machine is lost would stay open for most of a minute.
            for session in uplinks.compactMap(\.session) where CellIdentity(of: session.peer) == cell.identity {
                if session.peer != leader.identity { session.close() }
            }
            for uplink in uplinks where cell.node(at: uplink.address.endpoint) == leader.identity {
                uplink.failures = 0
                open(uplink)
            }
        }
    }

    private func cell(of uplink: Uplink) -> RemoteCell? {
        cells.first { $0.node(at: uplink.address.endpoint) != nil }
    }

    /// The uplink of the cell of several members that an address leads to.
    private func cellSession(of uplink: Uplink) -> UplinkSession? {
        guard let cell = cell(of: uplink) else { return nil }
        return uplinks.compactMap(\.session).first { CellIdentity(of: $0.peer) == cell.identity }
    }

    /// Whether another member is known to lead, so that no uplink is expected at this address.
    private func isStandby(_ uplink: Uplink) -> Bool {
        guard let cell = cell(of: uplink), let leader = cell.leader?.identity ?? cellSession(of: uplink)?.peer else {
            return false
        }
        return cell.node(at: uplink.address.endpoint) != leader
    }
}
