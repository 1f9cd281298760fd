import Delivery

/// Deliveries to a bus that does not exist. The sender decides, so the release and the settings of another cell do not matter.
extension RuleTarget {
    /// EventBridge acknowledges and discards such events (spec: patterns §6.4). A pipe always keeps its messages.
    package func discardsForMissingBus(in context: RouterContext) -> Bool {
        context.settings.strictCompatibility && !isPiped
    }

    func outcome(ofMissingBus arn: String, event: String, in context: RouterContext) -> DeliveryOutcome {
        guard discardsForMissingBus(in: context) else { return .failed(.missing(arn)) }
        context.notice(.unknownBus(bus: arn, caller: revision.ruleARN, eventID: event))
        return .discarded
    }
}
