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

    private static let dataPrefix: String = "Data."

    /// Over the document of a retained event, or over the envelope on a classic bus. Nil matches every event.
    private let patternText: String?
    private let isRetained: Bool
    /// The fields of the data that its expressions and input paths read.
    private let inputFields: [TextKey]

    /// The fields of expressions are named within the document.
    init(filter: String?, expressionFields: [TextKey]) {
        (patternText, isRetained, inputFields) = (filter, true, Self.inData(expressionFields))
    }

    init(_ rule: Rule) {
        (patternText, isRetained) = (rule.pattern, false)
        inputFields = Set(rule.targets.flatMap(Self.fields(of:))).sorted()
    }

    private static func fields(of target: Target) -> [TextKey] {
        guard case .success(let input) = Result(catching: { try TargetInput(target.definition) }) else { return [] }
        let paths: [InputPath]
        switch input {
        case .event, .constant: return []
        case .expression(let template): return inData(ReadFields.of(template.expression))
        case .path(let path): paths = [path]
        case .transformer(let transformer):
            paths = transformer.variables.compactMap { variable in
                if case .success(let path) = Result(catching: { try InputPath(variable.path) }) { path } else { nil }
            }
        }
        return paths.map { path in
            let keys: [[UInt8]] = path.steps.compactMap { if case .name(let key) = $0 { key } else { nil } }
            return TextKey(String(decoding: Array(keys.joined(separator: [UInt8(ascii: ".")])), as: UTF8.self))
        }
    }

    private static func inData(_ names: [TextKey]) -> [TextKey] {
        names.filter { $0.text.utf8.starts(with: dataPrefix.utf8) }
            .map { TextKey(String(decoding: $0.text.utf8.dropFirst(dataPrefix.utf8.count), as: UTF8.self)) }
    }

    static func parse(_ text: String, work: WorkBudget) -> Pattern? {
        if case .success(let pattern) = Result(catching: { try Pattern.parse(text, mode: .stored, work: work) }) {
            return pattern
        }
        return nil
    }

    /// What the samples break, apart from its grant.
    func breaks(by changes: [TypeChange], work: WorkBudget) -> [Break] {
        let pattern: Pattern? = patternText.flatMap { Self.parse($0, work: work) }
        let named: [TextKey] = pattern.map { ReadFields.of($0) } ?? []
        let filterFields: [TextKey] = isRetained ? Self.inData(named) : named
        return changes.flatMap { change -> [Break] in
            let found: [Break] =
                Self.breaks(of: filterFields, by: change, reader: "filter")
                + Self.breaks(of: inputFields, by: change, reader: "expression")
            guard !found.isEmpty, wants(change, work: work) else { return [] }
            return found.filter { $0.reader != "filter" || !matches(pattern, $0.change.sample, work: work) }
        }
    }

    /// Whoever also reads a field that only the samples have is prepared for them.
    static func breaks(of fields: [TextKey], by change: TypeChange, reader: String) -> [Break] {
        guard !fields.contains(where: change.introduces) else { return [] }
        return fields.compactMap { name in change[name].map { Break(name: name, change: $0, reader: reader) } }
    }

    private func matches(_ pattern: Pattern?, _ sample: SampleEvent, work: WorkBudget) -> Bool {
        guard let pattern, let document = sample.event.document else { return false }
        let bytes: [UInt8] = Array(isRetained ? document.bytes : document.data)
        guard case .success(let found) = Result(catching: { try pattern.explain(bytes, branches: 1, work: work) })
        else { return false }
        return found?.matches == true
    }

    /// Whether its conditions on the type accept that of the samples. A type without recent events must be asked for by name.
    func wants(_ change: TypeChange, work: WorkBudget) -> Bool {
        var paths: [TextKey] = [
            "SystemMetadata.aws:DetailType", "SystemMetadata.aws:Source", "SystemMetadata.ContentType",
        ]
        if case .envelope = change.first.type {
            paths = isRetained ? paths + ["Data.detail-type", "Data.source"] : ["detail-type", "source"]
        }
        guard let whole = patternText.flatMap({ Array($0.utf8)[...].sampledValue })?.object,
            let kept = Self.conditions(of: whole, on: paths, below: ""),
            let pattern = Self.parse(JSONValue.object(kept).text, work: work)
        else { return change.isKnown }
        let namesType: Bool = ReadFields.of(pattern).contains {
            ["detail-type", "Data.detail-type", "SystemMetadata.aws:DetailType"].contains($0)
        }
        return (change.isKnown || namesType) && matches(pattern, change.first, work: work)
    }

    /// The part of a pattern that is about some paths; nil if an event can match without a condition on them.
    private static func conditions(of pattern: JSONObject, on paths: [TextKey], below prefix: String) -> JSONObject? {
        let members: [JSONObject.Member] = pattern.members.compactMap { member in
            let (key, path): (String, String) = (member.key, prefix + member.key)
            if paths.contains(TextKey(path)) { return member }
            if TextKey(key) == "$or", let branches = member.value.array {
                let kept: [JSONObject] = branches.compactMap(\.object).compactMap {
                    conditions(of: $0, on: paths, below: prefix)
                }
                return kept.count < branches.count ? nil : .init(key: key, value: .array(kept.map(JSONValue.object)))
            }
            guard prefix.isEmpty, let inner = member.value.object else { return nil }
            return conditions(of: inner, on: paths, below: path + ".").map { .init(key: key, value: .object($0)) }
        }
        return members.isEmpty ? nil : JSONObject(members)
    }
}
