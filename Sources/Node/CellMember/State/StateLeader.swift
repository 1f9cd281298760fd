import AdminAPI
import Assembly
import Cluster
import EmbeddedStore
import HTTPTargets
import NIOCore
import NodeCluster
import NodeRuntime
import NodeSettings
import Replication

/// The leader's side of the cell state: it stores changes, applies them to the running node and tells the standbys. Its methods block.
final class StateLeader {
    let node: RunningNode
    /// Whether a majority has restarted with settings that this leader cannot apply while it runs.
    var needsHandOver: Bool = false
    /// The settings of the cell that this leader does not use yet.
    private(set) var needsRestart: [String] = []
    private let term: UInt64
    private let initial: CellState
    private var applied: NodeConfiguration
    /// The keys that the latest commits have changed, each with the revision before it.
    private var changes: [(after: UInt64, keys: [String])] = []
    private var requests: [String: (request: StateRequest, time: ContinuousClock.Instant)] = [:]

    private static let keptChanges: Int = 16
    /// A member that has not polled for this long counts as unreachable.
    private static let silenceLimit: Duration = .seconds(2)

    /// `state` is the one with which the node has started.
    init(_ node: RunningNode, term: UInt64, state: CellState) {
        self.node = node
        self.term = term
        initial = state
        applied = node.configuration
    }

    func note(_ request: StateRequest, from member: String) { requests[member] = (request, .now) }

    /// The latest requests of the reachable standbys that have compared their files with the state.
    func requests(of members: [String]) -> [StateRequest] {
        members.compactMap { requests[$0] }.filter { .now - $0.time < Self.silenceLimit && $0.request.version != nil }
            .map(\.request)
    }

    /// Returns when a quorum has the next state.
    func commit(_ next: CellState, after former: CellState) throws {
        let rows = try former.rowChanges(to: next)
        let stored = node.eventLoop.makePromise(of: Void.self)
        node.eventLoop.execute { [core = node.core] in
            core.value.store.configure(rows) { stored.completeWith($0.mapError { $0 }) }
        }
        try stored.futureResult.wait()
        changes =
            changes.suffix(Self.keptChanges) + [(former.revision, former.entries.keysDiffering(from: next.entries))]
    }

    func response(to known: StateVersion?, _ verdict: StateVerdict, state: CellState, members: [String])
        -> StateResponse
    {
        let version = StateVersion(term: term, revision: state.revision)
        var update: StateResponse.Update?
        if known?.term == term, let first = changes.firstIndex(where: { $0.after == known?.revision }) {
            let changed = changes[first...].flatMap(\.keys).map { ($0, state.entries[$0]) }
            update = .init(isComplete: false, entries: Dictionary(changed) { $1 }, history: state.history)
        } else if known != version {
            update = .init(isComplete: true, entries: state.entries, history: state.history)
        }
        return StateResponse(
            version: version,
            update: update,
            verdict: verdict,
            needsRestart: needsRestart,
            isPropagated: requests(of: members).allSatisfy { $0.version == version }
        )
    }

    /// Makes the node use what it can change while it runs.
    func apply(_ configuration: NodeConfiguration, of state: CellState) throws {
        needsRestart = SharedSettings.needingRestart(from: initial, to: state)
        let isSame = configuration.accounts == applied.accounts && configuration.accountQuotas == applied.accountQuotas
        let tables = isSame ? nil : AccountTables(configuration.accounts, quotas: configuration.accountQuotas)
        let services = configuration.services == applied.services ? nil : configuration.services
        // The former tables are returned, to be freed beside the shard.
        _ = try node.eventLoop.submit { [core = node.core] () -> AccountTables? in
            let (core, cluster) = (core.value, configuration.cluster)
            if let ring = cluster?.gossip?.sharedRing, let gossip = core.cluster?.gossip, gossip.sealer.ring != ring {
                try gossip.use(ring)
            }
            core.cluster?.use(cluster?.cells ?? [])
            if let cluster { core.cluster?.tunnels.relay.settings = cluster.relay }
            if let services { core.parts.outbound.services = ServiceDirectory(services) }
            core.apply(configuration)
            return tables.map(core.admit)
        }.wait()
        applied = configuration
    }

    /// Writes changes to the audit log.
    func audit(_ report: ReloadReport) {
        node.eventLoop.execute { [core = node.core] in core.value.audit?.changes.record(report) }
    }
}
