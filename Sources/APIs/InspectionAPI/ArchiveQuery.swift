import EventModel
import EventPattern
import SansIO

/// Which events a search of an archive looks for.
package struct ArchiveQuery {
    package struct Fault: Error, CustomStringConvertible {
        package let description: String
    }

    private static let maximumFields: Int = 16
    private static let envelopeFields: Set<Substring> = [
        "version", "id", "detail-type", "source", "account", "time", "region", "resources", "detail",
    ]

    /// The event pattern; nil for all events.
    package let text: String?
    private let patterns: PatternSet?

    /// Takes an event pattern, or conditions of the form `FIELD=VALUE`.
    package init(pattern: String?, fields: [String], work: WorkBudget) throws(Fault) {
        guard pattern == nil || fields.isEmpty else {
            throw Fault(description: "Search either by a pattern or by fields.")
        }
        text = fields.isEmpty ? pattern : try Self.pattern(of: fields, work: work)
        guard let text else {
            patterns = nil
            return
        }
        do throws(PatternError) {
            patterns = PatternSet([try Pattern.parse(text, mode: .new, work: work)])
        } catch {
            throw Fault(description: error.message)
        }
    }

    /// Looks for the events that have the fields of such conditions, with any value.
    init(having fields: [String], work: WorkBudget) throws(Fault) {
        var pattern = JSONObject()
        for field in fields {
            let name: String = String(decoding: field.utf8.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
            pattern[Self.path(of: name)] = .array([.object(["exists": .bool(true)])])
        }
        try self.init(pattern: JSONValue.object(pattern).text, fields: [], work: work)
    }

    private static func path(of field: String) -> String {
        envelopeFields.contains(field.prefix { $0 != "." }) ? field : "detail.\(field)"
    }

    /// Whether an event matches; nil if it cannot be read, or if the budget runs out.
    package func matches(_ event: [UInt8], work: WorkBudget) -> Bool? {
        guard let patterns else { return true }
        return (try? patterns.flatten(event, work: work)).flatMap { patterns.matches(0, $0, work: work) }
    }

    private static func pattern(of fields: [String], work: WorkBudget) throws(Fault) -> String {
        guard fields.count <= maximumFields else {
            throw Fault(description: "A search can have at most \(maximumFields) fields.")
        }
        var pattern = JSONObject()
        for field in fields {
            let parts = field.utf8.split(separator: UInt8(ascii: "="), maxSplits: 1, omittingEmptySubsequences: false)
                .map { String(decoding: $0, as: UTF8.self) }
            guard parts.count == 2, !parts[0].isEmpty else {
                throw Fault(
                    description: "Write a field as FIELD=VALUE, such as order.id=17, not '\(field.prefix(64))'."
                )
            }
            let path = Self.path(of: parts[0])
            pattern[path] = .array((pattern[path]?.array ?? []) + values(of: parts[1], work: work))
        }
        return JSONValue.object(pattern).text
    }

    /// People rarely know whether a producer sends `17` or `"17"`, so both match.
    private static func values(of text: String, work: WorkBudget) -> [JSONValue] {
        guard let value = try? JSONValue(parsing: text), value.text == text,
            value.isNull || value.bool != nil || value.double?.isFinite == true,
            (try? Pattern.parse(#"{"a":[\#(text)]}"#, mode: .new, work: work)) != nil
        else { return [.string(text)] }
        return [.string(text), value]
    }
}
