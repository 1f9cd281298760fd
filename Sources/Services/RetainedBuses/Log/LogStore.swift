import EventModel
import PeerProtocol
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The logs of a cell's retained buses. They count for the quota of archives.
final class LogStore: DurableService {
    private static let reviewInterval: Duration = .seconds(600)
    /// How many logs are opened at the same time.
    private static let openedTogether: Int = 32

    let host: LogHost
    /// By the key of their rows.
    private(set) var keepers: [ResourceKey: LogKeeper] = [:]
    /// The accounts that have had logs since the start.
    private var accounts: Set<AccountID> = []
    private var timer: TimerToken?
    private var isRunning: Bool = false
    var context: RouterContext { host.context }

    init(_ host: LogHost) {
        self.host = host
        host.rows.onReplace = { [weak self] key, _, new in self?.follow(new, at: key) }
    }

    private func follow(_ row: LogRow?, at key: ResourceKey) {
        if let row, let keeper = keepers[key] { return keeper.log.adopt(row) }
        if let keeper = keepers.removeValue(forKey: key) {
            keeper.close()
            context.storageOwners[.archive(keeper.log.archive.number)] = nil
        }
        guard let row else { return }
        context.storageOwners[.archive(row.number)] = row.bus.keyed
        keepers[key] = LogKeeper(row, host)
        accounts.insert(key.account)
        reviewLater()
    }

    subscript(bus: RetainedBusARN) -> LogKeeper? {
        keepers[LogRow.key(of: bus)].flatMap { $0.log.bus == bus ? $0 : nil }
    }

    func keepers(of account: AccountID) -> [LogKeeper] { host.rows.keys(of: account).compactMap { keepers[$0] } }

    private var all: [LogKeeper] { accounts.sorted().flatMap(keepers(of:)) }

    private func reviewLater() {
        guard isRunning, timer == nil, !keepers.isEmpty else { return }
        timer = context.clock.schedule(after: Self.reviewInterval, for: .node) { [weak self] in
            guard let self else { return }
            timer = nil
            context.clock.inPieces(all[...], for: .node, of: 16, pause: .milliseconds(10)) {
                $0.review()
            } then: { [weak self] in
                self?.reviewLater()
            }
        }
    }

    var name: String { host.rows.name }
    var keyPrefixes: [String] { host.rows.keyPrefixes }

    func load(completion: @escaping StoreCompletion<[String]>) {
        context.store.configuration(keys: [StoreOrigins.key]) { [self] result in
            guard case .success(let entries) = result else { return completion(result.map { _ in [] }) }
            host.origin = StoreOrigins(entries[0]?.value).current
            host.rows.load { [self] result in
                guard case .success = result else { return completion(result) }
                open(all[...]) { completion($0.flatMap { result }) }
            }
        }
    }

    private func open(_ keepers: ArraySlice<LogKeeper>, completion: @escaping StoreCompletion<Void>) {
        guard !keepers.isEmpty else { return completion(.success(())) }
        var (left, outcome): (Int, Result<Void, StoreError>) = (min(keepers.count, Self.openedTogether), .success(()))
        for keeper in keepers.prefix(left) {
            keeper.log.open { [self] result in
                if case .failure = result { outcome = result }
                left -= 1
                guard left == 0 else { return }
                guard case .success = outcome else { return completion(outcome) }
                open(keepers.dropFirst(Self.openedTogether), completion: completion)
            }
        }
    }

    func start() {
        isRunning = true
        for account in accounts.sorted() { accountChanged(account) }
        reviewLater()
    }

    func stop() {
        isRunning = false
        if let timer = timer.take() { context.clock.cancel(timer) }
    }

    func accountChanged(_ account: AccountID) {
        guard isRunning, accounts.contains(account) else { return }
        // The services that hold logs start later.
        context.clock.yield(for: .account(account), as: "retained log") { [weak self] in
            guard let self, !context.isPaused(account) else { return }
            for keeper in keepers(of: account) {
                keeper.writer.wake()
                keeper.review()
            }
        }
    }

    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        { [self] in keepers(of: account).allSatisfy(\.isIdle) ? .idle : .writing }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        keepers(of: account)[...].forEachInTurn { keeper, next in
            keeper.log.archive.expire(before: nil, completion: next)
        } completion: { [host] (result: Result<Void, StoreError>) in
            guard case .success = result else { return completion(result) }
            host.rows.remove(account, completion: completion)
        }
    }

    func obstacle(toMoving account: AccountID) -> String? { host.rows.obstacle(toMoving: account) }

    func minimumFormat(of account: AccountID) -> UInt8 { host.rows.minimumFormat(of: account) }

    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {
        host.rows.addRequirements(of: account, to: &offer)
    }

    func exportAhead(in move: MoveContext) -> [ExportStep] { move[LogExport.self].ahead(of: self, move.account) }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        stage == .contents ? move[LogExport.self].rest(of: self, move.account) : []
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        LogImport(store: self, move: move).adopt(piece, completion: completion)
    }
}
