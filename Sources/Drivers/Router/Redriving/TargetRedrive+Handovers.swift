import Authorization
import EventModel
import Queues
import StorePorts

/// Letters of invocations and MQTT sources.
extension TargetRedrive {
    /// The way back to a function, or into the bus of an MQTT source.
    func handover(of letter: StoredLetter) -> Result<LetterHandover, LetterFault> {
        if let text = obstacle(toHandoverOf: letter) { return .failure(LetterFault(text: text)) }
        guard let plan = order.plans[letter.kind] else {
            return .failure(LetterFault(text: "this node cannot redrive such letters"))
        }
        let planned: Result<LetterHandover, LetterFault> = plan(letter, order.budget)
        // A caller who is refused does not learn what else is wrong.
        var destination: LetterHandover.Destination?
        if case .success(let handover) = planned { destination = handover.destination }
        return refusal(of: letter, to: destination).map { .failure(LetterFault(text: $0)) } ?? planned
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
        return nil
    }

    /// Why the caller may not send a letter to its target, or to the destination that replaces that.
    private func refusal(of letter: StoredLetter, to destination: LetterHandover.Destination?) -> String? {
        let target: String = destination?.arn ?? letter.target
        var route: LetterRoute = LetterRoute(
            source: letter.rule,
            sourceARN: letter.rule,
            target: target,
            action: targets.kinds.deliveryAction(to: target),
            role: destination?.role
        )
        if let text = order.refusal(route) { return text }
        route.event = destination?.event ?? letter.event.map { CausedEvents(envelope: $0, isFromRule: false) }
        return route.event == nil ? nil : order.refusal(route)
    }
}
