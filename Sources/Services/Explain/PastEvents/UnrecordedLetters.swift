import Delivery
import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// Ends a list of dead-lettered events with the letters that the history lacks, as after the loss of a member or the move of an account.
///
/// One call reads a page of one queue, the oldest letters first.
struct UnrecordedLetters {
    private struct Source {
        let queue: QueueKey
        /// The fingerprint of its ARN.
        let number: UInt64
    }

    private static let pageBytes: UInt64 = 512 << 10

    private let search: EventSearch
    private var router: EventRouter { search.router }

    init(_ search: EventSearch) { self.search = search }

    func run(from position: EventCursor.LetterPosition, then: @escaping () -> Void) {
        let account: AccountID = search.reader.account
        router.deadLetters.queues(of: account, isForOwner: true) { found in
            let kept: [QueueKey] = router.deadLetters.keptQueues(of: account, in: search.query.region).map(\.key)
            let queues: [QueueKey] = found.filter { $0.size.count > 0 }.map(\.queue) + kept.filter(isOfBus)
            let sources: [Source] = queues.filter { $0.region == search.query.region }
                .map { Source(queue: $0, number: Fingerprint.of($0.description.utf8)) }
                .filter { $0.number >= position.queue }.sorted { $0.number < $1.number }
            guard let source = sources.first else { return then() }
            if let next = sources.dropFirst().first { goOn(at: EventCursor.LetterPosition(queue: next.number)) }
            guard source.queue.isKept || search.reader.sees(source.queue.description) else { return then() }
            read(source, after: source.number == position.queue ? position.after : nil, then: then)
        }
    }

    private func isOfBus(_ queue: QueueKey) -> Bool {
        guard case .bus(let name)? = queue.keptOrigin else { return false }
        return search.covers(BusAddress(region: queue.region, account: queue.account, name: name))
    }

    private func goOn(at position: EventCursor.LetterPosition) {
        search.page.cursor = EventCursor()
        search.page.cursor?.letters = position
    }

    private func read(_ source: Source, after: MessageKey?, then: @escaping () -> Void) {
        if case .bus(let name)? = source.queue.keptOrigin,
            !search.shows(BusAddress(region: source.queue.region, account: source.queue.account, name: name))
        {
            return then()
        }
        router.queues.look(into: source.queue, after: after, limit: search.query.limit, bytes: Self.pageBytes) {
            result in
            guard case .success(let messages) = result else {
                search.page.note(.unreadableLetters(queue: source.queue.name))
                return then()
            }
            guard let last = messages.last else { return then() }
            goOn(at: EventCursor.LetterPosition(queue: source.number, after: last.key))
            var rows: [ListedEvent] = []
            router.clock.inPieces(messages[...], for: search.owner, as: "past events") { message in
                if let row = StoredLetter(message).flatMap({ row(of: $0, in: source.queue) }) { rows.append(row) }
            } then: {
                addUnrecorded(rows, then: then)
            }
        }
    }

    private func row(of letter: StoredLetter, in queue: QueueKey) -> ListedEvent? {
        guard let bus = search.bus(ofRule: letter.rule), search.shows(bus), search.shows(rule: letter.rule),
            let event = letter.event, search.query.period.contains(letter.sentAt)
        else { return nil }
        let key = HistoryFact.Delivery(sequence: letter.key.major, target: letter.key.minor)
        let place = HistoryFact.Place(key: key.target, rule: letter.rule, id: letter.targetID ?? "", arn: letter.target)
        guard search.query.chooses(place) else { return nil }
        var delivery = ListedDelivery(key: key, place: place, outcome: .deadLettered)
        delivery.attempts = (letter.retries ?? 0) + 1
        delivery.time = letter.sentAt
        // The text of a letter may quote data under a KMS key, which the history would not have.
        delivery.failure = ListedDelivery.Failure(code: letter.code, message: letter.message.withoutQuotes)
        delivery.letter = ListedDelivery.Letter(queue: queue, isGone: false)
        var row = ListedEvent(fingerprint: HistoryKey.fingerprint(of: event, from: 0), bus: bus, time: letter.sentAt)
        row.deliveries = [delivery]
        row.isFromLetter = true
        row.learn(from: letter)
        return row
    }

    private func addUnrecorded(_ rows: [ListedEvent], then: @escaping () -> Void) {
        let add: ([ListedEvent]) -> Void = { rows in
            search.page.searched += rows.count
            search.page.events = rows.filter { search.hasFields($0.excerpt) }
            then()
        }
        guard let history = router.history else { return add(rows) }
        let records = DeliveryRecords(search, in: history)
        records.read(HistoryQuestion(fingerprints: Set(rows.map(\.fingerprint))), in: .troubles) {
            add(rows.filter { !records.hasEnd($0.deliveries[0].key) })
        }
    }
}
