import Arrivals
import Delivery
import EventModel
import Expressions
import SansIO

/// The expressions of one delivery, or of one call with a batch. They share the input and one budget.
package struct ExpressionJob: Sendable {
    /// The result of each expression, or the first failure.
    package typealias Outcome = Result<[ExpressionResult], DeliveryFailure>

    /// What one evaluation gave, and the steps that it took.
    struct Evaluation: Sendable {
        var results: Result<[ExpressionResult], ExpressionError>
        var steps: Int

        var isOverBudget: Bool { if case .failure(let error) = results { error.isOverBudget } else { false } }
        var bytes: Int { if case .success(let all) = results { all.reduce(0) { $0 + $1.bytes.count } } else { 0 } }
        var outcome: Outcome { results.mapError { DeliveryFailure($0) } }
    }

    /// How many steps of a ``WorkBudget`` one step of an expression is worth.
    static let workPerStep: Int = 16

    private let expressions: [Expression]
    private let input: ExpressionInput
    private let maximumBytes: Int

    /// - Parameters:
    ///   - expressions: what to evaluate, in this order.
    ///   - events: `$events`.
    ///   - acceptedAt: when the event was accepted, by the wall clock. It is `$now`, so that a retry sends the same.
    ///   - identity: tells this delivery from all others and is the same at each attempt, such as the ids of the event and the
    ///     target. `$uuid`, `$random` and `$shuffle` follow from it.
    ///   - maximumBytes: the most bytes of one result.
    package init(
        _ expressions: [Expression],
        on events: ExpressionInput.Events,
        acceptedAt: Timestamp,
        identity: [UInt8],
        maximumBytes: Int = Quotas.maximumEventBytes
    ) {
        self.expressions = expressions
        self.maximumBytes = maximumBytes
        input = ExpressionInput(events, now: acceptedAt, seed: Fingerprint.of(identity))
    }

    /// Evaluates at once within the small budget, for a caller that cannot wait. Nil if that budget is not enough.
    package func evaluateOnShard(limits: ExpressionLimits = .onShard, work: WorkBudget) -> Outcome? {
        let evaluation: Evaluation = evaluate(limits: limits)
        work.charge(evaluation.steps * Self.workPerStep)
        return evaluation.isOverBudget ? nil : evaluation.outcome
    }

    func evaluate(limits given: ExpressionLimits) -> Evaluation {
        var (results, steps): ([ExpressionResult], Int) = ([], 0)
        var input: ExpressionInput = input
        for expression in expressions {
            let limits: ExpressionLimits = ExpressionLimits(
                steps: given.steps - steps,
                memoryBytes: given.memoryBytes,
                resultBytes: min(given.resultBytes, maximumBytes)
            )
            switch expression.evaluate(input, limits: limits) {
            case .success(let result):
                results.append(result)
                steps += result.steps
            case .failure(let error): return Evaluation(results: .failure(error), steps: steps + error.steps)
            }
            input.seed &+= 1
        }
        return Evaluation(results: .success(results), steps: steps)
    }
}

extension DeliveryFailure {
    /// An expression has failed for this event, and would do so again.
    package init(_ error: ExpressionError) {
        self = .permanent("INVALID_PARAMETER", "The expression has failed: \(error).")
    }
}
