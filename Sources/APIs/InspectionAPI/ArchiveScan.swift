import Archiving
import EventModel
import Router
import SansIO
import StorePorts

/// The part of an archive that one call searches, in short turns of the archive's account.
final class ArchiveScan {
    struct Findings {
        var events: [String] = []
        var searched: Int = 0
        /// Events for which the pattern takes more than a budget.
        var undecided: Int = 0
        var isDamaged: Bool = false
        /// All events of earlier minutes were searched.
        var minute: Int64?
        /// Nil at the end of the period.
        var next: ArchivePosition?
    }

    /// Covers a page, and a response that ends with an event of the largest size.
    static let reservedBytes: Int = 6 << 20
    private static let responseBytes: Int = 512 << 10
    private static let callSteps: Int = WorkBudget.standardLimit / 2
    private static let turnSteps: Int = 500_000
    /// Reading costs something too, also if no event of a page is in the period.
    private static let pageSteps: Int = 1_000_000
    private static let eventSteps: Int = 256

    private let archives: ArchiveCatalog
    private let router: EventRouter
    private let archive: Archive
    private let query: ArchiveQuery
    private let period: Range<Timestamp>
    private let limit: Int
    private let work: WorkBudget
    private var findings: Findings = Findings()
    private var steps: Int = 0
    private var bytes: Int = 0

    init(
        _ archive: Archive,
        for query: ArchiveQuery,
        in period: Range<Timestamp>,
        limit: Int,
        work: WorkBudget,
        service: InspectionService
    ) {
        (self.archive, self.query, self.period, self.limit, self.work) = (archive, query, period, limit, work)
        (archives, router) = (service.archives, service.router)
    }

    private var isFull: Bool {
        findings.events.count >= limit || bytes >= Self.responseBytes || steps >= Self.callSteps
    }

    func run(from position: ArchivePosition, completion: @escaping StoreCompletion<Findings>) {
        archives.exportEvents(of: archive, from: period.lowerBound, before: period.upperBound, after: position.page) {
            [self] result in
            switch result {
            case .failure(let error): completion(.failure(error))
            case .success(let page):
                steps += Self.pageSteps
                findings.isDamaged = findings.isDamaged || !page.damage.isEmpty
                search(page, after: position.page, from: position.index(in: page.events), completion)
            }
        }
    }

    /// Searches at least one event of the page, so that every call advances.
    private func search(
        _ page: ArchivePage,
        after cursor: ArchiveCursor?,
        from start: Int,
        _ completion: @escaping StoreCompletion<Findings>
    ) {
        router.clock.yield(for: .account(archive.bus.account), as: "archive search") { [self] in
            let endOfTurn = steps + Self.turnSteps
            for index in start..<page.events.count {
                examine(page.events[index])
                guard index + 1 < page.events.count else { break }
                if isFull {
                    let last = Fingerprint.of(page.events[index].envelope)
                    findings.next = ArchivePosition(page: cursor, count: index + 1, last: last)
                    return completion(.success(findings))
                }
                if steps >= endOfTurn { return search(page, after: cursor, from: index + 1, completion) }
            }
            findings.minute = page.cursor?.minute
            findings.next = page.cursor.map { ArchivePosition(page: $0) }
            guard let next = findings.next, !isFull else { return completion(.success(findings)) }
            run(from: next, completion: completion)
        }
    }

    /// Each event has a budget of its own, so that a costly one cannot keep the search from those behind it.
    private func examine(_ event: ArchivedEvent) {
        let (envelope, budget) = (event.envelope, work.successor())
        budget.spend(Self.eventSteps)
        let matches = query.matches(envelope, work: budget)
        steps += budget.spent
        findings.searched += 1
        findings.minute = event.time.minute
        if matches == nil { findings.undecided += 1 }
        guard matches == true else { return }
        findings.events.append(String(decoding: envelope, as: UTF8.self))
        bytes += envelope.count
    }
}
