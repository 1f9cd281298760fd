import AWSWire
import Authorization
import EventModel
import Metrics
import Queues
import RetainedBuses
import Router
import SansIO

/// PutEvents and PutRawEvents (spec: retained-buses §4).
struct PublishOperations {
    private typealias Publishing = Request<RetainedBusARN, PublishRequest>

    /// What a call keeps of an entry while the log writes it.
    private enum Outcome {
        case refused(EntryComposer.Refusal)
        /// The retry of a call gets the answer of its first attempt, unless the publisher has asked for deduplication.
        case sent(showsDuplicate: Bool)
    }

    let scope: RetainedScope

    var all: [DeclaredOperation] { [operation("PutEvents", isRaw: false), operation("PutRawEvents", isRaw: true)] }

    private func operation(_ name: String, isRaw: Bool) -> DeclaredOperation {
        let action: String = "events:\(name)"
        let keys: [String] = isRaw ? PublishRequest.rawKeys : PublishRequest.classicKeys
        return AWSOperation(name, on: scope.anyBus, audit: .data) { input throws(AWSError) in
            try PublishRequest(&input, isRaw: isRaw)
        }
        .conditions(keys) { $0.fields.entries.first?.conditions ?? [] }
        .checking(DeclaredAction(action, on: [RetainedScope.busType], keys: keys)) { request throws(AWSError) in
            try Self.authorizeFurtherEntries(of: request, action: action)
        }
        .limited(by: CallLimits.unwritten).run(publish)
    }

    /// The pipeline has asked about the first entry. As on a classic bus, one refusal refuses the whole call.
    private static func authorizeFurtherEntries(of request: Publishing, action: String) throws(AWSError) {
        let entries: [PublishRequest.Entry] = request.fields.entries
        let changes: [Int] = entries.indices.filter { $0 == 0 || !entries[$0].hasConditions(of: entries[$0 - 1]) }
        var asked: Set<[TextKey]> = []
        for index in changes where changes.count > 1 {
            let conditions: ConditionValues = entries[index].conditions
            let signature: [TextKey] = conditions.flatMap { [$0.key] + $0.values }.map { TextKey($0) }
            guard asked.insert(signature).inserted, asked.count > 1 else { continue }
            try request.access.require(action, on: request.resource, conditions: conditions)
        }
    }

    private func publish(_ request: Publishing, _ respond: @escaping Respond) throws(AWSError) {
        let (bus, publisher): (RetainedBusARN, AccountID) = (request.address, request.call.caller.account)
        _ = try scope.existing(bus)
        let isContentBased: Bool = request.fields.isContentBased
        let composer: EntryComposer = EntryComposer(
            request.call,
            isContentBased: isContentBased,
            context: scope.router.context
        )
        var (entries, outcomes, bytes): ([PublishedEntry], [Outcome], Int) = ([], [], 0)
        for (index, given) in request.fields.entries.enumerated() {
            do throws(EntryComposer.Refusal) {
                entries.append(try composer.compose(given, at: index))
                outcomes.append(.sent(showsDuplicate: isContentBased || given.deduplicationID != nil))
                bytes += given.size
            } catch {
                outcomes.append(.refused(error))
            }
        }
        let finish: PublishCompletion = { [outcomes, bytes] result in
            let answer: APIResult = result.map { Self.output(outcomes, $0[...]) }.mapError(Self.error)
            count(answer, entries: outcomes.count, bytes: bytes, on: bus, by: publisher)
            respond(answer)
        }
        guard !entries.isEmpty else { return finish(.success([])) }
        scope.buses.publish(entries, to: bus, by: publisher, contentBased: isContentBased, completion: finish)
    }

    private static func error(_ fault: RetainedBusFault) -> AWSError {
        if case .key = fault { AWSError(.invalidState, fault.text) } else { AWSError(fault: fault) }
    }

    private static func output(_ outcomes: [Outcome], _ receipts: ArraySlice<PublishReceipt>) -> JSONObject? {
        var rest: ArraySlice<PublishReceipt> = receipts
        let results: [JSONValue] = outcomes.map { outcome in
            switch outcome {
            case .refused(let refusal):
                return .object(["ErrorCode": .string(refusal.code), "ErrorMessage": .string(refusal.message)])
            case .sent(let showsDuplicate):
                let receipt: PublishReceipt = rest.removeFirst()
                return .object([
                    "EventId": .string(receipt.id),
                    "SequenceNumber": .string(RetainedEvent.text(ofSequence: receipt.sequence)),
                    "SuccessCode": receipt.isDuplicate && showsDuplicate ? "DEDUPLICATED" : "PUBLISHED",
                ])
            }
        }
        assert(rest.isEmpty, "each entry that was sent has one receipt")
        return ["FailedEntryCount": .integer(outcomes.count - receipts.count), "Entries": .array(results)]
    }

    private func count(_ answer: APIResult, entries: Int, bytes: Int, on bus: RetainedBusARN, by publisher: AccountID) {
        let tallies: Tallies = scope.router.queues.tallies
        let tally: Tally = tallies.tally(
            MetricSubject(.retainedBus, account: bus.account, region: bus.region, name: bus.name)
        )
        tally.count(.publishCalls)
        switch answer {
        case .success(let output):
            tally.count(.publishSuccesses)
            tally.count(.publishEntries, times: entries)
            tally.count(.publishFailedEntries, times: output?["FailedEntryCount"]?.integer ?? 0)
            tally.add(.publishBytes, bytes)
            let subject: MetricSubject =
                MetricSubject(.publisher, account: bus.account, region: bus.region, name: "\(publisher)", bus: bus.name)
            tallies.tally(subject).add(.publishBytes, bytes)
        case .failure(let error):
            tally.count(.publishFailures)
            if error.kind == .throttling { tally.count(.publishThrottled) }
        }
    }
}
