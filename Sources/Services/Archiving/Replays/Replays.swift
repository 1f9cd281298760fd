import Accounting
import Authorization
import DequeModule
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// The replays of a cell.
///
/// A replay is an entry of the store with its state and with the place up to which its events are durable in their bus. After a
/// restart it goes on there, so each event comes at least once. Accounts take turns, one page of an archive at a time.
public final class Replays {
    private final class Line: TurnTaker {
        let account: AccountID
        var credit = 0
        var runs = Deque<ReplayRun>()

        init(_ account: AccountID) { self.account = account }
    }

    /// The replays of an account that may be active at a time.
    public static let maximumActive = 10
    /// The replays that an account can have in a region, those included that are over.
    public static let maximumKept = 10_000
    /// How long a replay is kept after its end.
    public static let retention = Duration.seconds(90 * 86_400)
    private static let sweepInterval = Duration.seconds(3_600)
    /// How long the result of a dry run is kept.
    private static let dryRunRetention = Duration.seconds(600)

    /// Whether calls wait for their turn; replays then make longer pauses.
    let callsWait: () -> Bool
    /// Figures for metrics.
    public private(set) var statistics = ReplayStatistics()

    unowned let router: EventRouter
    let archives: Archives
    var context: RouterContext { router.context }
    private var replays: [ReplayAddress: Replay] = [:]
    /// The names of each account and region in byte order. The keys have no name.
    private var names: [ReplayAddress: [String]] = [:]
    private(set) var runs: [ReplayAddress: ReplayRun] = [:]
    private var lines: [AccountID: Line] = [:]
    private var ring = TurnRing<Line>(turnBytes: ReplayRun.pageBytes)
    private var isWorking = false
    private var isStopped = false
    var arrivals: ArchiveArrivals { ArchiveArrivals(router: router, archives: archives) }
    private(set) var pace: ReplayPace
    /// Writes of replays that wait for one of live events, and what follows them.
    private var waitingWrites: [() -> Void] = []
    /// Ends their wait.
    private var writeTimer: TimerToken?
    let settings: ReplaySettings

    /// Adds replays to the router of the archives.
    package init(of catalog: ArchiveCatalog, settings: ReplaySettings, callsWait: @escaping () -> Bool) {
        (router, archives, self.settings, self.callsWait) = (catalog.router, catalog.archives, settings, callsWait)
        pace = ReplayPace(settings)
        archives.onDeletion = { [weak self] _, archive in self?.endAll(of: archive) }
        router.intake.onWrite = { [weak self] in self?.writeWaiting() }
        router.durableServices.add(ReplayData(self))
    }

    /// The replay at an address; nil when there is none.
    public subscript(address: ReplayAddress) -> Replay? { replays[address] }

    /// The names of an account's replays in a region, in byte order.
    public func names(of account: AccountID, region: String) -> [String] {
        names[ReplayAddress(region: region, account: account, name: "")] ?? []
    }

    /// The number of replays that are not over.
    public var runningCount: Int { runs.count }

    /// The number of an account's replays that are starting or running.
    public func activeCount(of account: AccountID) -> Int { active(of: account).count }

    /// Those replays, by their ARNs.
    func active(of account: AccountID) -> [ReplayAddress] {
        runs.keys.filter { $0.account == account && replays[$0]?.state.isActive == true }.sorted { $0.arn < $1.arn }
    }

    /// Reads the replays from the store; completes with the keys of entries that cannot be read.
    func load(completion: @escaping StoreCompletion<[String]>) {
        context.store.configuration(prefix: ReplayAddress.keyPrefix, within: .nodeWithoutLimit) { [self] result in
            guard case .success(let entries) = result else { return completion(result.map { _ in [] }) }
            var unreadable: [String] = []
            context.clock.inPieces(entries[...], for: .node) { [self] entry in
                guard let address = ReplayAddress(key: entry.key), let replay = ReplayCoding.decode(entry.value) else {
                    return unreadable.append(entry.key)
                }
                keep(replay, at: address)
            } then: {
                completion(.success(unreadable))
            }
        }
    }

    /// Goes on with the replays that are not over.
    func resume() {
        let open = replays.filter { !$0.value.state.isOver }
        for (address, replay) in open.sorted(by: { $0.key.key < $1.key.key }) {
            let run = ReplayRun(replay, at: address, self)
            runs[address] = run
            enter(run)
        }
        sweep()
    }

    func stop() { isStopped = true }

    private func keep(_ replay: Replay, at address: ReplayAddress) {
        context.catalog.budget.set(address.key, bytes: replay.request.footprint, of: address.account)
        if replays.updateValue(replay, forKey: address) == nil, !replay.request.isDryRun {
            CatalogIndex.insert(address.name, into: &names[address.owner, default: []])
        }
    }

    private func forget(_ address: ReplayAddress) {
        guard replays.removeValue(forKey: address) != nil else { return }
        context.catalog.budget.set(address.key, bytes: 0, of: address.account)
        CatalogIndex.remove(address.name, from: &names[address.owner, default: []])
        if names[address.owner]?.isEmpty == true { names[address.owner] = nil }
    }

    /// Removes what ended long ago.
    private func sweep() {
        guard !isStopped else { return }
        let now = context.clock.wall
        let old = replays.filter { $0.value.ended.map { now - $0 >= Self.retention } ?? false }.keys.sorted {
            $0.key < $1.key
        }
        for address in old { forget(address) }
        let changes = old.map { ConfigurationChange(key: $0.key, value: nil) }
        if !changes.isEmpty { context.store.configure(changes) { _ in } }
        _ = context.clock.schedule(after: Self.sweepInterval, for: .node) { [weak self] in self?.sweep() }
    }
}

extension ReplayRequest {
    /// The memory of the list of rules and of the initiator, which are the only parts without a small limit.
    fileprivate var footprint: Int {
        let caller: Int = initiator?.json.bytes.count ?? 0
        return rules.reduce(caller) { $0 + $1.utf8.count + 48 }
    }
}

extension ReplayAddress {
    /// The same address without a name.
    fileprivate var owner: ReplayAddress { ReplayAddress(region: region, account: account, name: "") }
}

/// Counters of replays since the process started.
public struct ReplayStatistics: Sendable, Equatable {
    /// Events that came to a bus again.
    public var events: UInt64 = 0
    /// Events that a policy refused or that could not be read.
    public var refused: UInt64 = 0
    /// Replays that failed.
    public var failed: UInt64 = 0

    /// Creates counters of zero.
    public init() {}
}

/// Starting, cancelling and ending.
extension Replays {
    /// Starts a replay, and completes when it is durable. The checks have the order of EventBridge (spec: control §4.7).
    public func start(
        _ request: ReplayRequest,
        at address: ReplayAddress,
        completion: @escaping (Result<Replay, CatalogError>) -> Void
    ) {
        let replay: Replay
        do throws(CatalogError) {
            replay = try make(request, at: address)
        } catch {
            return completion(.failure(error))
        }
        keep(replay, at: address)
        let run = ReplayRun(replay, at: address, self)
        runs[address] = run
        write(address) { [self] result in
            if case .failure(let error) = result {
                runs[address] = nil
                forget(address)
                return completion(.failure(.store(error)))
            }
            completion(.success(replay))
            enter(run)
        }
    }

    private func make(_ request: ReplayRequest, at address: ReplayAddress) throws(CatalogError) -> Replay {
        // The other cell may have the account's replays already.
        guard !context.catalog.state.paused.contains(address.account) else {
            throw .invalid("Account \(address.account) is moving.")
        }
        guard replays[address] == nil else { throw .exists("Replay \(address.name) already exists.") }
        let archive = try checkReplay(request, of: address)
        guard activeCount(of: address.account) < Self.maximumActive,
            names(of: address.account, region: address.region).count < Self.maximumKept
        else { throw .limit }
        if let text = context.catalog.budget.refusal(of: [(address.key, request.footprint)], for: address.account) {
            throw .tooLarge(text)
        }
        return Replay(
            request: request,
            archive: archive.number,
            created: context.clock.wall,
            seed: context.generator.next()
        )
    }

    /// Cancels a replay that is active, and completes when that is durable.
    public func cancel(_ address: ReplayAddress, completion: @escaping (Result<Replay, CatalogError>) -> Void) {
        guard let replay = replays[address], replay.state.isActive else {
            return completion(.failure(.missing("Replay \(address.name) does not exist.")))
        }
        change(address) { $0.state = .cancelling }
        let cancelled = replays[address] ?? replay
        write(address) { [self] result in
            completion(result.map { cancelled }.mapError(CatalogError.store))
            runs[address]?.wake()
        }
    }

    /// Counts events for metrics, unless they were only counted for somebody.
    func note(_ counts: ReplayCounts, of address: ReplayAddress) {
        guard replays[address]?.request.isDryRun == false else { return }
        statistics.events += UInt64(counts.events)
        statistics.refused += UInt64(counts.refused)
    }

    func change(_ address: ReplayAddress, _ change: (inout Replay) -> Void) {
        if var replay = replays[address] {
            change(&replay)
            replays[address] = replay
        }
    }

    /// Writes the present state of a replay.
    func write(_ address: ReplayAddress, completion: @escaping StoreCompletion<Void>) {
        guard let replay = replays[address], !replay.request.isDryRun else { return completion(.success(())) }
        let change = ConfigurationChange(key: address.key, value: ReplayCoding.encode(replay))
        context.store.configure([change], completion: completion)
    }

    /// Ends a replay.
    func end(_ address: ReplayAddress, as state: Replay.State, _ reason: String? = nil) {
        runs[address] = nil
        change(address) { replay in
            replay.state = state
            replay.reason = reason
            replay.ended = context.clock.wall
        }
        if state == .failed {
            statistics.failed += 1
            context.notice(.replayFailed(replay: address.arn, reason: reason ?? ""))
        }
        if replays[address]?.request.isDryRun == true {
            _ = context.clock.schedule(after: Self.dryRunRetention, for: .account(address.account)) { [weak self] in
                self?.forget(address)
            }
        }
        writeEnd(address)
    }

    /// Ends the replays of an archive that was deleted.
    private func endAll(of archive: Archive) {
        let ended = runs.keys.filter { replays[$0]?.archive == archive.number }
        for address in ended.sorted(by: { $0.key < $1.key }) { endWithoutArchive(address) }
    }

    func endWithoutArchive(_ address: ReplayAddress) { end(address, as: .failed, "Archive resource not found.") }

    /// Tries again while the store refuses. If the node ends before, the replay repeats its last events after the start.
    private func writeEnd(_ address: ReplayAddress) {
        write(address) { [weak self] result in
            guard case .failure(let error) = result, let self, !isStopped, error.code != .closed else { return }
            _ = context.clock.schedule(after: .seconds(10), for: .account(address.account)) { [weak self] in
                self?.writeEnd(address)
            }
        }
    }
}

/// Replays of accounts that move between cells.
extension Replays {
    func count(of account: AccountID) -> Int {
        names.reduce(0) { $0 + ($1.key.account == account ? $1.value.count : 0) }
    }

    /// The replays of an account, as the store has them.
    func entries(of account: AccountID) -> [(key: String, value: [UInt8])] {
        let own = replays.filter { $0.key.account == account && !$0.value.request.isDryRun }
        return own.sorted { $0.key.key < $1.key.key }.map { ($0.key.key, ReplayCoding.encode($0.value)) }
    }

    /// Takes in replays of an account that moves here. They go on when the account may be changed again.
    func adopt(_ adopted: [(address: ReplayAddress, replay: Replay)], completion: @escaping StoreCompletion<Void>) {
        guard !adopted.isEmpty else { return completion(.success(())) }
        let changes = adopted.map { ConfigurationChange(key: $0.address.key, value: ReplayCoding.encode($0.replay)) }
        context.store.configure(changes) { [self] result in
            if case .success = result {
                for (address, replay) in adopted {
                    keep(replay, at: address)
                    guard !replay.state.isOver else { continue }
                    let run = ReplayRun(replay, at: address, self)
                    runs[address] = run
                    enter(run)
                }
            }
            completion(result)
        }
    }

    /// Removes the replays of an account that has left, or whose copy is useless.
    func removeAll(of account: AccountID, completion: @escaping StoreCompletion<Void>) {
        let addresses = replays.keys.filter { $0.account == account }.sorted { $0.key < $1.key }
        guard !addresses.isEmpty else { return completion(.success(())) }
        for address in addresses { runs[address] = nil }
        context.store.configure(addresses.map { ConfigurationChange(key: $0.key, value: nil) }) { [self] result in
            if case .success = result { for address in addresses { forget(address) } }
            completion(result)
        }
    }
}

/// Turns.
extension Replays {
    /// How long to pause after the next part of a replay; zero while there are no live events.
    func nextPause() -> Duration {
        let own = runs.values.reduce(0) { $0 + $1.writingBytes }
        let isBusy = callsWait() || context.appending.bytes - own > settings.busyBytes
        let hasLiveEvents = context.clock.now - context.lastLiveEvent < settings.liveInterval
        pace.note(isBusy: isBusy, hasLiveEvents: hasLiveEvents)
        return pace.pause
    }

    /// Writes events of a replay together with the next live events, so that these do not wait for a synchronisation of the disk
    /// that is under way for the replay.
    func writeBesideLiveEvents(_ write: @escaping () -> Void) {
        waitingWrites.append(write)
        guard pace.pause > .zero else { return writeWaiting() }
        guard writeTimer == nil else { return }
        writeTimer = context.clock.schedule(after: settings.longestWriteDelay, for: .node) { [weak self] in
            self?.writeWaiting()
        }
    }

    /// Lets a replay go on, beside live events only some time after its last write.
    func rest(of account: AccountID, then goOn: @escaping () -> Void) {
        let pause = pace.pause
        guard pause > .zero else { return context.clock.yield(for: .account(account), as: "replay", then: goOn) }
        let wait = { [context] in
            _ = context.clock.schedule(after: pause, for: .account(account), as: "replay", goOn)
        }
        if waitingWrites.isEmpty { wait() } else { waitingWrites.append(wait) }
    }

    func writeWaiting() {
        guard !waitingWrites.isEmpty else { return }
        if let writeTimer { context.clock.cancel(writeTimer) }
        writeTimer = nil
        let writes = waitingWrites
        waitingWrites = []
        for write in writes { write() }
    }

    /// Lets a replay have a turn after the others.
    func enter(_ run: ReplayRun) {
        guard !isStopped, runs[run.address] === run else { return }
        let account = run.address.account
        let line: Line
        if let known = lines[account] {
            line = known
        } else {
            line = Line(account)
            lines[account] = line
            ring.enter(line)
        }
        line.runs.append(run)
        context.clock.yield(for: .node) { [weak self] in self?.work() }
    }

    private func work() {
        guard !isWorking, !isStopped, let line = ring.next(), let run = line.runs.popFirst() else { return }
        line.credit -= ReplayRun.pageBytes
        if line.runs.count == 0 {
            ring.leave()
            lines[line.account] = nil
        }
        isWorking = true
        context.clock.turns.run(for: .account(line.account), as: "replay") {
            run.takeTurn { [self] in
                isWorking = false
                context.clock.yield(for: .node) { [weak self] in self?.work() }
            }
        }
    }
}
