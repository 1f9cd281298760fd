import EventPattern
import EventShapes
import SansIO

/// An event that a watch of contracts has sampled.
package struct SampledEvent {
    package let kind: SampledKind
    package let fields: FieldSample
    /// As patterns see it.
    let bytes: ArraySlice<UInt8>

    package init(kind: SampledKind, fields: FieldSample, bytes: ArraySlice<UInt8>) {
        (self.kind, self.fields, self.bytes) = (kind, fields, bytes)
    }
}

extension Reliance {
    /// Moves a lost field from `suspected` to `broken` once an event lacks it that the subscription would otherwise get.
    /// It drops a field for which the subscription is prepared. The newest event is the last.
    package func confirm(
        _ suspected: inout [BrokenField],
        as broken: inout [BrokenField],
        by events: ArraySlice<SampledEvent>,
        at time: Timestamp,
        work: WorkBudget
    ) {
        let filterFields: [TextKey] = pattern.map { ReadFields.of($0) } ?? []
        let all: [BrokenField] = suspected + broken
        var relaxed: [SampledKind: Pattern?] = [:]
        var open: [BrokenField] = []
        for var field in suspected where !broken.contains(where: { $0.name == field.name && $0.kind == field.kind }) {
            let lost: Set<TextKey> = Set(all.filter { $0.kind == field.kind }.map(\.name))
            let lacking: [SampledEvent] = events.filter { $0.kind == field.kind }.reversed().prefix {
                $0.fields.types(of: field.name).isDisjoint(with: field.was)
            }
            let rest: Pattern? = relaxed[field.kind] ?? pattern(without: lost, work: work)
            relaxed.updateValue(rest, forKey: field.kind)
            var (isPrepared, isHurt): (Bool, Bool) = (false, false)
            for event in lacking where !isHurt && Self.matches(rest, Array(event.bytes), work: work) {
                let types: (TextKey) -> FieldTypes = event.fields.types(of:)
                if expressionsNeed(field.name, types: types) {
                    isHurt = true
                } else if !filterFields.contains(field.name)
                    || hasStandIn(for: field.name, was: field.was, lost: lost, types: types)
                {
                    isPrepared = true
                } else {
                    isHurt = !Self.matches(pattern, Array(event.bytes), work: work)
                }
            }
            field.since = time
            if isHurt, broken.count < BrokenField.maximumCount { broken.append(field) }
            if !isHurt, !isPrepared { open.append(field) }
        }
        suspected = open
    }
}
