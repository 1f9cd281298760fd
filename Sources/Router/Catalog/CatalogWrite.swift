import EventModel
import EventPattern
import SansIO

/// The encoded records of one change of the catalog.
struct CatalogWrite {
    let changes: [ConfigurationChange]
    private let deltas: [CatalogDelta]
    private let footprints: [(key: String, bytes: Int)]

    init(_ deltas: [CatalogDelta]) {
        self.deltas = deltas
        changes = deltas.map(\.change)
        footprints = zip(deltas, changes).map { ($1.key, $0.footprint(record: $1.value)) }
    }

    /// Refuses a change that exceeds a limit, or that the next start could not load.
    func check(against budget: CatalogBudget) throws(CatalogError) {
        guard let account = deltas.lazy.compactMap(\.owner).first else { return }
        if let text = budget.refusal(of: footprints, for: account) { throw .tooLarge(text) }
        for (index, change) in changes.enumerated() {
            guard let record = change.value else { continue }
            if footprints[index].bytes > budget.bytes(of: change.key),
                let text = CatalogBudget.refusal(ofRecord: record.count)
            {
                throw .tooLarge(text)
            }
            guard CatalogDelta(entry: ConfigurationEntry(key: change.key, value: record, revision: 0)) != nil else {
                throw .invalid("The resource cannot be stored, because its record could not be loaded again.")
            }
            // The rule of an archive has a field more than the pattern that was validated.
            if case .rule(_, _, let rule?) = deltas[index], rule.managedBy != nil, !rule.targets.isEmpty,
                let text = rule.pattern
            {
                do throws(PatternError) { _ = try Pattern.parse(text) } catch {
                    throw .invalid("With the field replay-name that an archive adds: \(error.message)")
                }
            }
        }
    }

    /// Counts the records once they are durable.
    func count(in budget: CatalogBudget) {
        for (delta, footprint) in zip(deltas, footprints) {
            budget.set(footprint.key, bytes: footprint.bytes, of: delta.owner)
        }
    }
}
