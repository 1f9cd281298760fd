import EventModel
import Membership
import SansIO

/// Fetches the key lists of other cells while requests name unknown legacy keys, or accounts without a route.
///
/// No cell is asked about a particular key. The work is therefore the same for one unknown key and for a flood of them: at most
/// once a second, a limited number of cells are asked whether their lists have changed.
final class KeyDiscovery {
    /// How far the lists have been searched for the key or the account of one request.
    ///
    /// Cells are not asked at the same moment, so one pass can miss an account that moves meanwhile. The second finds it.
    struct Search {
        /// When the present pass began.
        fileprivate var since: Int64
        fileprivate var isSecondPass: Bool = false

        init(since: Int64) { self.since = since }
    }

    private struct Fetch {
        let route: GatewayRoute
        let startedAt: Int64
    }

    let index: KeyIndex
    /// Called when the index has changed.
    var onChange: () -> Void = {}
    private(set) var fetchCount: UInt64 = 0

    private let directory: any GatewayDirectory
    private let links: CellLinks
    private let clock: any ClockPort
    private var nextRoundAt: Int64 = .min
    private var nextEdgeRoundAt: Int64 = .min
    /// The cells whose turn is yet to come. Edges have their own queue, so that thousands of them do not delay the core cells.
    private var cores: ArraySlice<GatewayRoute> = []
    private var edges: ArraySlice<GatewayRoute> = []
    private var connecting: [Fetch] = []
    private var inProgress: Set<CellIdentity> = []
    /// When the directory last had each cell.
    private var listedAt: [CellIdentity: Int64] = [:]
    /// For each core cell, when the last fetch that it responded to began.
    private var heardAt: [CellIdentity: Int64] = [:] { didSet { allHeardAt = heardAt.values.min() ?? .max } }
    private var allHeardAt: Int64 = .max
    /// When the directory last knew of all core cells.
    private var completeAt: Int64 = .min
    /// The accounts that this node itself knows to exist.
    private var absent: Set<AccountID> = []
    /// The edges that have never been asked. Some edge is always offline, so one attempt must do.
    private var unasked: Set<CellIdentity> = []

    private static let roundMilliseconds: Int64 = 1_000
    private static let connectMilliseconds: Int64 = 5_000
    private static let retentionMilliseconds: Int64 = 86_400_000
    private static let coresPerRound: Int = 128
    private static let edgesPerRound: Int = 32
    private static let maximumKeys: Int = 262_144
    /// For each account that a certificate without a wildcard names.
    private static let maximumKeysPerAccount: Int = 16_384

    init(directory: any GatewayDirectory, links: CellLinks, clock: any ClockPort) {
        (self.directory, self.links, self.clock) = (directory, links, clock)
        index = KeyIndex(clock: clock)
    }

    /// What it means that the index lacks the legacy key of a request.
    func failure(of search: inout Search) -> GatewayFailure {
        isOver(&search) && unasked.isEmpty ? .unknown : .lookupIncomplete
    }

    /// What it means that an account has no route. Edges are not asked, because their uplinks name their accounts.
    func failure(of search: inout Search, for account: AccountID) -> GatewayFailure {
        refreshCores()
        guard absent.contains(account) || index.cells(listing: account).contains(where: { heardAt[$0] != nil }) else {
            return isOver(&search) ? .unknown : .lookupIncomplete
        }
        search = Search(since: clock.uptime.milliseconds)
        return .unreachable
    }

    private func isOver(_ search: inout Search) -> Bool {
        guard min(allHeardAt, completeAt) >= search.since else { return false }
        guard !search.isSecondPass else { return true }
        search.isSecondPass = true
        // A round of this very millisecond belongs to the first pass.
        search.since = clock.uptime.milliseconds + 1
        return false
    }

    /// Begins a round, unless one began within the last second.
    func refresh() {
        refreshCores()
        refreshEdges()
    }

    private func refreshCores() {
        let now: Int64 = clock.uptime.milliseconds
        guard now >= nextRoundAt else { return }
        nextRoundAt = now + Self.roundMilliseconds
        if cores.isEmpty {
            cores = directory.coreCells[...]
            heardAt = Dictionary(cores.map { ($0.cell, heardAt[$0.cell] ?? .min) }, uniquingKeysWith: min)
            for route in cores { listedAt[route.cell] = now }
            let absences: Absences = directory.absences
            absent = absences.accounts
            if absences.isComplete { completeAt = now }
        }
        let round: ArraySlice<GatewayRoute> = cores.prefix(Self.coresPerRound)
        cores = cores.dropFirst(Self.coresPerRound)
        begin(round, now: now)
    }

    private func refreshEdges() {
        let now: Int64 = clock.uptime.milliseconds
        guard now >= nextEdgeRoundAt else { return }
        nextEdgeRoundAt = now + Self.roundMilliseconds
        if edges.isEmpty {
            edges = directory.edgeCells[...]
            for route in edges where listedAt.updateValue(now, forKey: route.cell) == nil { unasked.insert(route.cell) }
            forgetDeparted(now: now)
        }
        let round: ArraySlice<GatewayRoute> = edges.prefix(Self.edgesPerRound)
        edges = edges.dropFirst(Self.edgesPerRound)
        begin(round, now: now)
    }

    private func begin(_ round: ArraySlice<GatewayRoute>, now: Int64) {
        for route in round where inProgress.insert(route.cell).inserted {
            connecting.append(Fetch(route: route, startedAt: now))
        }
        proceed()
    }

    /// Called once a second. The first pass over the edges continues after the request that began it has ended.
    func tick() {
        if !unasked.isEmpty, !edges.isEmpty { refresh() }
        proceed()
    }

    /// Asks the cells whose sessions have opened.
    func proceed() {
        let (fetches, now) = (connecting, clock.uptime.milliseconds)
        connecting = []
        for fetch in fetches {
            do throws(GatewayFailure) {
                ask(fetch, over: try links.session(to: fetch.route, keepingSeconds: 5))
            } catch {
                if error.isTransient, now < fetch.startedAt + Self.connectMilliseconds {
                    connecting.append(fetch)
                } else {
                    end(fetch, error)
                }
            }
        }
    }

    /// The list of a cell that has left is kept for a day, so that its clients hear that it is unavailable.
    private func forgetDeparted(now: Int64) {
        for (cell, time) in listedAt.filter({ $0.value < now }).sorted(by: { $0.key < $1.key })
        where heardAt[cell] == nil && !inProgress.contains(cell) {
            guard index.version(of: cell) == nil || now - time > Self.retentionMilliseconds else { continue }
            listedAt[cell] = nil
            index.remove(cell)
        }
    }

    private func ask(_ fetch: Fetch, over session: GatewaySession) {
        fetchCount += 1
        var message: [UInt8] = []
        message.appendInteger(index.version(of: fetch.route.cell) ?? 0)
        let isCore: Bool = heardAt[fetch.route.cell] != nil
        if isCore { message.append(KeyList.accountsFlag) }
        let scope = session.scope
        let allowed = scope.isEverything ? .max : scope.accounts.count * Self.maximumKeysPerAccount
        let entries: Int = min(allowed, Self.maximumKeys) + (isCore ? KeyList.maximumAccounts : 0)
        let admit = { (bytes: Int) in bytes / KeyList.entryBytes <= entries }
        session.call(.keys, message, timeoutSeconds: 30, admit: admit) { [weak self] outcome in
            guard let self else { return }
            guard case .result(let bytes) = outcome else { return end(fetch, .unreachable) }
            guard let keys = KeyList(decoding: bytes) else { return end(fetch, bytes.isEmpty ? nil : .unreachable) }
            index.replace(fetch.route.cell, with: keys, scope: scope) { [weak self] in
                self?.end(fetch, nil)
                self?.onChange()
            }
        }
    }

    private func end(_ fetch: Fetch, _ failure: GatewayFailure?) {
        let cell = fetch.route.cell
        inProgress.remove(cell)
        unasked.remove(cell)
        guard failure?.isTransient != true, failure != .busy, failure != .unsupported else { return }
        if heardAt[cell] != nil { heardAt[cell] = fetch.startedAt }
    }
}
