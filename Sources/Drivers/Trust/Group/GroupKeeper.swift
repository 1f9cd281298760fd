import Certificates
import EventModel
import Membership
import SansIO
import StorePorts

/// A node's record of the cells, machines and edges of its installation (decision 102). Belongs to the shard.
///
/// The issuing cell signs the statements, and tells each cell. The others tell the issuing cell, which may have been restored, and
/// compare with one cell at a time. An edge keeps only its own labels.
package final class GroupKeeper {
    package let relay: FactRelay<GroupBook>
    /// Called when ``record`` has changed.
    package var onRecord: () -> Void = {}
    /// Called when the responses to the reports of edges may have changed.
    package var onEdgeNews: () -> Void = {}
    /// Nil until the issuing cell has its plan of the edges.
    package weak var labels: (any EdgeLabelPort)?

    let role: GuardrailKeeper.Role
    let facts: FactKeeper
    let link: IssuerLink
    let node: any LeaderPort
    let store: any StorePort
    let side: any SidePort
    let clock: any ClockPort
    var publication: GroupPublication = GroupPublication()
    /// Whether an edge is comparing its labels.
    var isComparingLabels: Bool = false
    private(set) var isRunning: Bool = false

    private let view: any ClusterViewPort
    private let spreader: FactSpreader<GroupBook, CellIdentity>
    private var generator: SeededGenerator
    private var round: Recurrence = Recurrence()

    init(
        _ role: GuardrailKeeper.Role,
        facts: FactKeeper,
        link: IssuerLink,
        view: any ClusterViewPort,
        node: any LeaderPort
    ) {
        self.role = role
        self.facts = facts
        self.link = link
        self.view = view
        self.node = node
        store = facts.ports.store
        side = facts.ports.side
        clock = facts.ports.clock
        generator = SeededGenerator(seed: facts.settings.seed &* 3)
        relay = FactRelay(facts.revocations.context, store: store, side: side, clock: clock, seed: generator.next())
        spreader = FactSpreader(relay, links: facts.ports.links, clock: clock)
        relay.onChange = { [weak self] former, _ in self?.changed(since: former) }
        spreader.onOutcome = { [weak facts] _, _, _ in facts?.wake() }
        if takesStatements { view.route(GroupBook.kind.path, to: relay.answer) }
        if role == .issuing { serveEdges() }
    }

    var book: GroupBook { relay.set }
    var issuer: Issuer? { link.issuer }

    /// Nil without a group, and until all members of the issuing cell run a release that has the record.
    package var record: GroupRecord? { book.record }

    private var takesStatements: Bool {
        switch role {
        case .issuing, .following: true
        case .alone, .independent, .edge: false
        }
    }

    func load(completion: @escaping ((any Error)?) -> Void) {
        store.configuration(prefix: GroupBook.prefix, within: .nodeWithoutLimit) { [self] rows in
            do { try relay.load(rows.get()) } catch { return completion(error) }
            completion(nil)
        }
    }

    func start() {
        isRunning = true
        applyRetentions()
    }

    func stop() { isRunning = false }

    /// Repeats what has failed. The doctor reports it meanwhile.
    func tick() {
        if relay.hasFailedWrite, !relay.isBehind { relay.update({ _ in }, completion: { _ in }) }
        applyRetentions()
        publish()
    }

    private func changed(since former: GroupBook) {
        applyRetentions()
        if former.record != record { onRecord() }
        onEdgeNews()
        publish()
        facts.wake()
    }

    /// Lets events wait for an edge as long as in the cell that it dials. A newer report of the edge prevails until it is published.
    private func applyRetentions() {
        guard isRunning, !publication.isBusy else { return }
        for (hours, accounts) in book.retentions.sorted(by: { $0.key ?? 0 < $1.key ?? 0 }) {
            view.noteRetention(hours: hours, of: accounts)
        }
    }

    /// Begins the exchanges that are due. Returns the time until the next one.
    func review() -> Duration? {
        guard takesStatements else { return nil }
        let targets: [CellIdentity: FactTarget] = targets
        var urgent: Set<CellIdentity> = []
        if !book.isEmpty, round.isDue(every: facts.settings.interval, now: clock.now),
            let any = targets.keys.sorted().randomElement(using: &generator)
        {
            urgent.insert(any)
        }
        return spreader.spread(to: targets, urgent: urgent)
    }

    private var targets: [CellIdentity: FactTarget] {
        var targets: [CellIdentity: FactTarget] = facts.cellTargets
        guard case .following(let registrar) = role else {
            let enrolled: Set<CellIdentity> = issuer?.otherCells ?? []
            return targets.filter { enrolled.contains($0.key) }
        }
        for cell in targets.keys where cell != registrar { targets[cell]?.retry = nil }
        return targets
    }

    /// The reachable cells that have failed to take the issuing cell's statements, in order.
    package var lagging: [LaggingCell] {
        guard role == .issuing, !book.isEmpty else { return [] }
        return targets.keys.sorted().compactMap { cell in
            guard let contact = spreader.contacts[cell], contact.agreed != relay.digest,
                contact.offered == relay.digest,
                let problem = contact.problem, contact.failures > 1
            else { return nil }
            return LaggingCell(cell: cell, problem: problem)
        }
    }
}
