import Accounting
import Delivery
import EventModel
import Polling
import Router
import SansIO

/// Takes one batch through the enrichment and the target (spec: pipes §7, §8).
///
/// Templates and enrichments can multiply a batch, so a stage renders only what fits into its next call, and makes one call at a
/// time. A call waits until the account has memory for its first item, and takes further ones while there is more.
/// Once an item of a FIFO group has failed, the later ones of that group are not sent.
final class PipeRun {
    /// No call begins later than this.
    private static let timeLimit: Duration = .seconds(300)

    private let router: EventRouter
    private let batch: [PolledMessage]
    private let target: PipeStage
    private let deadline: Timestamp
    private let completion: (BatchOutcome) -> Void
    private var stage: PipeStage
    private var pending: ArraySlice<PipeItem>
    private var enriched: [PipeItem] = []
    private var enrichedBytes: Int = 0
    private var failed: Set<String> = []
    private var blockedGroups: Set<String> = []
    private var firstFailure: DeliveryFailure?
    private let log: PipeLog?
    private let memory: AccountMemory
    private var enrichedMemory: MemoryReservation?
    /// The memory of the next item, if there was none for it when it was rendered.
    private var missingBytes: Int = 0

    init(
        _ batch: [PolledMessage],
        enrichment: PipeStage?,
        target: PipeStage,
        router: EventRouter,
        memory: AccountMemory,
        log: PipeLog?,
        completion: @escaping (BatchOutcome) -> Void
    ) {
        self.router = router
        self.memory = memory
        self.batch = batch
        self.target = target
        self.log = log
        self.completion = log?.following(batch, completion) ?? completion
        stage = enrichment ?? target
        pending = batch.map(PipeItem.init)[...]
        deadline = router.clock.now + Self.timeLimit
    }

    func start() {
        guard stage.isEnrichment else { return proceed() }
        memory.reserve(stage.expectedResponseBytes, for: .enriched) { [self] reservation in
            enrichedMemory = reservation
            proceed()
        }
    }

    private func proceed() {
        if pending.isEmpty, stage.isEnrichment {
            enrichedMemory?.resize(to: Self.footprint(ofResponses: enrichedBytes, items: enriched.count))
            (stage, pending) = (target, enriched[...])
            (enriched, blockedGroups) = ([], [])
        }
        guard !pending.isEmpty, failed.count < batch.count else { return finish() }
        memory.reserve(missingBytes, for: .rendered) { [self] reservation in
            router.clock.runOrYield(for: .account(memory.account), as: "pipe") { [self] in call(within: reservation) }
        }
    }

    private func call(within reservation: MemoryReservation) {
        guard router.isServing, router.clock.now < deadline else {
            for item in pending { fail(item, .permanent("TIMEOUT", "The batch did not pass the pipe in time.")) }
            for item in enriched { fail(item, nil) }
            return finish()
        }
        let (items, records) = nextCall(within: reservation)
        guard !items.isEmpty else { return proceedLater() }
        log?.noteCall(of: stage, records)
        stage.call(records, in: router) { [self] failures, response in
            log?.noteResult(of: stage, records, failures)
            reservation.resize(to: 0)
            for case (let item, let failure?) in zip(items, failures) { fail(item, failure) }
            for case (let record, let failure?) in zip(records, failures) { stage.gate?.note(failure, of: record) }
            if let response { read(response, to: items) }
            if pending.isEmpty { proceed() } else { proceedLater() }
        }
    }

    private func proceedLater() {
        router.clock.yield(for: .account(memory.account), as: "pipe") { [self] in proceed() }
    }

    private func nextCall(within reservation: MemoryReservation) -> (items: [PipeItem], records: [PipedRecord]) {
        let (destination, now) = (stage.destination, router.now)
        // Only a single write or a single payload is sure to arrive in order.
        let keepsOrder = destination.takesArray || type(of: stage.sender.kind).isLocal
        let countsPipe = [.queue, .bus, .broker].contains(destination) && !stage.sender.isExternal
        var (items, records, bytes) = ([PipeItem](), [PipedRecord](), 1)
        var (steps, footprint) = (0, 0)
        missingBytes = 0
        while let item = pending.first, items.count < destination.maximumBatchSize, steps < WorkBudget.standardLimit {
            if let group = item.group {
                guard keepsOrder || !items.contains(where: { $0.group == group }) else { break }
                guard !blockedGroups.contains(group) else {
                    fail(pending.removeFirst(), nil)
                    continue
                }
            }
            do throws(DeliveryFailure) {
                let work = router.context.work(of: stage.account)
                defer { steps += work.spent }
                let record = try stage.record(for: item, at: now, countsPipe: countsPipe, work: work)
                bytes += record.payload.count + 1
                guard items.isEmpty || bytes <= stage.maximumCallBytes else { break }
                footprint += stage.footprint(of: record)
                guard reservation.grow(to: footprint) else {
                    if items.isEmpty { missingBytes = footprint }
                    break
                }
                items.append(pending.removeFirst())
                records.append(record)
            } catch {
                fail(pending.removeFirst(), error)
                // Its rendering may have taken as long as that of a whole call.
                break
            }
        }
        return (items, records)
    }

    private func read(_ response: [UInt8], to items: [PipeItem]) {
        do throws(DeliveryFailure) {
            if stage.isEnrichment {
                enrichedBytes += response.count
                guard enrichedBytes <= PipedRecord.maximumBytes else {
                    throw .permanent("INVALID_PARAMETER", "The enrichment returned more than 6 MB for a batch.")
                }
                let more = try PipeItem.items(in: response, replacing: items)
                let footprint = Self.footprint(ofResponses: enrichedBytes, items: enriched.count + more.count)
                stage.expectedResponseBytes = footprint
                // Waiting would hold the response. The messages come again, and then wait before the enrichment.
                guard enrichedMemory?.grow(to: footprint) == true else {
                    let text = "The account has no memory for the response of the enrichment now."
                    throw DeliveryFailure(code: "THROTTLING", message: text, isRetryable: true)
                }
                enriched += more
                return
            }
            switch BatchOutcome(response: response, messageIDs: batch.map(\.id)) {
            case .succeeded: break
            case .failed(let failure): throw failure
            case .partial(let ids, let failure):
                for message in batch where ids.contains(message.id) { fail(PipeItem(message), failure) }
            }
        } catch {
            for item in items { fail(item, error) }
        }
    }

    private static func footprint(ofResponses bytes: Int, items: Int) -> Int { bytes + 256 * items }

    /// `failure` is nil where it follows from an earlier one.
    private func fail(_ item: PipeItem, _ failure: DeliveryFailure?) {
        firstFailure = firstFailure ?? failure
        if let group = item.group { blockedGroups.insert(group) }
        if let id = item.messageID {
            failed.insert(id)
        } else if failed.count < batch.count {
            failed = Set(batch.map(\.id))
        }
    }

    private func finish() {
        enrichedMemory = nil
        guard let failure = firstFailure else { return completion(.succeeded) }
        var groups: Set<String> = []
        for message in batch {
            guard let group = message.groupID, failed.contains(message.id) || groups.contains(group) else { continue }
            groups.insert(group)
            failed.insert(message.id)
        }
        // A failure of single records says nothing about the target, so it must not slow the pipe down.
        let isOfRecords = ["BATCH_ITEM_FAILURES", "INVALID_PARAMETER", "LOOP_DETECTED"].contains(failure.code)
        completion(failed.count == batch.count && !isOfRecords ? .failed(failure) : .partial(failed: failed, failure))
    }
}
