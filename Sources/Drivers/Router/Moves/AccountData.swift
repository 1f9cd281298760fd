import Delivery
import EventModel
import Queues
import SansIO
import Scheduler
import StorePorts

/// What an account has in the store of this cell.
struct AccountData {
    let account: AccountID
    private let moves: AccountMoves
    private var context: RouterContext { moves.context }
    private static let changesPerWrite = 500
    /// How long the store may take for what is under way.
    private static let longestWrite = Duration.seconds(60)

    /// What had begun when the account was paused, and must end before the account is at rest.
    private final class Beginnings {
        let writes: Int
        let deadline: Timestamp
        /// Whether the changes of buses, rules and other resources have ended, and those of queues.
        var (catalog, queues) = (false, false)

        init(writes: Int, deadline: Timestamp) {
            self.writes = writes
            self.deadline = deadline
        }
    }

    init(_ account: AccountID, _ moves: AccountMoves) {
        self.account = account
        self.moves = moves
    }

    /// The keys of the revisions of all targets, those included that no rule has any more.
    var targets: [UInt64] {
        context.catalog.state.index.revisions(of: account).sorted()
    }

    /// The buses that were created or that have rules or a policy.
    var buses: [BusAddress] { context.catalog.state.storedBuses(of: account) }

    /// The connections and API destinations.
    var resources: [ResourceKey] { context.catalog.state.resourceKeys(of: account) }

    var functions: [FunctionAddress] {
        context.catalog.state.functions.keys.filter { $0.account == account }.sorted()
    }

    /// The archives, the oldest first.
    var archives: [(address: ArchiveAddress, archive: Archive)] {
        let own = context.catalog.state.archives.filter { $0.key.account == account }
        return own.sorted { $0.value.number < $1.value.number }.map { ($0.key, $0.value) }
    }

    var isEmpty: Bool {
        targets.isEmpty && buses.isEmpty && archives.isEmpty && functions.isEmpty && resources.isEmpty
            && moves.router.queues.count(of: account) == 0 && !context.schedules.hasAny(of: account)
    }

    /// Whether the account can only live in a cell that knows schedules.
    var hasSchedules: Bool {
        let state = context.catalog.state
        return context.schedules.hasAny(of: account)
            || targets.contains { state.revision($0)?.scheduleGroup != nil }
            || buses.contains { bus in
                bus.name == BusAddress.defaultName
                    && state.ruleNames(on: bus).contains { (try? state.existingRule($0, on: bus))?.schedule != nil }
            }
    }

    /// Waits until nothing is changed, written or attempted for the account, which must be paused. Completes with nil, or with
    /// what is wrong if the store takes too long. Attempts have time limits of their own.
    func whenAtRest(then: @escaping (String?) -> Void) {
        // Writes of replays may have waited for others.
        moves.router.replays.writeWaiting()
        let deadline = context.clock.now + Self.longestWrite
        let beginnings = Beginnings(writes: context.writes.begun, deadline: deadline)
        context.catalog.afterChanges(of: account) { beginnings.catalog = true }
        moves.router.queues.afterChanges(of: account) { beginnings.queues = true }
        wait(for: beginnings, then: then)
    }

    private func wait(for beginnings: Beginnings, then: @escaping (String?) -> Void) {
        // Always at least once, so that receives can return messages that nobody waits for any more.
        _ = context.clock.schedule(after: .milliseconds(500)) {
            guard beginnings.catalog, beginnings.queues, context.writes.ended >= beginnings.writes,
                moves.router.queues.isAtRest(account), context.schedules.isAtRest(account),
                moves.router.replays.isLoaded, writeArchives()
            else {
                guard context.clock.now < beginnings.deadline else {
                    let time = Self.longestWrite.milliseconds / 1_000
                    return then("the disk of this node has not completed earlier changes within \(time) s")
                }
                return wait(for: beginnings, then: then)
            }
            guard targets.allSatisfy(moves.router.targets.delivery.isAtRest) else {
                return wait(for: beginnings, then: then)
            }
            then(nil)
        }
    }

    /// Lets the archives be written; returns whether they have everything that came to them.
    private func writeArchives() -> Bool {
        let writer = context.archives.writer
        let numbers = archives.map(\.archive.number)
        for number in numbers { writer.write(number) }
        return !numbers.contains { writer.hasEvents(of: $0) }
    }

    /// Removes everything; completes with nil, or with what went wrong. It can be repeated.
    func remove(completion: @escaping (String?) -> Void) {
        whenAtRest { fault in
            if let fault { return completion(fault) }
            drop(targets[...]) { error in
                if let error { return completion(error.reason) }
                removeQueues(completion: completion)
            }
        }
    }

    private func drop(_ keys: ArraySlice<UInt64>, completion: @escaping (StoreError?) -> Void) {
        guard let key = keys.first else { return completion(nil) }
        context.store.dropTarget(key) { result in
            if case .failure(let error) = result { return completion(error) }
            drop(keys.dropFirst(), completion: completion)
        }
    }

    private func removeQueues(completion: @escaping (String?) -> Void) {
        guard let next = moves.router.queues.anyQueue(of: account) else {
            return context.schedules.removeAll(of: account) { result in
                if case .failure(let error) = result { return completion(error.reason) }
                moves.router.replays.removeAll(of: account) { result in
                    if case .failure(let error) = result { return completion(error.reason) }
                    removeArchives(completion: completion)
                }
            }
        }
        moves.router.queues.remove(next, isMove: true) { result in
            if case .failure = result { return completion("the queue \(next) cannot be removed") }
            removeQueues(completion: completion)
        }
    }

    /// Removes the archives. The catalog remembers them until the store has removed their events, which need not be waited for.
    private func removeArchives(completion: @escaping (String?) -> Void) {
        let part = archives.prefix(Self.changesPerWrite / 2)
        guard !part.isEmpty else { return removeCatalog(completion: completion) }
        let deltas = part.flatMap { address, archive in
            [CatalogDelta.archive(address, nil), .deletedArchive(archive.number, isEmpty: false)]
        }
        context.catalog.perform(isMove: true, { _ throws(CatalogError) in (deltas, ()) }) { result in
            if case .failure = result { return completion("the configuration cannot be changed") }
            for (_, archive) in part { context.archives.forget(archive.number, of: account) }
            removeArchives(completion: completion)
        }
    }

    private func removeCatalog(completion: @escaping (String?) -> Void) {
        let state = context.catalog.state
        var deltas: [CatalogDelta] = []
        let addresses = buses
        for address in addresses where deltas.count < Self.changesPerWrite {
            deltas += state.ruleNames(on: address).prefix(Self.changesPerWrite).map { .rule(address, name: $0, nil) }
        }
        deltas += functions.map { .function($0, nil) }
        if deltas.isEmpty { deltas = targets.map { .revision(key: $0, nil) } }
        if deltas.isEmpty { deltas = addresses.map { .bus($0, nil) } + resources.map { .resource($0, nil) } }
        guard !deltas.isEmpty else {
            for address in context.books.keys where address.account == account { context.books[address] = nil }
            return completion(nil)
        }
        let part = Array(deltas.prefix(Self.changesPerWrite))
        for case .revision(let key, nil) in part { moves.router.targets.forget(key) }
        context.catalog.perform(isMove: true, { _ throws(CatalogError) in (part, ()) }) { result in
            if case .failure = result { return completion("the configuration cannot be changed") }
            removeCatalog(completion: completion)
        }
    }
}
