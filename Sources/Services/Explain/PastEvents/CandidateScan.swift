import Delivery
import EventModel
import EventPattern
import Router
import SansIO
import StorePorts

/// Reads the history backwards for the events that may belong on a page, in short turns of the reader's account.
final class CandidateScan {
    /// An arrival or the end of a delivery. Whether its event is listed can depend on other facts.
    struct Candidate {
        let entry: HistoryEntry
        let bus: BusAddress
        /// Where the list goes on after it.
        let cursor: EventCursor
        let time: Timestamp
    }

    private static let callSteps: Int = WorkBudget.standardLimit / 2
    private static let turnSteps: Int = 400_000
    private static let readSteps: Int = 500_000
    private static let stepsPerByte: Int = 2
    private static let entrySteps: Int = 64
    /// The first read is small, because the newest block usually fills a page.
    private static let firstBytes: Int = 128 << 10
    private static let laterBytes: Int = 2 << 20
    /// If deliveries decide, few of the candidates may be listed.
    private static let mostCandidates: Int = 400
    private static let mostDeliveries: Int = 4_096
    /// An event is recorded once it is durable, and its block is written up to a second later.
    private static let writeDelay: Duration = .seconds(30)

    private let search: EventSearch
    private let history: EventHistory
    private var cursor: EventCursor
    private var candidates: [Candidate] = []
    private var deliveries: Int = 0
    private var reads: Int = 0
    /// Whether the cursor has moved. Every call must advance.
    private var hasAdvanced: Bool = false
    /// What is left of the last read, and of its present block.
    private var blocks: ArraySlice<HistoryPage.Block> = []
    private var block: HistoryPage.Block?
    private var entries: [HistoryEntry] = []
    private var hasMore: Bool = true
    private var reach: HistoryFindings = HistoryFindings()
    private var release: () -> Void = {}
    /// The bus of the last event, which is mostly that of the next.
    private var lastBus: BusAddress?
    private var lastBusARN: String = ""
    private var targets: [UInt64: Bool] = [:]
    private var query: EventQuery { search.query }

    init(_ search: EventSearch, in history: EventHistory, from cursor: EventCursor) {
        self.search = search
        self.history = history
        self.cursor = cursor
    }

    private var isFull: Bool {
        if candidates.count >= (query.choosesDeliveries ? Self.mostCandidates : query.limit) { return true }
        let isSpent: Bool = search.steps >= Self.callSteps || search.work.isRunningLow
        return deliveries >= Self.mostDeliveries || hasAdvanced && isSpent
    }

    /// Completes with the candidates, the newest first. The page then has a cursor, unless the history is read to its end.
    func run(completion: @escaping ([Candidate]) -> Void) {
        let endOfTurn: Int = search.steps + Self.turnSteps
        while !entries.isEmpty || !blocks.isEmpty || hasMore {
            guard !isFull else {
                search.page.cursor = cursor
                break
            }
            guard search.steps < endOfTurn else { return goOn(completion) }
            if let entry = entries.popLast() {
                examine(entry)
            } else if let next = blocks.popFirst() {
                open(next)
            } else {
                return read(completion)
            }
        }
        release()
        if search.page.cursor == nil { noteBeginning() }
        completion(candidates)
    }

    private func goOn(_ completion: @escaping ([Candidate]) -> Void) {
        search.router.clock.yield(for: search.owner, as: "past events") { [self] in run(completion: completion) }
    }

    private func read(_ completion: @escaping ([Candidate]) -> Void) {
        release()
        var scan = HistoryScan(
            query.end == nil ? .events : .troubles,
            bytes: reads == 0 ? Self.firstBytes : Self.laterBytes
        )
        scan.ends = cursor.positions.mapValues(\.end)
        // A delivery can end long after its event came.
        let isBounded: Bool = query.end == nil && query.period.upperBound != .distantFuture
        let last: Int64 = isBounded ? (query.period.upperBound + Self.writeDelay).milliseconds : .max
        scan.period = query.period.lowerBound.milliseconds...last
        reads += 1
        search.steps += Self.readSteps
        history.read(scan, for: search.reader.account) { [self] page, release in
            self.release = release
            blocks = page.blocks[...]
            hasMore = page.hasMore
            reach = page.reach
            search.page.noteGaps(of: page)
            // What a member records from now on does not belong on later pages.
            cursor.positions.merge(page.ends.mapValues { EventCursor.Position(end: $0) }) { own, _ in own }
            goOn(completion)
        }
    }

    private func open(_ next: HistoryPage.Block) {
        block = next
        search.steps += Self.entrySteps + next.bytes.count * Self.stepsPerByte
        if query.end == nil {
            entries = HistoryEntry.arrivals(in: next.bytes) { BusAddress(arn: $0).map(search.covers) ?? false }
        } else {
            entries = HistoryEntry.ends(in: next.bytes)
        }
        if let position = cursor.positions[next.node], position.ordinal > 0, position.end == next.place + 1 {
            entries.removeAll { $0.ordinal >= position.ordinal }
        }
        if !next.bytes.isEmpty { search.page.reached = Timestamp(milliseconds: next.time) }
        if entries.isEmpty { advance(past: nil) }
    }

    private func advance(past entry: HistoryEntry?) {
        guard let block else { preconditionFailure("entries belong to a block") }
        hasAdvanced = true
        if let entry, !entries.isEmpty {
            cursor.positions[block.node] = EventCursor.Position(end: block.place + 1, ordinal: entry.ordinal)
        } else {
            cursor.positions[block.node] = EventCursor.Position(end: block.place)
        }
    }

    private func examine(_ entry: HistoryEntry) {
        advance(past: entry)
        search.steps += Self.entrySteps
        switch entry.fact {
        case .event(let event):
            if event.bus != lastBusARN { lastBus = BusAddress(arn: event.bus) }
            lastBusARN = event.bus
            guard let bus = lastBus, search.shows(bus), query.period.contains(event.at) else { return }
            search.page.searched += 1
            search.page.reached = event.at
            guard mayList(event) else { return }
            deliveries += event.targets.count
            candidates.append(Candidate(entry: entry, bus: bus, cursor: cursor, time: event.at))
        case .ended(let end):
            search.steps += 4 * Self.entrySteps
            guard let bus = search.bus(ofRule: end.target.rule), search.shows(bus), search.shows(rule: end.target.rule)
            else { return }
            search.page.searched += 1
            // After a redrive, the delivery is younger than its event.
            guard end.kind == query.end, end.acceptedAt >= query.period.lowerBound, query.chooses(end.target) else {
                return
            }
            candidates.append(Candidate(entry: entry, bus: bus, cursor: cursor, time: end.at))
        default: preconditionFailure("a list reads only arrivals and ends")
        }
    }

    private func mayList(_ event: HistoryFact.Event) -> Bool {
        if query.outcome == .unmatched, !event.targets.isEmpty { return false }
        if query.choosesDeliveries {
            search.steps += 8 * event.targets.count
            guard event.targets.contains(where: mayChoose) else { return false }
        }
        return search.hasFields(EventExcerpt.mended(event.excerpt).text)
    }

    /// Of a former target, only the facts on its deliveries tell the rule.
    private func mayChoose(_ target: UInt64) -> Bool {
        if let known = targets[target] { return known }
        search.steps += 16 * Self.entrySteps
        var verdict: Bool = search.place(of: target).map { search.shows(rule: $0.rule) && query.chooses($0) } ?? true
        if query.outcome == .waiting, search.router.targets.delivery.isDrained(target) { verdict = false }
        targets[target] = verdict
        return verdict
    }

    private func noteBeginning() {
        let since: Timestamp? = reach.since.map(Timestamp.init(milliseconds:))
        if let since, since <= query.period.lowerBound { return }
        if let since, reach.isTrimmed {
            search.page.note(.trimmed(before: since))
        } else if query.end == nil, reach.missing.isEmpty {
            search.page.note(.begins(since))
        }
    }
}
