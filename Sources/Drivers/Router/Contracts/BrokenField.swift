import EventModel
import EventPattern
import EventShapes
import SansIO

/// A field that a subscription reads, and that events of one kind no longer have with its former type.
package struct BrokenField: Equatable, Sendable {
    /// The most that one subscription keeps.
    package static let maximumCount: Int = 8
    package static let maximumNameBytes: Int = 256

    package let name: TextKey
    package let was: FieldTypes
    package let now: FieldTypes
    package let kind: SampledKind
    /// When that was noticed, by the wall clock.
    package internal(set) var since: Timestamp
    /// A fingerprint of the subscription's filter and expressions at that time.
    package let terms: UInt32
    /// Whether a pattern of the subscriber's grant reads it. Only the owner of the bus is told of such a field.
    package var isOfGrant: Bool = false

    /// Adds to a list those of a subscription's `names` that are lost.
    package static func note(
        _ losses: [FieldLoss],
        among names: [TextKey],
        of kind: SampledKind,
        at time: Timestamp,
        terms: UInt32,
        in known: inout [BrokenField]
    ) {
        for name in names where known.count < maximumCount && name.text.utf8.count <= maximumNameBytes {
            guard !known.contains(where: { $0.name == name && $0.kind == kind }),
                let loss = losses.first(where: { $0.concerns(name) })
            else { continue }
            known.append(BrokenField(name: name, was: loss.was, now: loss.now, kind: kind, since: time, terms: terms))
        }
    }

    /// Whether the subscription has not changed, and the field has not returned.
    package func lasts(under present: UInt32, in history: FieldHistory?) -> Bool {
        terms == present && history?.has(name, as: was, in: kind) != true
    }

    /// As the API and notices show it, without the time.
    package var described: JSONObject {
        var object: JSONObject = [
            "field": .string(name.text), "was": .string(was.description), "now": .string(now.description),
        ]
        object["source"] = kind.source.map { .string($0.text) }
        object["detailType"] = kind.detailType.map { .string($0.text) }
        if isOfGrant { object["readBy"] = "grant" }
        return object
    }
}

extension [BrokenField] {
    /// As the API shows them; nil for none.
    package var json: JSONValue? {
        let items: [JSONValue] = map { field in
            var object: JSONObject = field.described
            object["since"] = .integer(field.since.milliseconds)
            return .object(object)
        }
        return isEmpty ? nil : .array(items)
    }

    /// The form in the store and between cells; nil for none.
    package var stored: JSONValue? {
        let items: [JSONValue] = map { field in
            var object: JSONObject = field.described
            (object["was"], object["now"]) = (.integer(field.was.rawValue), .integer(field.now.rawValue))
            (object["since"], object["terms"]) = (.integer(field.since.milliseconds), .integer(field.terms))
            return .object(object)
        }
        return isEmpty ? nil : .array(items)
    }

    /// Skips what it cannot read. Another cell may have written the value.
    package init(stored: JSONValue?) {
        self = (stored?.array ?? []).prefix(BrokenField.maximumCount).compactMap { item in
            guard let object = item.object, let name = object["field"]?.string,
                name.utf8.count <= BrokenField.maximumNameBytes, let was = object["was"]?.integer,
                let now = object["now"]?.integer, let since = object["since"]?.integer, (0...1 << 46).contains(since),
                let terms = object["terms"]?.integer,
                let kind = SampledKind(source: object["source"]?.string, detailType: object["detailType"]?.string)
            else { return nil }
            return BrokenField(
                name: TextKey(name),
                was: FieldTypes(rawValue: UInt8(truncatingIfNeeded: was)),
                now: FieldTypes(rawValue: UInt8(truncatingIfNeeded: now)),
                kind: kind,
                since: Timestamp(milliseconds: Int64(since)),
                terms: UInt32(truncatingIfNeeded: terms),
                isOfGrant: object["readBy"] == "grant"
            )
        }
    }
}

extension ReadFields {
    /// The fields on which a pattern relies in events of which some strings are known, nil standing for an absent one.
    /// The result is nil if the pattern matches no such event.
    package static func of(_ pattern: Pattern, knowing known: [(name: String, value: TextKey?)], work: WorkBudget)
        -> [TextKey]?
    {
        let isPossible: [Bool] = pattern.conditions.map { condition in
            let path: [UInt8] = pattern.paths[condition.path]
            guard let fact = known.first(where: { path.elementsEqual($0.name.utf8) }) else { return true }
            return fact.value.map { accepts($0.text, condition, work: work) } ?? condition.acceptsAbsence
        }
        let branches: [Pattern.Branch] = pattern.branches.filter { $0.conditions.allSatisfy { isPossible[Int($0)] } }
        guard !branches.isEmpty else { return nil }
        let paths: [Int] = Set(branches.lazy.flatMap(\.conditions)).map { pattern.conditions[Int($0)] }
            .filter { !$0.alternatives.allSatisfy(\.isAbsence) }.map(\.path)
        return Set(paths).map { TextKey(String(decoding: pattern.paths[$0], as: UTF8.self)) }.sorted()
    }

    /// A condition that cannot be tried alone may accept the value.
    private static func accepts(_ value: String, _ condition: Pattern.Condition, work: WorkBudget) -> Bool {
        let text: String = "{\"k\":[\(condition.alternatives.map(\.description).joined(separator: ","))]}"
        let event: [UInt8] = JSONValue.object(["k": .string(value)]).bytes
        do {
            return try Pattern.parse(text, mode: .stored, work: work).explain(event, branches: 0, work: work)?.matches
                ?? true
        } catch {
            return true
        }
    }
}
