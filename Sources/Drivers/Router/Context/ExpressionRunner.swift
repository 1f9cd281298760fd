import Accounting
import Delivery
import EventModel
import Expressions
import SansIO

/// Evaluates the expressions of deliveries so that they cannot hold up other accounts.
///
/// A job runs on the shard within ``ExpressionLimits/onShard``. If that is not enough, it and the later jobs of its batch run on
/// another thread, within ``ExpressionLimits/maximum``. One batch is there at a time, and accounts take turns. A batch that has
/// used its share of steps or memory leaves its other jobs for a later attempt. All steps are charged to the account.
package final class ExpressionRunner {
    private final class Batch {
        let jobs: [ExpressionJob]
        let account: AccountID
        let target: UInt64?
        let completion: ([ExpressionJob.Outcome]) -> Void
        var outcomes: [ExpressionJob.Outcome] = []
        var bytes: Int = 0

        init(
            _ jobs: [ExpressionJob],
            _ account: AccountID,
            _ target: UInt64?,
            _ completion: @escaping ([ExpressionJob.Outcome]) -> Void
        ) {
            (self.jobs, self.account, self.target, self.completion) = (jobs, account, target, completion)
        }
    }

    /// The failure of a job that was left for later. It uses up no attempt.
    package static let postponed: DeliveryFailure = DeliveryFailure(
        code: "THROTTLING",
        message: "The event waits for the expressions of earlier events.",
        isRetryable: true,
        isOwn: true,
        retryAfter: .zero
    )

    private static let stepsPerTurn: Int = 100_000
    private static let bytesPerBatch: Int = 8 << 20

    private let side: any SidePort
    private let clock: any ClockPort
    private let ledger: AccountLedger
    /// The batches of each target, of which the first is being evaluated.
    private var lines: [UInt64: [Batch]] = [:]
    /// The batches that wait for the other thread, by account. The first account goes next.
    private var waiting: [[Batch]] = []
    private var isThreadBusy: Bool = false

    init(side: any SidePort, clock: any ClockPort, ledger: AccountLedger) {
        (self.side, self.clock, self.ledger) = (side, clock, ledger)
    }

    /// Completes with the outcome of each job, mostly before it returns. Jobs that are ``postponed`` are the last ones.
    ///
    /// The batches of one target, which is the key of its revision, complete in the order of the calls.
    package func evaluate(
        _ jobs: [ExpressionJob],
        of account: AccountID,
        target: UInt64?,
        completion: @escaping ([ExpressionJob.Outcome]) -> Void
    ) {
        let batch: Batch = Batch(jobs, account, target, completion)
        if let target {
            lines[target, default: []].append(batch)
            guard lines[target]?.count == 1 else { return }
        }
        advance(batch)
    }

    /// How many batches of an account wait for the other thread.
    package func waitingBatches(of account: AccountID) -> Int { waiting.first { $0[0].account == account }?.count ?? 0 }

    /// Drops the batches that wait, without completing them.
    func close() { (lines, waiting) = ([:], []) }

    private func advance(_ batch: Batch) {
        var steps: Int = 0
        while batch.outcomes.count < batch.jobs.count, batch.bytes < Self.bytesPerBatch {
            guard steps < Self.stepsPerTurn else { return advanceLater(batch) }
            let evaluation: ExpressionJob.Evaluation = batch.jobs[batch.outcomes.count].evaluate(limits: .onShard)
            steps += evaluation.steps
            guard !evaluation.isOverBudget else {
                charge(evaluation.steps, to: batch)
                return enqueue(batch)
            }
            add(evaluation, to: batch)
        }
        finish(batch)
    }

    private func advanceLater(_ batch: Batch) {
        clock.yield(for: .account(batch.account), as: "expressions") { [weak self] in self?.advance(batch) }
    }

    private func charge(_ steps: Int, to batch: Batch) {
        ledger[batch.account].work.charge(steps * ExpressionJob.workPerStep)
    }

    private func add(_ evaluation: ExpressionJob.Evaluation, to batch: Batch) {
        charge(evaluation.steps, to: batch)
        batch.bytes += evaluation.bytes
        batch.outcomes.append(evaluation.outcome)
    }

    private func enqueue(_ batch: Batch) {
        if let index = waiting.firstIndex(where: { $0[0].account == batch.account }) {
            waiting[index].append(batch)
        } else {
            waiting.append([batch])
        }
        startThread()
    }

    private func startThread() {
        guard !isThreadBusy, let batch = waiting.first?.first else { return }
        isThreadBusy = true
        let (jobs, room): (ArraySlice<ExpressionJob>, Int) = (
            batch.jobs[batch.outcomes.count...], Self.bytesPerBatch - batch.bytes
        )
        side.run({ Self.evaluate(jobs, withinBytes: room) }) { [weak self] evaluations in
            guard let self, waiting.first?.first === batch else { return }
            let others: [Batch] = Array(waiting.removeFirst().dropFirst())
            if !others.isEmpty { waiting.append(others) }
            isThreadBusy = false
            for evaluation in evaluations { add(evaluation, to: batch) }
            clock.turns.run(for: .account(batch.account), as: "expressions") { finish(batch) }
            startThread()
        }
    }

    /// Evaluates the first job, and further ones until they have taken as many steps as one may.
    private static func evaluate(_ jobs: ArraySlice<ExpressionJob>, withinBytes room: Int) -> [ExpressionJob.Evaluation]
    {
        var (evaluations, steps, bytes): ([ExpressionJob.Evaluation], Int, Int) = ([], 0, 0)
        for job in jobs where steps < ExpressionLimits.maximum.steps && bytes < room {
            let evaluation: ExpressionJob.Evaluation = job.evaluate(limits: .maximum)
            (steps, bytes) = (steps + evaluation.steps, bytes + evaluation.bytes)
            evaluations.append(evaluation)
        }
        return evaluations
    }

    private func finish(_ batch: Batch) {
        let left: Int = batch.jobs.count - batch.outcomes.count
        batch.completion(batch.outcomes + Array(repeating: .failure(Self.postponed), count: left))
        guard let target = batch.target, let line = lines[target] else { return }
        lines[target] = line.count > 1 ? Array(line.dropFirst()) : nil
        if line.count > 1 { advanceLater(line[1]) }
    }
}
