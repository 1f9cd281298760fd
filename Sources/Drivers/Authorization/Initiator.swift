import SansIO

/// What is known about events that a replay, a rule, a schedule or a pipe puts to a bus.
package struct CausedEvents {
    /// The possible sources; empty for any.
    package let sources: [String]
    /// The possible detail types; empty for any.
    package let detailTypes: [String]
    let isFromRule: Bool

    package init(sources: [String] = [], detailTypes: [String] = [], isFromRule: Bool) {
        self.sources = sources
        self.detailTypes = detailTypes
        self.isFromRule = isFromRule
    }
}

/// A caller who makes a role or the account put events for it. It needs no Allow for them, but its Denies hold.
package struct Initiator: Sendable, Equatable {
    package static let action: String = "events:PutEvents"

    let subject: AccessRequest.Subject
    let origin: RequestOrigin

    package init(subject: AccessRequest.Subject, origin: RequestOrigin) {
        self.subject = subject
        self.origin = origin
    }

    /// The text of a Deny that covers one of the events, or may cover one; nil if there is none.
    ///
    /// With `needsAllow`, the lack of an Allow counts too.
    package func denial(
        of events: CausedEvents,
        on bus: PolicyResource,
        conditions: ConditionValues = [],
        needsAllow: Bool = false,
        by decider: any AccessDecider,
        work: WorkBudget
    ) -> String? {
        func ask(source: [String], detailType: [String]) -> String? {
            let keys: ConditionValues = [
                ("events:eventBusInvocation", [events.isFromRule ? "true" : "false"]), ("events:source", source),
                ("events:detail-type", detailType),
            ]
            var request: AccessRequest = AccessRequest(
                subject: subject,
                action: Self.action,
                resource: bus,
                origin: origin,
                keys: keys + conditions
            )
            request.needsAllow = needsAllow
            request.isForAnyEvent = source.isEmpty || detailType.isEmpty
            guard case .denied(let text) = decider.decide(request, work: work) else { return nil }
            guard request.isForAnyEvent else { return text }
            return "\(text) (the events can have any \(source.isEmpty ? "source" : "detail type"))"
        }
        let sources: [[String]] = events.sources.isEmpty ? [[]] : events.sources.map { [$0] }
        let detailTypes: [[String]] = events.detailTypes.isEmpty ? [[]] : events.detailTypes.map { [$0] }
        // One decision is enough for a caller without such a Deny.
        if sources.count * detailTypes.count > 1, ask(source: [], detailType: []) == nil { return nil }
        for source in sources {
            for detailType in detailTypes {
                if let text = ask(source: source, detailType: detailType) { return text }
            }
        }
        return nil
    }
}
