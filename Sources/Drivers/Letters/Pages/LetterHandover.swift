import Authorization
import EventModel
import SansIO

/// Gives the content of one letter to something other than the target of a rule or schedule.
package struct LetterHandover {
    package enum Outcome {
        /// The copy is durable, so the letter can go.
        case taken
        /// Nothing was taken, and the command tries again.
        case later(String)
        /// The letter stays.
        case refused(String)
    }

    /// Checks a letter without changing anything. The letters of a page share the budget.
    package typealias Plan = (StoredLetter, WorkBudget) -> Result<LetterHandover, LetterFault>

    /// Where the content ends up, with the role that sends it, and the event that a bus gets.
    package typealias Destination = (arn: String, role: String, event: CausedEvents?)

    /// Nil if the content goes to the letter's target.
    package var destination: Destination?
    /// Whether the next letter waits for the outcome of this one.
    let isOrdered: Bool
    let run: (@escaping (Outcome) -> Void) -> Void

    package init(isOrdered: Bool = false, run: @escaping (@escaping (Outcome) -> Void) -> Void) {
        self.isOrdered = isOrdered
        self.run = run
    }
}

/// Runs the handovers of a page in order, each in a turn of its own.
final class HandoverRun {
    /// No handover begins after this time, so that the page responds before its client gives up.
    private static let patience: Duration = .seconds(3)

    private let handovers: [LetterHandover]
    private let account: AccountID
    private let host: any LetterHost
    private let deadline: Timestamp
    private var outcomes: [LetterHandover.Outcome?]
    /// Why the handovers that have not begun must wait.
    private var pause: String?
    private let completion: ([LetterHandover.Outcome]) -> Void

    init(
        _ handovers: [LetterHandover],
        of account: AccountID,
        host: any LetterHost,
        completion: @escaping ([LetterHandover.Outcome]) -> Void
    ) {
        precondition(!handovers.isEmpty, "only an outcome completes the run")
        self.handovers = handovers
        self.account = account
        self.host = host
        self.completion = completion
        deadline = host.clock.now + Self.patience
        outcomes = handovers.map { _ in nil }
    }

    func start(at index: Int = 0) {
        guard index < handovers.count else { return }
        host.clock.yield(for: .account(account)) { [self] in
            if host.isPaused(account) { pause = "the account is moving" }
            if index > 0, host.clock.now > deadline { pause = pause ?? "the destination is slow" }
            if let pause {
                for rest in index..<handovers.count { note(.later(pause), of: rest) }
                return
            }
            let isOrdered: Bool = handovers[index].isOrdered
            handovers[index].run { [self] outcome in
                note(outcome, of: index)
                if isOrdered { start(at: index + 1) }
            }
            if !isOrdered { start(at: index + 1) }
        }
    }

    private func note(_ outcome: LetterHandover.Outcome, of index: Int) {
        assert(outcomes[index] == nil, "a handover completes once")
        outcomes[index] = outcome
        if case .later(let reason) = outcome { pause = pause ?? reason }
        if outcomes.allSatisfy({ $0 != nil }) { completion(outcomes.compactMap { $0 }) }
    }
}
