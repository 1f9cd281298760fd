import Authorization
import EventModel
import Queues
import StorePorts

/// Letters of invocations and MQTT sources.
extension TargetRedrive {
    /// The way back to a function, or into the bus of an MQTT source.
    func handover(of letter: StoredLetter) -> Result<LetterHandover, LetterFault> {
        if let text = obstacle(toHandoverOf: letter) { return .failure(LetterFault(text: text)) }
        return order.plans[letter.kind]?(letter, order.budget)
            ?? .failure(LetterFault(text: "this node cannot redrive such letters"))
    }

    private func obstacle(toHandoverOf letter: StoredLetter) -> String? {
        let account: AccountID = order.queue.account
        // These letters name their own destination, so only the queues to which this cell writes them are trusted.
        guard context.catalog.state.accounts.contains(account), letter.kind != .invocation || order.queue.isKept,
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
        if let text = order.refusal(route) { return text }
        guard let event = letter.event else { return nil }
        route.event = CausedEvents(envelope: event, isFromRule: false)
        return order.refusal(route)
    }
}
