import AccessPolicy
import Certificates
import EventModel
import Membership
import SansIO
import StorePorts

/// The guardrails of a node, and what it knows about the organizations of accounts (decision 83). Belongs to the shard.
package final class GuardrailKeeper: AccountPlaces, GuardrailPort {
    /// Where a node has its guardrails from.
    package enum Role: Equatable, Sendable {
        /// It has no peers.
        case alone
        /// Its certificates come from an outside CA, so it keeps its own.
        case independent
        /// It keeps and signs those of the installation.
        case issuing
        /// It takes all signed statements, from any cell.
        case following(registrar: CellIdentity)
        /// It fetches what concerns it from the cell that has enrolled it.
        case edge(registrar: CellIdentity)
    }

    /// How a node with peers reaches them.
    struct Network {
        let facts: FactKeeper
        let link: IssuerLink
        let view: any ClusterViewPort
    }

    package let role: Role
    package let relay: FactRelay<GuardrailBook>
    package var hosted: (AccountID) -> AccountPlace = { _ in .unknown }
    /// Called when the guardrails or an answer of ``place(of:)`` may have changed.
    package var onChange: () -> Void = {}
    /// Called when the reports of edges would have another content or another response.
    package var onEdgeNews: () -> Void = {}

    let store: any StorePort
    let clock: any ClockPort
    /// Nil for ``Role/alone``.
    let network: Network?
    let spreader: FactSpreader<GuardrailBook, CellIdentity>?
    var generator: SeededGenerator
    var cells: CellSpreading = CellSpreading()
    /// By name, in a cell that enrolls edges.
    var edges: [String: EdgeStanding] = [:]
    /// The edges that have reported to this leader, and were offered no guardrail since. Any other may have a former one.
    var reporters: Set<String> = []
    var fetching: EdgeFetching = EdgeFetching()
    /// The latest versions that other nodes have stated, where they are later than this node's. The operator's next change of the
    /// subject supersedes them, even if this node cannot verify them.
    private(set) var heard: [String: RegistryStatement.Version] = [:]
    /// Counts the calls of ``onChange``.
    private(set) var revision: UInt64 = 0
    /// Whether this cell or another one has needed an organization. Until then, the issuing cell publishes nothing.
    var isAsked: Bool = false
    private(set) var isStopped: Bool = false

    /// Creates the keeper of a node without peers.
    package convenience init(
        certificates: any CertificatePort,
        store: any StorePort,
        side: any SidePort,
        clock: any ClockPort,
        log: TrustLog
    ) {
        let context: FactContext = FactContext(
            cell: CellIdentity(authority: "", cell: ""),
            trustDomain: "",
            certificates: certificates,
            trust: NoTrust(),
            log: log
        )
        self.init(.alone, context, store: store, side: side, clock: clock, network: nil)
    }

    init(
        _ role: Role,
        _ context: FactContext,
        store: any StorePort,
        side: any SidePort,
        clock: any ClockPort,
        network: Network?
    ) {
        precondition((role == .alone) == (network == nil), "only a node with peers has a network")
        var generator: SeededGenerator = SeededGenerator(seed: ~(network?.facts.settings.seed ?? 0))
        let relay: FactRelay<GuardrailBook> = FactRelay(
            context,
            store: store,
            side: side,
            clock: clock,
            seed: generator.next()
        )
        self.role = role
        self.relay = relay
        self.store = store
        self.clock = clock
        self.network = network
        self.generator = generator
        spreader = network.map { FactSpreader(relay, links: $0.facts.ports.links, clock: clock) }
        relay.onChange = { [weak self] _, _ in
            self?.changed()
            self?.publish()
            self?.network?.facts.wake()
        }
        relay.onMessage = { [weak self] in self?.noteVersions($0.versions ?? [:]) }
        spreader?.onOutcome = { [weak self] _, _, _ in self?.network?.facts.wake() }
        if takesStatements { network?.view.route(GuardrailBook.kind.path, to: relay.answer) }
    }

    package var book: GuardrailBook { relay.set }
    var digest: String? { relay.digest }
    var isInUse: Bool { isAsked || !book.known.isEmpty }
    var issuer: Issuer? { network?.link.issuer }

    /// The cell in which the operator changes the guardrails; nil if it is this one.
    package var registrar: CellIdentity? {
        switch role {
        case .alone, .independent, .issuing: nil
        case .following(let cell), .edge(let cell): cell
        }
    }

    /// Whether it verifies and passes on signed statements.
    var takesStatements: Bool {
        switch role {
        case .issuing, .following: true
        case .alone, .independent, .edge: false
        }
    }

    /// Reads the stored statements. The node must not serve or deliver before.
    package func load(completion: @escaping ((any Error)?) -> Void) {
        store.configuration(prefix: GuardrailBook.prefix, within: .nodeWithoutLimit) { [self] rows in
            do { try relay.load(rows.get()) } catch { return completion(error) }
            changed()
            completion(nil)
        }
    }

    func stop() {
        isStopped = true
        if let timer = fetching.timer.take() { clock.cancel(timer) }
    }

    package func place(of account: AccountID) -> AccountPlace {
        let stated: AccountPlace? = book.places[account]
        if let stated, stated != .unknown { return stated }
        let own: AccountPlace = hosted(account)
        if own != .unknown { return own }
        if let name = issuer?.registry.edge(holding: account), let edge = issuer?.registry.edges[name] {
            return edge.place
        }
        if let declared = book.declared[account] { return declared }
        if role == .alone { return .outside }
        isAsked = true
        if case .edge = role, stated == nil { want(account) }
        return .unknown
    }

    /// The digest of the content of each guardrail that binds an account of this cell, by its name.
    package func digests(binding account: AccountID) -> [String: String] {
        guard !book.guardrails.isEmpty else { return [:] }
        let places: [OrganizationPlace?] = [hosted(account).organization, book.places[account]?.organization]
        var held: [String: String] = [:]
        for guardrail in book.guardrails.guardrails where places.contains(where: { guardrail.binds(account, in: $0) }) {
            held[guardrail.name] = book[GuardrailBook.Kind.guardrail.key(guardrail.name)]?.version.digest
        }
        return held
    }

    /// Why this cell cannot take an account that such a guardrail binds; nil if it can.
    package func obstacle(toEnforcing name: String, digest: String) -> String? {
        let subject: String = "the guardrail \(name.prefix(64)), which binds the account"
        guard book[GuardrailBook.Kind.guardrail.key(name)]?.version.digest == digest else {
            return "the cell lacks \(subject), or has another version. "
                + (registrar == nil && role != .issuing
                    ? "Run the same `busbar guardrail put` there" : "`busbar guardrail list` names the cells that lag")
        }
        return relay.writeFailure.map { "the cell cannot store \(subject): \($0)" }
    }

    /// Call it when ``hosted`` has other answers.
    package func accountsChanged() {
        if isInUse { changed() }
    }

    func statements(concerning accounts: [AccountID], in organization: String?) -> [RegistryStatement] {
        book.statements(concerning: accounts, in: organization)
    }

    func take(_ statements: [RegistryStatement], completion: @escaping ((any Error)?) -> Void) {
        relay.update(
            { [context = relay.context, now = clock.wall] book in
                for statement in statements where book.isNews(statement) {
                    try book.accept(statement, in: context, now: now)
                }
            },
            completion: completion
        )
    }

    func registryChanged() {
        guard isInUse else { return }
        changed()
        publish()
    }

    func authorityLoaded() { publish() }

    func noteVersions(_ versions: [String: RegistryStatement.Version]) {
        guard registrar == nil else { return }
        for (key, version) in versions.sorted(by: { $0.key < $1.key })
        where RegistryStatement.isKey(key) && (heard.count < GuardrailBook.maximumSubjects || heard[key] != nil) {
            let present: RegistryStatement.Version? = [book[key]?.version, heard[key]].compactMap { $0 }.max()
            if present.map({ $0 < version }) ?? true, version.isPlausible(at: clock.wall) { heard[key] = version }
        }
    }

    private func changed() {
        revision += 1
        onChange()
        if isInUse || revision > 1 { onEdgeNews() }
    }
}

/// The trust store of a node that has no certificates.
private struct NoTrust: TrustStorePort {
    let ownChain: [Certificate] = []
    let roots: [Certificate] = []
    let ownLists: [CRL] = []
    let lists: [CRL] = []
    let reloads: UInt64 = 0
    let incarnations: IncarnationTable = IncarnationTable()

    private static let fault: CertificateFault = CertificateFault(.other, "the node has no peers")

    func verify(_ chain: [Certificate], now: Timestamp) throws(CertificateFault) { throw Self.fault }
    func sign(_ message: [UInt8]) throws(CertificateFault) -> NodeSignature { throw Self.fault }
    func enforce(relayed lists: [CRL]) throws(CertificateFault) { throw Self.fault }
    func enforce(_ incarnations: IncarnationTable) throws(CertificateFault) { throw Self.fault }
}
