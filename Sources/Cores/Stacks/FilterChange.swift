import EventModel
import SansIO
import StackResources

/// A pipe or a mapping deletes what its filters do not match. So while its queue's senders change, it has both its former and its new ones.
struct FilterChange {
    private static let maximumFilters: Int = 5
    private static let pipe: String = "AWS::Pipes::Pipe"
    private static let mapping: String = "AWS::Lambda::EventSourceMapping"

    private let path: [String]
    private var former: [JSONValue]
    private let wanted: [JSONValue]
    /// The former filters would select events for a target, or for parameters, that are meant for others.
    private var changesTarget: Bool

    /// The queue of a pipe or a mapping; nil for other types.
    static func source(of type: String, in properties: JSONObject) -> JSONValue? {
        type == pipe ? properties["Source"] : type == mapping ? properties["EventSourceArn"] : nil
    }

    /// Whether a mapping keeps the messages that its function reports as failed; nil for other types.
    static func reportsFailures(_ type: String, _ properties: JSONObject) -> Bool? {
        type == mapping ? properties["FunctionResponseTypes"]?.isBlank == false : nil
    }

    static func filters(of type: String, in properties: JSONObject) -> [JSONValue] {
        path(of: type).reduce(JSONValue.object(properties)) { $0.object?[$1] ?? .null }.array ?? []
    }

    private static func path(of type: String) -> [String] {
        (type == pipe ? ["SourceParameters"] : []) + ["FilterCriteria", "Filters"]
    }

    /// Nil unless the filters differ.
    init?(of type: String, from settled: JSONObject, to properties: JSONObject) {
        guard type == Self.pipe || type == Self.mapping else { return nil }
        let target: [String] = ["Target", "TargetParameters", "Enrichment", "EnrichmentParameters", "FunctionName"]
        path = Self.path(of: type)
        former = Self.filters(of: type, in: settled)
        wanted = Self.filters(of: type, in: properties)
        changesTarget = target.contains { settled[$0] != properties[$0] }
        guard former != wanted else { return nil }
    }

    /// From all versions whose filters differ, because an interrupted command may or may not have written one.
    init?(of entry: Entry, becoming properties: JSONObject) {
        let changes: [FilterChange] = entry.versions.compactMap {
            FilterChange(of: entry.type, from: $0.properties, to: properties)
        }
        guard let latest = changes.last else { return nil }
        self = latest
        for change in changes {
            former =
                former.isEmpty || change.former.isEmpty ? [] : former + change.former.filter { !former.contains($0) }
            changesTarget = changesTarget || change.changesTarget
        }
    }

    /// No filter passes everything.
    private var union: [JSONValue] {
        former.isEmpty || wanted.isEmpty ? [] : wanted + former.filter { !wanted.contains($0) }
    }

    /// Whether it loses no event that the former or the new filters pass.
    var isSafe: Bool {
        union == wanted
            || (wanted.count <= Self.maximumFilters && !changesTarget && union.count <= Self.maximumFilters
                && !JSONValue.array(former).hasSecret)
    }

    /// Whether it may begin to delete messages that it has passed.
    var narrows: Bool {
        guard !wanted.isEmpty else { return false }
        func events(of filter: JSONValue) -> MatchedEvents {
            MatchedEvents(pattern: filter.object?["Pattern"] ?? .null)
        }
        let passed: [MatchedEvents] = wanted.map(events)
        return former.isEmpty
            || !former.map(events).allSatisfy { (old: MatchedEvents) -> Bool in passed.contains { $0.covers(old) } }
    }

    /// The properties until the commit; nil if they are the wanted ones.
    func interim(for properties: JSONObject) -> JSONObject? {
        guard isSafe, union != wanted, properties[path[0]]?.hasSecret == false else { return nil }
        return setting(path[...], in: properties)
    }

    private func setting(_ rest: ArraySlice<String>, in object: JSONObject) -> JSONObject {
        guard let name = rest.first else { preconditionFailure("the path ends with the filters") }
        var result: JSONObject = object
        if name == "FilterCriteria", union.isEmpty {
            result[name] = nil
        } else {
            result[name] =
                rest.count == 1 ? .array(union) : .object(setting(rest.dropFirst(), in: object[name]?.object ?? [:]))
        }
        return result
    }
}
