import EventModel

/// What happens when the backlog of a rule's target would keep its bus from taking events (decision 97).
package enum WhenFull: String, Sendable, CaseIterable {
    /// The bus refuses new events. This is the default.
    case refuseNew
    /// The oldest letters and deliveries of the rule are deleted.
    case dropOldest

    /// The tag with which the owner of a bus chooses for a rule.
    package static let tag: String = "busbar:when-full"
}

extension Rule {
    /// The choice of the bus's owner; nil if it has made none.
    package var whenFull: WhenFull? { tags.first { $0.key == WhenFull.tag }.flatMap { WhenFull(rawValue: $0.value) } }

}
