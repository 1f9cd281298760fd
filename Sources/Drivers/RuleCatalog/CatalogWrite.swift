import Accounting
import EventModel
import EventPattern
import SansIO
import ServiceKit
import StorePorts

/// The encoded records of one change of the catalog.
struct CatalogWrite {
    let changes: [ConfigurationChange]
    private let deltas: [CatalogDelta]
    private let footprints: [(key: String, bytes: Int)]

    init(_ deltas: [CatalogDelta]) {
        self.deltas = deltas
        changes = deltas.map { delta in
            var change = delta.change
            if case .record(let record) = delta { change.minimumFormat = record.minimumLogFormat }
            return change
        }
        footprints = zip(deltas, changes).map { ($1.key, $0.footprint(record: $1.value)) }
    }

    /// Refuses a change that exceeds a limit, or that the next start could not load.
    func check(against budget: MemoryLedger, _ state: CatalogState) throws(CatalogError) {
        guard let account = deltas.lazy.compactMap(\.owner).first else { return }
        if let text = budget.refusal(of: footprints, for: account) { throw .tooLarge(text) }
        for (index, change) in changes.enumerated() {
            guard let record = change.value else { continue }
            if footprints[index].bytes > budget.bytes(of: change.key),
                let text = MemoryLedger.refusal(ofRecord: record.count)
            {
                throw .tooLarge(text)
            }
            guard state.decode(ConfigurationEntry(key: change.key, value: record, revision: 0)) != nil else {
                throw .invalid("The resource cannot be stored, because its record could not be loaded again.")
            }
            if case .rule(let bus, let name, let rule?) = deltas[index],
                footprints[index].bytes > PatternExpansion.maximumBytes,
                !rule.pattern.hasSameTexts(as: state.entries[bus]?.rules[name]?.pattern)
            {
                try Self.checkPattern(of: rule)
            }
        }
    }

    /// How much more memory the records take than their earlier versions.
    func growth(in budget: MemoryLedger) -> Int { footprints.reduce(0) { $0 + $1.bytes - budget.bytes(of: $1.key) } }

    private static func checkPattern(of rule: Rule) throws(CatalogError) {
        // Callers validate the syntax.
        guard let text = rule.pattern, let pattern = try? Pattern.parse(text, mode: .stored, work: .unlimited) else {
            return
        }
        if let refusal = PatternExpansion(pattern).refusal { throw .tooLarge(refusal) }
    }

    /// Charges the patterns that the change adds to matchers or removes from them. Call it before ``count(in:)``.
    func chargeCompiling(from state: CatalogState, _ ledger: MemoryLedger, to charge: (AccountID, Int) -> Void) {
        for case (.rule(let bus, let name, let rule), let footprint) in zip(deltas, footprints)
        where rule?.pattern.map({ TextKey($0) }) != state.entries[bus]?.rules[name]?.pattern.map({ TextKey($0) }) {
            let removing: Int = PatternExpansion.steps(forRuleOf: ledger.bytes(of: footprint.key))
            charge(bus.account, removing + PatternExpansion.steps(forRuleOf: footprint.bytes))
        }
    }

    /// Counts the records once they are durable.
    func count(in budget: MemoryLedger) {
        for (delta, footprint) in zip(deltas, footprints) {
            budget.set(footprint.key, bytes: footprint.bytes, of: delta.owner)
        }
    }
}
