import EventModel
import EventPattern
import Router
import SansIO
import StorePorts

extension Explainer {
    /// A page of the events on the reader's own buses, the newest first. Events that it may not see are left out.
    ///
    /// `showsRule` tells by its ARN whether the reader may know the targets of a rule, and `work` is what its policies draw on.
    package func events(
        _ query: EventQuery,
        after cursor: EventCursor,
        for reader: StoryReader,
        work: WorkBudget,
        showsRule: @escaping (String) -> Bool,
        completion: @escaping (EventPage) -> Void
    ) {
        let search = EventSearch(query, for: reader, in: router, work: work, showsRule: showsRule)
        if let bus = query.bus, router.catalog.state.bus(bus) == nil { search.page.note(.busMissing(bus.name)) }
        if let position = cursor.letters, query.outcome == .deadLettered {
            return UnrecordedLetters(search).run(from: position) { completion(search.page) }
        }
        let finish: () -> Void = {
            if search.page.cursor == nil, query.outcome == .deadLettered {
                search.page.cursor = EventCursor()
                search.page.cursor?.letters = EventCursor.LetterPosition()
            }
            completion(search.page)
        }
        guard let history = router.history else {
            search.page.note(.off)
            return finish()
        }
        EventListing(search, in: history).run(from: cursor, then: finish)
    }
}

/// Fills a page from the history: it finds candidates, looks up their deliveries, and asks the queues for their letters.
private final class EventListing {
    /// Bounds the size of a response.
    private static let mostDeliveries: Int = 500
    /// The facts on a delivery are younger than its event, unless a clock was set back or those of two members differ.
    private static let clockMargin: Duration = .seconds(3_600)

    private let search: EventSearch
    private let history: EventHistory
    private let records: DeliveryRecords
    private var rows: [ListedEvent] = []
    private var deliveries: Int = 0
    /// The last candidate that was considered.
    private var last: CandidateScan.Candidate?
    private var isCut: Bool = false
    private var query: EventQuery { search.query }

    init(_ search: EventSearch, in history: EventHistory) {
        self.search = search
        self.history = history
        records = DeliveryRecords(search, in: history)
    }

    func run(from cursor: EventCursor, then: @escaping () -> Void) {
        CandidateScan(search, in: history, from: cursor).run { [self] candidates in
            lookUp(candidates) { [self] in
                search.router.clock.inPieces(candidates[...], for: search.owner, as: "past events", consider) {
                    [self] in
                    LetterLookup(search, rows).run { [self] rows in
                        finish(rows)
                        then()
                    }
                }
            }
        }
    }

    private func lookUp(_ candidates: [CandidateScan.Candidate], then: @escaping () -> Void) {
        var fingerprints: Set<UInt64> = []
        for candidate in candidates {
            records.add(candidate.entry.fact)
            if case .event(let event) = candidate.entry.fact {
                guard event.sequence != nil else { continue }
                records.watch(event.targets)
            }
            fingerprints.insert(candidate.entry.fingerprint)
        }
        let hasArrivals: Bool = query.end == nil
        let oldest: Timestamp? = hasArrivals ? candidates.map(\.time).min() : nil
        let since: Int64 = oldest.map { $0.milliseconds - Self.clockMargin.milliseconds } ?? .min
        records.read(HistoryQuestion(fingerprints: fingerprints), in: .troubles, since: since) { [self, fingerprints] in
            let sequences: Set<UInt64> = records.troubledSequences.union(records.arrivals.keys)
            let question = HistoryQuestion(fingerprints: hasArrivals ? [] : fingerprints, sequences: sequences)
            records.read(question, in: .events, since: since, then: then)
        }
    }

    private func consider(_ candidate: CandidateScan.Candidate) {
        let isFull: Bool = rows.count >= query.limit || deliveries >= Self.mostDeliveries
        if isFull || last != nil && search.work.isRunningLow { isCut = true }
        guard !isCut else { return }
        last = candidate
        guard let row = row(of: candidate) else { return }
        rows.append(row)
        deliveries += min(row.deliveries.count, ListedEvent.maximumDeliveries)
    }

    private func row(of candidate: CandidateScan.Candidate) -> ListedEvent? {
        var row = ListedEvent(fingerprint: candidate.entry.fingerprint, bus: candidate.bus, time: candidate.time)
        var arrival: HistoryFact.Event?
        var sequence: UInt64?
        if case .event(let event) = candidate.entry.fact {
            arrival = event
            sequence = event.sequence
        } else if case .ended(let end) = candidate.entry.fact {
            let origin: UInt64 = records.origin(of: end.sequence)
            arrival = records.arrivals[origin].flatMap { $0.bus == candidate.bus.arn ? $0 : nil }
            sequence = origin
            row.time = records.acceptance(of: origin) ?? end.acceptedAt
        }
        if let arrival {
            row.time = arrival.at
            row.sender = search.reader.name(ofSender: arrival.sender)
            row.excerpt = EventExcerpt.mended(arrival.excerpt).text
        }
        let all: [ListedDelivery] = sequence.map { records.deliveries(of: $0, on: candidate.bus) } ?? []
        // As in a story, one hidden target hides the whole event.
        let deleted: String = candidate.bus.ruleARN(EventStory.RulePart.deleted)
        guard all.allSatisfy({ search.shows(rule: $0.place?.rule ?? deleted) }) else { return nil }
        row.deliveries = all.filter(query.chooses)
        guard query.period.contains(row.time), !query.choosesDeliveries || !row.deliveries.isEmpty else { return nil }
        guard case .ended(let end) = candidate.entry.fact else { return row }
        // An event with several such deliveries is listed once, where the last of them ended.
        let latest: ListedDelivery? = row.deliveries.max {
            $0.time == $1.time ? $0.key.target < $1.key.target : $0.time ?? .zero < $1.time ?? .zero
        }
        guard latest?.key == HistoryFact.Delivery(sequence: end.sequence, target: end.target.key),
            latest?.time == end.at
        else { return nil }
        // Without its arrival, a letter may still have the wanted fields.
        return row.excerpt == nil || search.hasFields(row.excerpt) ? row : nil
    }

    private func finish(_ checked: [ListedEvent]) {
        for (index, var row) in checked.enumerated() {
            // A letter may have changed an outcome.
            row.deliveries = row.deliveries.filter(query.chooses)
            guard !query.choosesDeliveries || !row.deliveries.isEmpty else { continue }
            if rows[index].excerpt != nil || search.hasFields(row.excerpt) { search.page.events.append(row) }
        }
        guard isCut, let last else { return }
        search.page.cursor = last.cursor
        search.page.reached = last.time
    }
}
