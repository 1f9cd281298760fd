import Accounting
import Delivery
import Metrics
import Queues
import Router
import SansIO

/// Counters, CloudWatch metrics, the history and the log.
extension QueuePoller {
    func count(_ change: (inout PollerCounts) -> Void) {
        change(&counts)
        change(&share.environment.totals[definition.kind, default: PollerCounts()])
    }

    func recordReceived(_ number: Int) {
        count { $0.received += number }
        tally?.count(isPipe ? .pipeEvents : .mappingPolled, times: number)
    }

    func recordFiltered(_ messages: [PolledMessage], reason: String) {
        count { $0.filtered += messages.count }
        tally?.count(isPipe ? .pipeFiltered : .mappingFiltered, times: messages.count)
        health.lastFiltered = messages.last.map { ($0.id, reason) }
        // The history belongs to the queue's owner, who may not read the filters of another account.
        report(.filtered, definition.queue.account == definition.account ? reason : "", messages)
    }

    func recordFailed(_ messages: [PolledMessage], _ failure: DeliveryFailure) {
        count { $0.failed += messages.count }
        // The status needs no KMS permission.
        noteBatchFailure(source.hasTenantKey ? failure.redacted(mayQuoteResponse: true) : failure)
        report(.failed, failure.code, messages)
    }

    func recordBatch(succeeded: [PolledMessage], failed: Int, duration: Duration) {
        count { $0.succeeded += succeeded.count }
        share.usage.count(deliveries: succeeded.count)
        report(.succeeded, "", succeeded)
        if failed == 0, !succeeded.isEmpty { share.environment.observer?.noteSuccess(of: definition) }
        guard let tally else { return }
        if isPipe {
            tally.add(.pipeDuration, Int(duration.milliseconds))
            if failed > 0 { tally.count(succeeded.isEmpty ? .pipeFailed : .pipePartiallyFailed) }
        } else {
            tally.count(.mappingInvoked, times: succeeded.count + failed)
            tally.count(.mappingFailed, times: failed)
        }
    }

    func recordDeleted(_ number: Int) {
        if !isPipe { tally?.count(.mappingDeleted, times: number) }
    }

    func noteBatchFailure(_ failure: DeliveryFailure) {
        if health.batchFailure?.code != failure.code { log(failure) }
        health.batchFailure = failure
        share.environment.observer?.note(failure, of: definition)
    }

    /// Tells the observer when the poller becomes blocked, and when it can work again.
    func reportObstacle() {
        guard mode == .running, obstacle?.code != health.reportedObstacle else { return }
        health.reportedObstacle = obstacle?.code
        share.environment.observer?.note(obstacle: obstacle, of: definition)
    }

    /// Only the code is logged, because the text of a failure may quote a message.
    func log(_ failure: DeliveryFailure) {
        let fields = ["arn": definition.arn, "queue": definition.queue.description, "code": failure.code]
        let message = "a mapping or pipe cannot process messages"
        share.environment.notice(ServiceNotice(kind: "poller", .warning, message, fields: fields))
    }

    private var isPipe: Bool { definition.kind == .pipe }

    /// Nil while the account's metrics may be moved or purged.
    private var tally: Tally? {
        guard mode != .suspended else { return nil }
        let (account, region) = (definition.account, definition.region)
        let subject = MetricSubject(isPipe ? .pipe : .mapping, account: account, region: region, name: definition.name)
        return share.environment.tallies.tally(subject)
    }

    private func report(_ result: PollOutcome.Result, _ detail: String, _ messages: [PolledMessage]) {
        guard !messages.isEmpty, mode != .suspended else { return }
        source.report(PollOutcome(result, by: definition.arn, detail: detail), of: messages)
    }
}
