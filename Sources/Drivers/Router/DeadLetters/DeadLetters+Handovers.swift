import Authorization
import EventModel
import Queues
import StorePorts

/// Letters of invocations and MQTT sources, and letters that go to another bus or queue.
extension DeadLetters {
    /// The way back to a function, or into the bus of an MQTT source.
    func handover(of letter: StoredLetter, _ work: LetterWork) -> Result<LetterHandover, LetterFault> {
        if let text = obstacle(toHandoverOf: letter, work) { return .failure(LetterFault(text: text)) }
        return plans[letter.kind]?(letter, work.budget)
            ?? .failure(LetterFault(text: "this node cannot redrive such letters"))
    }

    private func obstacle(toHandoverOf letter: StoredLetter, _ work: LetterWork) -> String? {
        let account: AccountID = work.queue.account
        // These letters name their own destination, so only the queues to which this cell writes them are trusted.
        guard context.catalog.state.accounts.contains(account), letter.kind != .invocation || work.queue.isKept,
            [letter.rule, letter.target].allSatisfy({ ARN($0)?.account == account.description })
        else { return "the letter is not in a queue of its own account in this cell" }
        if let text = letter.truncation { return text }
        if letter.kind == .invocation, !targets.keptLetters.isEnabled(for: account) {
            return "letters are not kept now, so another failure would lose the invocation"
        }
        var route: LetterRoute = LetterRoute(
            source: letter.rule,
            sourceARN: letter.rule,
            target: letter.target,
            action: targets.kinds.deliveryAction(to: letter.target),
            role: nil
        )
        if let text = work.refusal(route) { return text }
        guard let event = letter.event else { return nil }
        route.event = CausedEvents(envelope: event, isFromRule: false)
        return work.refusal(route)
    }

    /// Runs the handovers of a page, and then removes the letters that were taken.
    func handOver(
        _ work: LetterWork,
        _ page: LetterPage,
        _ request: LetterRequest,
        completion: @escaping (Result<LetterPage, LetterFault>) -> Void
    ) {
        guard !work.handovers.isEmpty else { return completion(.success(page)) }
        HandoverRun(work.handovers.map(\.handover), of: request.queue.account, context: context) { [self] outcomes in
            var page: LetterPage = page
            var taken: [MessageKey] = []
            var waiting: LetterWork.Handed?
            for (handed, outcome) in zip(work.handovers, outcomes) {
                let letter: StoredLetter = handed.letter
                switch outcome {
                case .taken:
                    taken.append(letter.key)
                    page.add(letter)
                case .refused(let reason): page.add(letter, obstacle: reason)
                case .later(let reason):
                    page.wait = page.wait ?? reason
                    waiting = waiting ?? handed
                }
            }
            if let waiting { page.rewind(to: waiting.letter.key, cursor: waiting.cursor) }
            remove(taken, page, request, completion: completion)
        }.start()
    }
}
