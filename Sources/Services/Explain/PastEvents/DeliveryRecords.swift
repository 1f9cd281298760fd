import Delivery
import EventModel
import Queues
import Router
import SansIO
import StorePorts

/// What the history has on the deliveries of the events of a page.
///
/// Blocks are read from newer to older ones. So once one fact of a delivery is known, all later ones are, even if the reading ends early.
final class DeliveryRecords {
    private struct Record {
        var attempt: HistoryFact.Attempt?
        var end: HistoryFact.End?
        /// The redrive of its letter.
        var next: HistoryFact.Delivery?
        /// The first queue in which something happened to its message.
        var queue: String?
    }

    private static let mostReads: Int = 8
    private static let readBytes: Int = 2 << 20

    private let search: EventSearch
    private let history: EventHistory
    private var records: [HistoryFact.Delivery: Record] = [:]
    /// For the sequence of a redrive, the delivery that its letter was of.
    private var formers: [UInt64: HistoryFact.Delivery] = [:]
    private var places: [UInt64: HistoryFact.Place] = [:]
    /// The targets of each sequence that facts on failures name.
    private var troubled: [UInt64: Set<UInt64>] = [:]
    private var busyTargets: Set<UInt64> = []
    private(set) var arrivals: [UInt64: HistoryFact.Event] = [:]
    private(set) var isComplete: Bool = true

    init(_ search: EventSearch, in history: EventHistory) {
        self.search = search
        self.history = history
    }

    /// The sequences that failures and redrives have named.
    var troubledSequences: Set<UInt64> { Set(troubled.keys) }

    /// Remembers for which targets something waits. A delivery that ends while the history is read would otherwise seem lost.
    func watch(_ targets: [UInt64]) {
        busyTargets.formUnion(targets.lazy.filter { [search] in !search.router.targets.delivery.isDrained($0) })
    }

    /// Adds the facts that answer a question, as far as they were written since a time.
    func read(_ question: HistoryQuestion, in part: HistoryPart, since: Int64 = .min, then: @escaping () -> Void) {
        var scan = HistoryScan(part, bytes: Self.readBytes)
        scan.keys = question.keys
        scan.period = since ... .max
        guard scan.keys?.isEmpty == false else { return then() }
        read(question, scan, times: Self.mostReads, then: then)
    }

    private func read(_ question: HistoryQuestion, _ scan: HistoryScan, times: Int, then: @escaping () -> Void) {
        history.read(scan, for: search.reader.account) { [self] page, release in
            search.page.noteGaps(of: page)
            var next: HistoryScan = scan
            next.ends.merge(page.ends) { own, _ in own }
            for block in page.blocks { next.ends[block.node] = block.place }
            search.router.clock.inPieces(page.blocks[...], for: search.owner, as: "past events", of: 32) { [self] in
                for fact in question.facts(in: $0.bytes).reversed() { add(fact) }
            } then: { [self, next, hasMore = page.hasMore] in
                release()
                if hasMore, times > 1 { return read(question, next, times: times - 1, then: then) }
                if hasMore {
                    isComplete = false
                    search.page.note(.incomplete)
                }
                then()
            }
        }
    }

    func add(_ fact: HistoryFact) {
        switch fact {
        case .event(let event):
            if let sequence = event.sequence { arrivals[sequence] = event }
        case .attempt(let attempt):
            let key: HistoryFact.Delivery = note(attempt.sequence, attempt.target, isTrouble: attempt.number > 0)
            if records[key]?.attempt.map({ $0.began < attempt.began }) ?? true {
                records[key, default: Record()].attempt = attempt
            }
        case .ended(let end):
            let key: HistoryFact.Delivery = note(end.sequence, end.target, isTrouble: true)
            if records[key]?.end.map({ $0.at < end.at }) ?? true { records[key, default: Record()].end = end }
        case .repeated(let one):
            let key: HistoryFact.Delivery = note(one.sequence, one.target, isTrouble: true)
            // Sequences grow, so no chain of redrives has a cycle.
            guard let former = one.former, former.sequence < one.sequence else { return }
            formers[one.sequence] = former
            troubled[former.sequence, default: []].insert(former.target)
            if records[former]?.next == nil { records[former, default: Record()].next = key }
        case .consumed(let one):
            let key = HistoryFact.Delivery(sequence: one.sequence, target: one.target)
            records[key, default: Record()].queue = one.queue
        case .refused, .renamed, .enqueued, .postponed, .ruleChanged: break
        }
    }

    private func note(_ sequence: UInt64, _ place: HistoryFact.Place, isTrouble: Bool) -> HistoryFact.Delivery {
        if !place.rule.isEmpty { places[place.key] = place }
        if isTrouble { troubled[sequence, default: []].insert(place.key) }
        return HistoryFact.Delivery(sequence: sequence, target: place.key)
    }

    func hasEnd(_ key: HistoryFact.Delivery) -> Bool { records[key]?.end != nil }

    /// The sequence with which an event came to its bus, for that of a redrive or for itself.
    func origin(of sequence: UInt64) -> UInt64 {
        var first: UInt64 = sequence
        while let former = formers[first] { first = former.sequence }
        return first
    }

    /// When the bus took an event in, as its failures tell.
    func acceptance(of sequence: UInt64) -> Timestamp? {
        (troubled[sequence] ?? []).compactMap { target -> Timestamp? in
            let record: Record? = records[HistoryFact.Delivery(sequence: sequence, target: target)]
            return record?.end?.acceptedAt ?? record?.attempt?.acceptedAt
        }.min()
    }

    /// The deliveries of an event: to the targets of its arrival, and to those that only failures name.
    func deliveries(of sequence: UInt64, on bus: BusAddress) -> [ListedDelivery] {
        let known: [UInt64] = arrivals[sequence]?.targets ?? []
        return (known + (troubled[sequence] ?? []).subtracting(known).sorted()).map {
            delivery(HistoryFact.Delivery(sequence: sequence, target: $0), on: bus)
        }
    }

    private func delivery(_ first: HistoryFact.Delivery, on bus: BusAddress) -> ListedDelivery {
        var key: HistoryFact.Delivery = first
        var attempts: Int = 0
        while true {
            attempts += records[key]?.attempt.map { max(1, $0.number) } ?? 0
            guard let next = records[key]?.next else { break }
            key = next
        }
        let record: Record = records[key] ?? Record()
        var delivery = ListedDelivery(key: key, place: places[key.target] ?? search.place(of: key.target))
        delivery.attempts = attempts
        delivery.isRedriven = key != first
        delivery.time = record.end?.at ?? record.attempt?.began
        decide(&delivery, by: record)
        if delivery.outcome != .delivered { delivery.failure = failure(in: record, on: bus) }
        return delivery
    }

    private func decide(_ delivery: inout ListedDelivery, by record: Record) {
        let target: UInt64 = delivery.key.target
        var queue: String?
        if let end = record.end {
            switch end.kind {
            case .deadLettered:
                delivery.outcome = .deadLettered
                queue = end.reason
            case .dropped: delivery.outcome = .dropped
            case .discarded: delivery.outcome = .discarded
            }
        } else if let attempt = record.attempt, attempt.code == nil {
            delivery.outcome = .delivered
        } else if let first = record.queue, let place = delivery.place {
            // Only a dead-letter queue gets the message of a delivery that the target did not take.
            delivery.outcome = first == place.arn ? .delivered : .deadLettered
            if first != place.arn { queue = first }
        } else if !busyTargets.contains(target), search.router.targets.delivery.isDrained(target) {
            delivery.outcome = record.attempt == nil || !isComplete ? .unknown : .dropped
            delivery.lacksEnd = true
        } else if isComplete || record.attempt != nil {
            delivery.outcome = .waiting
        }
        delivery.letter = queue.flatMap { ARN($0) }.flatMap { QueueKey($0) }.map { ListedDelivery.Letter(queue: $0) }
    }

    private func failure(in record: Record, on bus: BusAddress) -> ListedDelivery.Failure? {
        let viewer: PayloadViewer = search.reader.viewer
        if let attempt = record.attempt, let code = attempt.code {
            return ListedDelivery.Failure(code: code, message: viewer.show(attempt.message, from: .delivery(bus)))
        }
        guard let text = record.end.map({ viewer.show($0.failure, from: .delivery(bus)) }),
            let colon = text.firstIndex(of: ":")
        else { return nil }
        return ListedDelivery.Failure(code: String(text[..<colon]), message: String(text[colon...].dropFirst(2)))
    }
}
