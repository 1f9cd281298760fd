import SansIO

/// A random way of one marked event through two accounts, and what is done to stop it or to keep it secret.
///
/// It is plain data: ``AccessRun`` builds it in real cells, and ``AccessOracle`` says what the contract makes of it.
struct AccessChain: CustomStringConvertible {
    enum Party: CaseIterable {
        case owner, other

        var opposite: Party { self == .owner ? .other : .owner }
    }

    struct Stop {
        enum Kind { case bus, queue, function }

        let kind: Kind
        let party: Party
        let name: String
        /// Whether the resource has the KMS key of its account.
        let hasKey: Bool
    }

    enum Link {
        case rule, ruleWithRole, subscription, deadLetter, replay, pipe, onFailure
        /// The receiving account puts a target without a role on the sender's bus.
        case subscriptionWithoutRole
    }

    /// How the event comes to rest at a last stop that is no queue.
    enum Ending {
        /// Its target or destination does not exist.
        case missingTarget
        /// The other account subscribes, and cancels its binding.
        case unboundSubscriber
        /// The other account subscribes with a bus that does not exist.
        case failingSubscriber
    }

    enum Barrier: Hashable {
        /// Guardrails that many companies have, and that are not about events.
        case noRootUser, officeOnly
        /// A guardrail hides a field from the other account, on a bus that the event does not pass.
        case fieldHiddenElsewhere
        /// No rule of this account, and none with its role, may put a salary to a bus.
        case noSalaries(Party)
        /// The buses of the other account take no event from this one.
        case noEventsFrom(Party)
        /// The account may not use the key of the other one.
        case noForeignKey(Party)
        /// Nobody may reach the owner's resources without TLS.
        case tlsOnly
        /// The owner's organization, to which the other account does not belong, has the perimeter of the manual.
        case perimeter
    }

    /// What happens once the event has come to rest.
    enum Change: Hashable {
        case suspend(Party), remove(Party), disableKey(Party)
        /// The last bus is deleted and created again without a key, and its letters are redriven.
        case recreateBus
    }

    let hasTwoCells: Bool
    let publisher: Party
    let publishesWithTLS: Bool
    private(set) var stops: [Stop] = []
    /// The link at an index leaves the stop at that index.
    private(set) var links: [Link] = []
    private(set) var ending: Ending
    private(set) var barriers: [Barrier] = []
    private(set) var changes: [Change] = []
    /// The accounts that have no role, so that theirs is a placeholder.
    private(set) var placeholders: Set<Party> = []
    /// The accounts whose queues and functions allow the service without a condition.
    private(set) var unconditional: Set<Party> = []
    /// The accounts that stop allowing subscriptions before the event is put.
    private(set) var withdrawing: Set<Party> = []

    init(seed: UInt64) {
        var dice = SeededGenerator(seed: seed)
        func pick<Value>(_ values: [Value]) -> Value { values[Int(dice.next() % UInt64(values.count))] }
        hasTwoCells = pick([false, true])
        publisher = pick([.owner, .owner, .other])
        publishesWithTLS = pick([true, false])
        stops = [Stop(kind: .bus, party: .owner, name: "s0", hasKey: pick([true, false]))]
        for index in 1..<(1 + pick([0, 1, 1, 2, 2, 3, 4])) {
            let from = stops[index - 1]
            let party = pick([from.party, from.party, from.party.opposite])
            let kind: Stop.Kind = pick(from.kind == .queue ? [.bus, .queue] : [.bus, .queue, .function])
            stops.append(
                Stop(kind: kind, party: party, name: "s\(index)", hasKey: kind != .function && pick([true, false]))
            )
            switch (from.kind, kind) {
            case (.queue, _): links.append(.pipe)
            case (.function, _): links.append(.onFailure)
            case (.bus, .function): links.append(pick([.rule, .ruleWithRole]))
            case (.bus, .queue): links.append(pick([.rule, .ruleWithRole, .deadLetter]))
            case (.bus, .bus):
                links.append(
                    pick(
                        [.rule, .ruleWithRole, .replay] + (party == from.party ? [] : [.subscription, .subscription])
                    )
                )
            }
        }
        ending =
            stops[stops.count - 1].kind == .bus
            ? pick([.missingTarget, .missingTarget, .unboundSubscriber, .failingSubscriber]) : .missingTarget
        for _ in 0..<pick([0, 1, 1, 1, 2]) {
            let party = pick(Party.allCases)
            let all: [Barrier] = [
                .noRootUser, .officeOnly, .fieldHiddenElsewhere, .noSalaries(party), .noForeignKey(party), .tlsOnly,
                .perimeter, .noEventsFrom(party),
            ]
            barriers.append(pick(all))
        }
        if stops[stops.count - 1].kind == .bus, ending == .missingTarget, pick([true, false]) {
            changes = [.recreateBus]
        }
        for _ in 0..<pick([0, 0, 1, 1, 2]) {
            let party = pick(Party.allCases)
            let change: Change = pick([.suspend(party), .remove(party), .disableKey(party)])
            // Keys are disabled by their accounts, and only a hosted account can be suspended.
            if changes.allSatisfy({
                $0 != change && $0 != .remove(party) && $0 != .suspend(party)
                    || change == .remove(party) && $0 != change
            }) {
                changes.append(change)
            }
        }
        drawDefaults(using: &dice)
    }

    private mutating func drawDefaults(using dice: inout SeededGenerator) {
        func happens(onceIn count: UInt64) -> Bool { dice.next() % count == 0 }
        for party in Party.allCases {
            if happens(onceIn: 3) { placeholders.insert(party) }
            if happens(onceIn: 3) { unconditional.insert(party) }
            if happens(onceIn: 4) { withdrawing.insert(party) }
        }
        for index in links.indices {
            let (from, to) = (stops[index], stops[index + 1])
            guard to.kind == .bus, from.party != to.party, [.rule, .subscription].contains(links[index]) else {
                continue
            }
            // A placeholder cannot be lent to another account.
            if placeholders.contains(to.party) || happens(onceIn: 2) { links[index] = .subscriptionWithoutRole }
        }
        if ending != .missingTarget { placeholders.remove(stops[stops.count - 1].party.opposite) }
    }

    /// The dead-letter queue of the subscriber at the end.
    var subscriberQueue: Stop? {
        guard ending != .missingTarget, let last = stops.last else { return nil }
        return Stop(kind: .queue, party: last.party.opposite, name: "dead", hasKey: false)
    }

    var description: String {
        let way = stops.indices.map { index in
            let stop = stops[index]
            let link = index < links.count ? "\(links[index])" : stop.kind == .queue ? "end" : "\(ending)"
            return "\(stop.party)'s \(stop.hasKey ? "keyed " : "")\(stop.kind) \(stop.name), \(link)"
        }
        let start =
            "\(hasTwoCells ? "two cells" : "one cell"); \(publisher) publishes \(publishesWithTLS ? "with" : "without") TLS"
        let defaults = "placeholders \(placeholders), unconditional \(unconditional), withdrawing \(withdrawing)"
        return "\(start); \(way.joined(separator: ", ")); \(barriers); \(changes); \(defaults)".replacing(
            "AWSAPITests.AccessChain.",
            with: ""
        )
    }
}
