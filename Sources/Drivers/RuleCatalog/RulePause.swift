import EventModel

/// A paused rule goes on matching, and its deliveries wait without attempts and without expiring.
package enum RulePause {
    /// Pauses a rule while its value is `true`.
    package static let tag: String = "busbar:paused"
    package static let reason: String = "The rule is paused by its tag \(tag)."
}

extension Rule {
    /// The backlog of a subscriber's rule is stored in another account, and a service relies on the rules that it manages.
    package func canPause(on bus: BusAddress) -> Bool { createdBy == bus.account && managedBy == nil }

    func isPaused(on bus: BusAddress) -> Bool {
        tags.contains { $0.key == RulePause.tag && $0.value == "true" } && canPause(on: bus)
    }
}

/// The paused rules of a cell, so that deliveries need not read tags.
package struct PausedRules {
    private var names: [BusAddress: Set<String>] = [:]

    package var isEmpty: Bool { names.isEmpty }
    package var accounts: Set<AccountID> { Set(names.keys.map { $0.account }) }

    package func hasRules(on bus: BusAddress) -> Bool { names[bus] != nil }

    package func contains(ruleOf revision: TargetRevision) -> Bool {
        names[revision.bus]?.contains(revision.rule) == true
    }

    /// `rule` is nil if it was deleted.
    mutating func note(_ rule: Rule?, named name: String, on bus: BusAddress) {
        if rule?.isPaused(on: bus) == true {
            names[bus, default: []].insert(name)
        } else if names[bus]?.remove(name) != nil, names[bus]?.isEmpty == true {
            names[bus] = nil
        }
    }
}
