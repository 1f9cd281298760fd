import Router
import SansIO

/// The rules of a bus as they were when it took in an event: as they are now, without the changes since then.
struct RulesThen {
    let rules: [Rule]
    /// Whether the bus has more rules than are looked at.
    let isCut: Bool
    private static let limit = 2_000

    init(_ address: BusAddress, at time: Timestamp, _ changes: [HistoryFact.RuleChange], _ state: CatalogState) {
        var former: [String: HistoryFact.RuleChange] = [:]
        for change in changes.reversed() where change.at > time && change.bus == address.arn {
            former[change.name] = change
        }
        let names = state.ruleNames(on: address)
        var rules = names.prefix(Self.limit).filter { former[$0] == nil }.compactMap {
            try? state.existingRule($0, on: address)
        }
        for change in former.values {
            guard let object = CatalogCoding.object(change.former),
                let rule = CatalogCoding.rule(object, name: change.name)
            else { continue }
            rules.append(rule)
        }
        self.rules = rules.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
        isCut = names.count > Self.limit
    }
}
