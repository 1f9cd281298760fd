import EventModel
import EventPattern
import Router
import SansIO

/// What the rule of a subscriber has made of an event.
package struct RuleVerdict {
    /// When the bus took the event, by the wall clock.
    package let time: Timestamp
    package let source: String?
    package let detailType: String?
    /// Why the rule did not match; empty if it did. They quote only fields that its pattern reads.
    package let reasons: [String]
}

extension Explainer {
    private static let maximumReasons: Int = 3

    /// Compares an event with a rule as it was then. The result is nil unless the history has the event on that bus, and the
    /// account had created the rule before it.
    package func verdict(
        ofRule name: String,
        on bus: BusAddress,
        by account: AccountID,
        about id: String,
        completion: @escaping (RuleVerdict?) -> Void
    ) {
        guard let history = router.history else { return completion(nil) }
        StorySearch(history: history, id: id, owner: router.clock.turns.owner).run(after: StorySearch.Limits()) {
            [router] facts, limits in
            guard !limits.lacksRuleChanges, let event = facts.events.first(where: { $0.bus == bus.arn }),
                let rule = RulesThen(bus, at: event.at, facts.ruleChanges, router.catalog.state).rules
                    .first(where: { $0.name == name }), rule.createdBy == account
            else { return completion(nil) }
            let (text, isCut): ([UInt8], Bool) = EventExcerpt.mended(event.excerpt)
            let isDelivered: Bool = rule.targets.contains { event.targets.contains($0.key) }
            let reasons: [String] =
                isDelivered ? [] : Self.reasons(of: rule, text, isCut: isCut, work: router.context.work(about: account))
            let members: JSONObject = JSONObject(untrusted: text) ?? [:]
            let (source, type): (String?, String?) = (members["source"]?.string, members["detail-type"]?.string)
            completion(RuleVerdict(time: event.at, source: source, detailType: type, reasons: reasons))
        }
    }

    private static func reasons(of rule: Rule, _ excerpt: [UInt8], isCut: Bool, work: WorkBudget) -> [String] {
        guard rule.state != .disabled else { return ["the rule was disabled"] }
        let lack: String = "the history has too little of the event to compare it with the pattern"
        guard let comparison = rule.pattern.flatMap({ RuleComparison($0, excerpt, work: work) }) else { return [lack] }
        guard !comparison.matches else { return ["its pattern matches, but the rule had no target for the event"] }
        // A field that a truncated excerpt lacks may have been in the event.
        let failures: [PatternExplanation.Failure] = comparison.failures.filter { !isCut || !$0.values.isEmpty }
        return failures.isEmpty ? [lack] : failures.prefix(maximumReasons).map(\.description)
    }
}
