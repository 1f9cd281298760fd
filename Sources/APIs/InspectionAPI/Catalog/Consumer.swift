import EventModel
import EventPattern
import EventShapes
import EventTransform
import Router
import SansIO

/// A subscriber or a rule, with what it reads of events.
struct Consumer {
    /// A field that it reads, and that samples would take from it.
    struct Break {
        let name: TextKey
        let change: TypeChange.Field
        /// `filter`, `expression` or `grant`.
        let reader: String

        var json: JSONValue {
            var item: JSONObject = change.sample.type.json
            item["field"] = .string(name.text)
            item["was"] = change.was.isEmpty ? nil : .string(change.was.description)
            item["now"] = .string(change.now.description)
            item["readBy"] = .string(reader)
            item["event"] = .integer(change.sample.index)
            return .object(item)
        }
    }

    /// A field that it reads, with the samples in which that has changed.
    private struct Changed {
        let name: TextKey
        let inData: TextKey
        let fields: [TypeChange.Field]
    }

    /// Its pattern is over the document of a retained event, or over the envelope on a classic bus.
    private let reliance: Reliance
    /// What stands before the name of a field of the data.
    private let prefix: String

    private static let dataPrefix: String = "Data."

    /// The fields of expressions are named within the document.
    init(filter: String?, choices: [[TextKey]] = [], work: WorkBudget) {
        (reliance, prefix) = (Reliance(pattern: filter, choices: choices, work: work), Self.dataPrefix)
    }

    init(_ rule: Rule, work: WorkBudget) {
        let choices: [[TextKey]] = rule.targets.flatMap(Self.fields(of:))
        (reliance, prefix) = (Reliance(pattern: rule.pattern, choices: choices, work: work), "")
    }

    private static func fields(of target: Target) -> [[TextKey]] {
        guard case .success(let input) = Result(catching: { try TargetInput(target.definition) }) else { return [] }
        let paths: [InputPath]
        switch input {
        case .event, .constant: return []
        case .expression(let template):
            return ReadFields.of(template.expression).map { names in names.map { removing(dataPrefix, from: $0) ?? $0 }
            }
        case .path(let path): paths = [path]
        case .transformer(let transformer):
            paths = transformer.variables.compactMap { variable in
                if case .success(let path) = Result(catching: { try InputPath(variable.path) }) { path } else { nil }
            }
        }
        return paths.map { path in
            let keys: [[UInt8]] = path.steps.compactMap { if case .name(let key) = $0 { key } else { nil } }
            return [TextKey(String(decoding: Array(keys.joined(separator: [UInt8(ascii: ".")])), as: UTF8.self))]
        }
    }

    private static func removing(_ prefix: String, from name: TextKey) -> TextKey? {
        guard name.text.utf8.starts(with: prefix.utf8) else { return nil }
        return TextKey(String(decoding: name.text.utf8.dropFirst(prefix.utf8.count), as: UTF8.self))
    }

    private func inData(_ name: TextKey) -> TextKey? { Self.removing(prefix, from: name) }

    /// What the samples of a type break. Their values excuse nothing, because a publisher makes them up.
    func breaks(by change: TypeChange, work: WorkBudget) -> [Break] {
        let filtered: [Changed] = changed(
            reliance.pattern.map { ReadFields.of($0) } ?? [],
            by: change,
            mindsArrays: false
        )
        let read: [Changed] = changed(Set(reliance.choices.joined()).sorted(), by: change, mindsArrays: true)
        guard !filtered.isEmpty || !read.isEmpty, wants(change, work: work) else { return [] }
        func types(in field: TypeChange.Field) -> (TextKey) -> FieldTypes {
            { name in inData(name).map { field.fields[$0] } ?? [] }
        }
        let ofFilter: [Break] = filtered.compactMap { one in
            let found: TypeChange.Field? = one.fields.first { field in
                let lost: [Changed] = filtered.filter { $0.fields.contains { $0.sample.index == field.sample.index } }
                return !reliance.hasStandIn(
                    for: one.name,
                    was: field.was,
                    lost: Set(lost.map(\.name)),
                    types: types(in: field)
                )
                    && !matches(reliance.pattern, field.sample, work: work)
            }
            return found.map { Break(name: one.inData, change: $0, reader: "filter") }
        }
        return ofFilter
            + read.compactMap { one in
                one.fields.first { reliance.expressionsNeed(one.name, types: types(in: $0)) }
                    .map { Break(name: one.inData, change: $0, reader: "expression") }
            }
    }

    /// Whoever also reads a field that only the samples have is prepared for them.
    private func changed(_ names: [TextKey], by change: TypeChange, mindsArrays: Bool) -> [Changed] {
        let found: [Changed] = names.compactMap { name in
            guard let inner = inData(name) else { return nil }
            let fields: [TypeChange.Field] = change.changes(of: inner, mindsArrays: mindsArrays)
            return fields.isEmpty ? nil : Changed(name: name, inData: inner, fields: fields)
        }
        return found.isEmpty || names.compactMap(inData).contains(where: change.introduces) ? [] : found
    }

    private func matches(_ pattern: Pattern?, _ sample: SampleEvent, work: WorkBudget) -> Bool {
        guard let document = sample.event.document else { return false }
        return Reliance.matches(pattern, Array(prefix.isEmpty ? document.data : document.bytes), work: work)
    }

    /// Whether its conditions on the type accept that of the samples. A type without recent events must be asked for by name.
    func wants(_ change: TypeChange, work: WorkBudget) -> Bool {
        var paths: Set<TextKey> = [
            "SystemMetadata.aws:DetailType", "SystemMetadata.aws:Source", "SystemMetadata.ContentType",
        ]
        let type: TextKey = TextKey(prefix + "detail-type")
        if case .envelope = change.first.type { paths.formUnion([type, TextKey(prefix + "source")]) }
        guard let pattern = reliance.pattern(on: paths, work: work) else { return change.isKnown }
        let namesType: Bool = ReadFields.of(pattern).contains { $0 == type || $0 == "SystemMetadata.aws:DetailType" }
        return (change.isKnown || namesType) && matches(pattern, change.first, work: work)
    }
}
