import EventModel
import RuleCatalog
import SansIO

extension StoredLetter {
    /// Assigns a subscriber's kept letter whose rule or target is gone to the one that has taken its place: a subscription of the same
    /// account, to the same bus, that matches the event. The subscriber thus gets no event that it could not get anyway.
    package mutating func followRenaming(in catalog: Catalog, work: () -> WorkBudget) {
        guard let receiver, kind == .rule, let event, let (bus, name) = BusAddress.rule(arn: rule) else { return }
        let state: CatalogState = catalog.state
        let isOwn: (Target) -> Bool = { AccountID(owning: $0.arn) == receiver }
        guard state.rule(name, on: bus)?.targets.contains(where: { $0.id == targetID && isOwn($0) }) != true else {
            return
        }
        let heirs: [(rule: String, target: Target)] = state.rules(withTarget: target, on: bus).flatMap { rule in
            rule.targets.filter { $0.arn == target && ($0.subscription?.account ?? rule.createdBy) == receiver }
                .map { (rule: rule.name, target: $0) }
        }
        guard !heirs.isEmpty, let matcher = catalog.matcher(bus) else { return }
        let matched: BusMatcher.Outcome = matcher.match(event, only: Set(heirs.map { $0.rule }), work: work())
        guard let heir = heirs.first(where: { matched.targets.contains($0.target.key) }) else { return }
        rule = bus.ruleARN(heir.rule)
        kept?.targetID = heir.target.id
    }
}
