import Accounting
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit
import StorePorts

/// Records what each account uses of this cell, for chargeback (decision 86).
///
/// At the end of each minute, it takes the counts of the ledger and measures what the accounts store. The rows stay in this cell
/// when an account moves or is purged.
package final class UsageMeter {
    private typealias Job = (_ done: @escaping () -> Void) -> Void

    /// Storage alone is saved this often, so that thousands of idle accounts add little to the log of a cell and to its backup.
    private static let idleSaveMilliseconds: Int64 = 570_000
    private static let maximumWaitingJobs: Int = 64
    private static let maximumNameScalars: Int = 128

    private let context: RouterContext
    private let table: UsageTable
    private var storage: StorageTimes = StorageTimes()
    private var names: [AccountID: String] = [:]
    /// The accounts that this process has given a row in ``listedMonth``, with their present names.
    private var listed: Set<AccountID> = []
    private var listedMonth: UsageMonth?
    /// In milliseconds of uptime; nil before the start.
    private var sampledAt: Int64?
    private var savedAllAt: Int64 = 0
    private var savedAllOnDay: Int = 0
    private var expiredIn: UsageMonth?
    private var timer: TimerToken?
    /// The first one is running.
    private var jobs: [Job] = []
    private var isMinuteWaiting: Bool = false

    package init(_ router: EventRouter) {
        context = router.context
        table = UsageTable(store: router.context.store)
        router.durableServices.add(self)
    }

    /// Notes the names of accounts. That of a removed account stays known, for its last usage.
    package func note(names present: [AccountID: String]) {
        for (account, name) in present {
            let short: String = String(String.UnicodeScalarView(name.unicodeScalars.prefix(Self.maximumNameScalars)))
            if names.updateValue(short, forKey: account) != short { listed.remove(account) }
        }
    }

    package func name(of account: AccountID) -> String? { names[account] }

    /// Reads a page. The first page saves all that has been counted, so that no crash takes back what a report has shown.
    package func read(_ query: UsageQuery, completion: @escaping StoreCompletion<UsagePage>) {
        guard jobs.count < Self.maximumWaitingJobs else {
            return completion(.failure(StoreError(.full, "too many reports are waiting for the store")))
        }
        enqueue { [self] done in
            let present: UsageMonth = UsageMonth(day: today)
            let page: UsagePage = UsagePage(month: query.month ?? present, presentMonth: present)
            let finish: StoreCompletion<UsagePage> = { result in
                completion(result)
                done()
            }
            guard query.after == nil else { return fill(page, for: query, completion: finish) }
            sample(countsStorage: true) { [self] in
                save(where: { key, _ in key.month == page.month && query.selects(key.account) }) { [self] isSaved in
                    var current: UsagePage = page
                    current.isSaved = isSaved
                    fill(current, for: query, completion: finish)
                }
            }
        }
    }

    /// Saves the rest, after the router has stopped and before the store closes.
    package func finish(then: @escaping () -> Void) {
        guard sampledAt != nil else { return then() }
        enqueue { [self] done in
            let end: () -> Void = {
                done()
                then()
            }
            sampleAndSaveAll(countsStorage: true) { [self] isSaved in
                guard isSaved else { return end() }
                // Writes that were in flight have completed by now, and their deliveries are counted.
                sampleAndSaveAll(countsStorage: false) { _ in end() }
            }
        }
    }

    private var today: Int { table.calendar.day(at: context.clock.wall) }

    private func fill(_ page: UsagePage, for query: UsageQuery, completion: @escaping StoreCompletion<UsagePage>) {
        table.months { [table] result in
            guard case .success(let months) = result else { return completion(result.map { _ in page }) }
            var listing: UsagePage = page
            listing.months = months
            table.fill(listing, for: query, completion: completion)
        }
    }

    private func enqueue(_ job: @escaping Job) {
        jobs.append(job)
        if jobs.count == 1 { runFirstJob() }
    }

    private func runFirstJob() {
        guard let job = jobs.first else { return }
        job { [self] in
            _ = jobs.removeFirst()
            runFirstJob()
        }
    }

    /// Samples end with the minutes of the wall clock, so that none spans midnight.
    private func scheduleMinute() {
        let rest: Duration = .milliseconds(60_000 - context.clock.wall.milliseconds % 60_000)
        timer = context.clock.schedule(after: rest, for: .node) { [weak self] in self?.endMinute() }
    }

    private func endMinute() {
        scheduleMinute()
        guard !isMinuteWaiting else { return }
        isMinuteWaiting = true
        enqueue { [self] done in
            isMinuteWaiting = false
            sample(countsStorage: true) { [self] in
                let now: Int64 = context.clock.uptime.milliseconds
                let savesAll: Bool = now - savedAllAt >= Self.idleSaveMilliseconds || savedAllOnDay != today
                if savesAll { noteSavingAll() }
                // Earlier days are closed from here on.
                table.calendar.latest = today
                save(where: { _, unsaved in savesAll || unsaved.hasCounts }) { [self] _ in
                    if savesAll { expire(then: done) } else { done() }
                }
            }
        }
    }

    private func noteSavingAll() {
        savedAllAt = context.clock.uptime.milliseconds
        savedAllOnDay = today
    }

    private func expire(then: @escaping () -> Void) {
        let present: UsageMonth = UsageMonth(day: today)
        guard expiredIn != present else { return then() }
        table.expire(in: present) { [self] result in
            switch result {
            case .success: expiredIn = present
            case .failure(let error): warn("the usage of old months cannot be deleted", error)
            }
            then()
        }
    }

    private func sampleAndSaveAll(countsStorage: Bool, completion: @escaping (_ isSaved: Bool) -> Void) {
        sample(countsStorage: countsStorage) { [self] in save(where: { _, _ in true }, completion: completion) }
    }

    private func save(
        where isDue: (UsageKey, UsageTable.Unsaved) -> Bool,
        completion: @escaping (_ isSaved: Bool) -> Void
    ) {
        table.save(where: isDue) { [self] error in
            if let error { warn("usage cannot be saved; it stays in memory until the store takes it", error) }
            completion(error == nil)
        }
    }

    private func warn(_ text: String, _ error: StoreError) {
        guard error.code != .closed else { return }
        context.notice(.service(ServiceNotice(kind: "usage", .warning, text, fields: ["error": error.message])))
    }

    /// Takes over what has happened since the last sample. Its length comes from the uptime, which nobody can set.
    private func sample(countsStorage: Bool, then: @escaping () -> Void) {
        let clock: SteadyClock = context.clock
        let now: Int64 = clock.uptime.milliseconds
        let elapsed: Int64 = min(max(0, now - (sampledAt ?? now)), StorageTimes.longestMilliseconds)
        sampledAt = now
        let day: Int = table.calendar.day(at: clock.wall + .milliseconds(-(elapsed + 1) / 2))
        table.calendar.latest = day
        let month: UsageMonth = UsageMonth(day: day)
        let index: Int = day - month.firstDay
        if listedMonth != month { listed = [] }
        listedMonth = month
        let record: (DailyUsage, AccountID) -> Void = { [self] usage, account in
            listed.insert(account)
            table.add(usage, at: index, to: UsageKey(month: month, account: account), name: names[account] ?? "")
        }
        clock.inPieces(context.ledger.accounts[...], for: .node) { [self] usage in
            var used: DailyUsage = DailyUsage(counts: usage.takeBillable())
            if countsStorage { used.storedByteSeconds = storage.take(of: usage, at: now) }
            if used != DailyUsage() { record(used, usage.account) }
        } then: { [self] in
            storage.endSample(at: now)
            // An account that has used nothing is in the report too.
            let unlisted: [AccountID] = Array(context.catalog.state.accounts.subtracting(listed))
            clock.inPieces(unlisted[...], for: .node, { record(DailyUsage(), $0) }, then: then)
        }
    }
}

extension UsageMeter: DurableService {
    package var name: String { "usage" }

    /// The row only refines the choice of the day, so a node starts without it.
    package func load(completion: @escaping StoreCompletion<[String]>) {
        table.load { [self] result in
            if case .failure(let error) = result { warn("the latest day of usage cannot be read", error) }
            completion(.success([]))
        }
    }

    package func start() {
        sampledAt = context.clock.uptime.milliseconds
        for account in context.catalog.state.accounts { accountChanged(account) }
        noteSavingAll()
        scheduleMinute()
    }

    /// Two cells have the data of a moving account, so neither counts it.
    package func accountChanged(_ account: AccountID) {
        let now: Int64 = context.clock.uptime.milliseconds
        if context.catalog.state.accounts.contains(account), context.catalog.state.moves[account]?.isPaused != true {
            storage.begin(account, at: now)
        } else if storage.counts(account) {
            storage.end(context.ledger[account], at: now)
        }
    }

    package func stop() {
        if let timer { context.clock.cancel(timer) }
        timer = nil
    }

    package func inventory(of account: AccountID) -> [String: Int] { [:] }

    /// The operator still has to bill the account.
    package func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) { completion(.success(())) }

    package func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    package func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable()))
    }
}
