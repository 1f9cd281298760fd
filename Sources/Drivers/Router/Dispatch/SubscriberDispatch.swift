import Delivery
import EventModel
import SansIO
import StorePorts

/// Brings the attempts of one dispatch to the target of a subscriber: it transforms the events, and joins them to arrays.
///
/// An event that has failed before is alone in its array, so that it holds up no other. The events of an array that is refused for
/// good are sent again, each alone. In a chain, an array waits for the one with its predecessors.
final class SubscriberDispatch {
    private struct Item {
        let index: Int
        var attempt: DeliveryAttempt
        let record: SubscribedRecord
        var isAlone: Bool
    }

    private let kind: any TargetKind
    private let form: SubscriberForm
    private let dispatcher: TargetDispatcher
    private let report: ([DeliveryResult]) -> Void
    /// The events for the next round of calls.
    private var waiting: [Item] = []
    /// The sequences of the events that must be tried again, or that follow such an event.
    private var held: Set<UInt64> = []
    private var openCalls: Int = 0

    /// On AWS these are retried too. Here they also say that the whole target is down, so that the position waits.
    private static let outages: Set<String> = ["NO_RESOURCE", "NO_PERMISSIONS", "FAILED_TO_ASSUME_ROLE"]

    init(
        at kind: any TargetKind,
        form: SubscriberForm,
        dispatcher: TargetDispatcher,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        (self.kind, self.form, self.dispatcher, self.report) = (kind, form, dispatcher, report)
    }

    func start(_ attempts: [DeliveryAttempt]) {
        let documents: [RetainedDocument?] = attempts.map { RetainedDocument(stored: $0.event) }
        dispatcher.context.history?.note(read: attempts, documents, by: form.subscriber, from: form.bus)
        form.records(of: documents, for: kind.target, in: dispatcher.context) { [self] records in
            guard !form.hasExpressions || dispatcher.mayStillAttempt(at: kind) else {
                return report(.all(attempts.count, .failed(ExpressionRunner.postponed)))
            }
            send(attempts, records)
        }
    }

    private func send(_ attempts: [DeliveryAttempt], _ records: [Result<SubscribedRecord, DeliveryFailure>]) {
        let hasExpressions: Bool = form.hasExpressions
        var items: [Item] = []
        items.reserveCapacity(attempts.count)
        var failed: [DeliveryResult] = []
        for (index, attempt) in attempts.enumerated() {
            do throws(DeliveryFailure) {
                let record: SubscribedRecord = try records[index].get()
                let usual: Int = kind.target.usualResultBytes
                if hasExpressions { kind.target.usualResultBytes = max(record.body.count, usual - usual / 64) }
                let sent: DeliveryAttempt = form.forwardsEnvelopes ? try forwarding(attempt, record) : attempt
                items.append(Item(index: index, attempt: sent, record: record, isAlone: attempt.attempts > 0))
            } catch {
                failed.append(DeliveryResult(index, .failed(error)))
            }
        }
        if form.takesArrays {
            waiting = items
            beginRound()
        } else if !items.isEmpty {
            sendSingly(items)
        }
        if !failed.isEmpty { report(failed) }
    }

    /// The attempt with the classic event in place of the document, and the retained bus as its last hop.
    private func forwarding(_ given: DeliveryAttempt, _ record: SubscribedRecord) throws(DeliveryFailure)
        -> DeliveryAttempt
    {
        guard record.document.hasEnvelope, let head = StoredEvent.Head(of: given.event) else {
            throw .permanent("INVALID_PARAMETER", "A classic bus takes only the events of PutEvents and of rules.")
        }
        let destination: String = BusAddress(arn: kind.target.revision.target.arn)?.arn ?? ""
        if let failure = dispatcher.context.settings.loopFailure(head.hops, to: destination) { throw failure }
        var attempt: DeliveryAttempt = given
        attempt.event = StoredEvent.head(hops: head.hops + [form.bus], traceHeader: head.traceHeader)
        attempt.event += record.rewind.isEmpty ? record.json : namingRewind(in: Array(record.json))[...]
        return attempt
    }

    /// Gives an envelope the `replay-name` that an archive would, by which FIFO queues tell it from its first delivery.
    private func namingRewind(in envelope: [UInt8]) -> [UInt8] {
        let (opening, quote): ([UInt8], UInt8) = (Array(#","replay-name":""#.utf8), UInt8(ascii: "\""))
        let name: String = "rewind-\(form.rewinds)-\(SubscriberARN(form.subscriber)?.id ?? "")"
        var named: [UInt8] = envelope
        EnvelopeMember.visitTexts(of: envelope) { member, value in
            guard member == .region else { return true }
            let rest: ArraySlice<UInt8> = envelope[(value.end + 1)...]
            let former: Int? = rest.starts(with: opening) ? rest.dropFirst(opening.count).firstIndex(of: quote) : nil
            named.replaceSubrange(rest.startIndex..<(former ?? value.end) + 1, with: opening + name.utf8 + [quote])
            return false
        }
        return named
    }

    private func sendSingly(_ items: [Item]) {
        for item in items { form.records[item.attempt.ref.event] = item.record }
        kind.attempt(items.map { $0.attempt }) { [self] results in
            for result in results { form.records[items[result.index].attempt.ref.event] = nil }
            report(results.map { DeliveryResult(items[$0.index].index, patient($0.outcome)) })
        }
    }

    private func patient(_ outcome: DeliveryOutcome) -> DeliveryOutcome {
        guard case .failed(var failure) = outcome, !failure.isRetryable, Self.outages.contains(failure.code) else {
            return outcome
        }
        failure.isRetryable = true
        failure.retryWithin = .seconds(60)
        // The policy of a bus can refuse single events.
        failure.mayBeOfEvent =
            failure.code == "NO_PERMISSIONS"
            && (form.forwardsEnvelopes || RetainedBusARN(kind.target.revision.target.arn) != nil)
        return .failed(failure)
    }

    private func beginRound() {
        let batches: [[Item]] = nextBatches()
        guard !batches.isEmpty else { return }
        openCalls = batches.count
        let attempts: [DeliveryAttempt] = batches.map { batch in
            var attempt: DeliveryAttempt = batch[0].attempt
            // One delivery stands for all, so the target must not settle it.
            (attempt.source, attempt.predecessor) = (.unstored, nil)
            form.records[attempt.ref.event] = SubscribedRecord(batch: batch.map { $0.record })
            form.underWay = (form.underWay.calls + 1, form.underWay.events + batch.count)
            return attempt
        }
        kind.attempt(attempts) { [self] results in
            let ended: [DeliveryResult] = results.flatMap { end(batches[$0.index], with: patient($0.outcome)) }
            openCalls -= results.count
            let isOver: Bool = openCalls == 0
            if !ended.isEmpty { report(ended) }
            if isOver { continueLater() }
        }
    }

    private func end(_ batch: [Item], with outcome: DeliveryOutcome) -> [DeliveryResult] {
        form.records[batch[0].attempt.ref.event] = nil
        form.underWay = (form.underWay.calls - 1, form.underWay.events - batch.count)
        guard case .failed(let failure) = outcome else { return batch.map { DeliveryResult($0.index, .delivered) } }
        guard failure.isRetryable || batch.count == 1 else {
            waiting += batch.map { Item(index: $0.index, attempt: $0.attempt, record: $0.record, isAlone: true) }
            return []
        }
        return batch.map { item in
            // Only the first event of a group uses up an attempt.
            let follows: Bool = item.attempt.predecessor.map(held.contains) ?? false
            if failure.isRetryable { held.insert(item.attempt.ref.event) }
            return DeliveryResult(item.index, follows ? .failed(.outOfOrder) : outcome)
        }
    }

    private func continueLater() {
        guard !waiting.isEmpty else { return }
        _ = dispatcher.context.clock.schedule(after: .zero, for: .account(kind.target.account)) { [self] in
            let mustStop: Bool = dispatcher.context.isDraining || !dispatcher.mayStillAttempt(at: kind)
            var ended: [DeliveryResult] = []
            waiting = waiting.sorted { $0.index < $1.index }.filter { item in
                guard mustStop || item.attempt.predecessor.map(held.contains) == true else { return true }
                held.insert(item.attempt.ref.event)
                ended.append(DeliveryResult(item.index, .failed(.outOfOrder)))
                return false
            }
            beginRound()
            if !ended.isEmpty { report(ended) }
        }
    }

    /// Takes the events that can go now out of ``waiting``.
    private func nextBatches() -> [[Item]] {
        var batches: [(items: [Item], bytes: Int)] = []
        // The batch of each event of this round; nil for one that waits on.
        var places: [UInt64: Int?] = [:]
        let hasChains: Bool = waiting.contains { $0.attempt.predecessor != nil }
        // The latest batch for each set of parameters, by their text. Adjacent events nearly always have the same.
        var latest: [[UInt8]: Int] = [:]
        var current: (parameters: JSONObject, text: [UInt8], place: Int?)?
        waiting = waiting.filter { item in
            if current?.parameters != item.record.parameters {
                let text: [UInt8] = JSONValue.object(item.record.parameters).bytes
                current = (item.record.parameters, text, latest[text])
            }
            let size: Int = item.record.json.count + 1
            func fits(_ place: Int) -> Bool {
                !item.isAlone && !batches[place].items[0].isAlone && batches[place].items.count < form.maximumBatch
                    && batches[place].bytes + size <= form.maximumArrayBytes
                    && batches[place].items[0].record.parameters == item.record.parameters
            }
            var place: Int? = current?.place.flatMap { fits($0) ? $0 : nil }
            if let required = item.attempt.predecessor.flatMap({ places[$0] }) {
                place = required.flatMap { fits($0) ? $0 : nil }
            } else if place == nil {
                place = batches.count
                batches.append(([], 1))
                if !item.isAlone, let text = current?.text {
                    latest[text] = place
                    current?.place = place
                }
            }
            if hasChains { places[item.attempt.ref.event] = .some(place) }
            guard let place else { return true }
            batches[place].items.append(item)
            batches[place].bytes += size
            return false
        }
        return batches.map { $0.items }
    }
}

extension SubscriberForm {
    fileprivate var hasExpressions: Bool {
        if case .success(let expressions) = expressions { expressions.jobCount > 0 } else { false }
    }

    /// Evaluates the expressions for some events, and completes with what the target gets of each.
    func records(
        of documents: [RetainedDocument?],
        for target: RuleTarget,
        in context: RouterContext,
        completion: @escaping ([Result<SubscribedRecord, DeliveryFailure>]) -> Void
    ) {
        func finish(_ outcomes: [ExpressionJob.Outcome], each: Int) {
            var rest: ArraySlice<ExpressionJob.Outcome> = outcomes[...]
            let records: [Result<SubscribedRecord, DeliveryFailure>] = documents.map { document in
                guard let document else { return .failure(.unreadable) }
                let own: ArraySlice<ExpressionJob.Outcome> = rest.prefix(each)
                rest = rest.dropFirst(each)
                return Result { () throws(DeliveryFailure) in try record(of: document, own) }
            }
            completion(records)
        }
        guard case .success(let expressions) = expressions, expressions.jobCount > 0 else { return finish([], each: 0) }
        let jobs: [ExpressionJob] = documents.flatMap { $0.map(expressions.jobs(for:)) ?? [] }
        context.expressions.evaluate(jobs, of: target.account, target: target.revision.target.key) {
            finish($0, each: expressions.jobCount)
        }
    }
}
