import Delivery
import EventModel
import EventTransform
import Router
import SansIO

/// `HttpParameters` of a target: values for the path, the query and the headers of its requests (spec: control §4.3,
/// patterns §4.8).
struct HTTPParameters {

    /// The parameters of one request. Those whose path selects nothing are empty, or nil in `path`.
    struct Resolved {
        var path: [String?] = []
        var query: [(key: String, value: String)] = []
        var headers: [(key: String, value: String)] = []
    }

    private enum Place {
        case path
        case query
        case header
    }

    private enum Source {
        case text(String)
        /// The result with this index in `paths`.
        case selection(Int)
    }

    /// The limit for all names and values of one request. Most servers accept much less.
    static let maximumBytes: Int = 64 << 10
    /// The limit for distinct JSON paths. Each can cost a step for every value of the event.
    static let maximumPaths: Int = 256
    /// What a parameter counts for its separators.
    private static let separatorBytes: Int = 4
    private static let tooLarge: String = "The HttpParameters of the target exceed the limit of \(maximumBytes) bytes"

    private var parameters: [(place: Place, key: String, source: Source)] = []
    private var paths: InputPathSet?
    /// The bytes of names, separators and constant values.
    private var fixedBytes: Int = 0
    /// The number of values that come from the event.
    private(set) var selections: Int = 0
    /// The limit that the parameters exceed for every event. Earlier releases stored such targets.
    private(set) var fault: String?

    /// Whether the values are the same for every event.
    var areFixed: Bool { selections == 0 }
    /// The memory that a request needs for the parameters, without the values from the event.
    var footprint: Int { fixedBytes + MemoryLayout<(String, String)>.stride * parameters.count }

    init(_ definition: JSONObject) {
        var distinct: [InputPath] = []
        var indexes: [TextKey: Int] = [:]
        for (place, key, text) in Self.listed(in: definition["HttpParameters"]?.object ?? [:]) {
            if indexes[TextKey(text)] == nil, case .path(let path) = TargetParameter(text) {
                indexes[TextKey(text)] = distinct.count
                distinct.append(path)
            }
            let index = indexes[TextKey(text)]
            parameters.append((place, key, index.map(Source.selection) ?? .text(text)))
            fixedBytes += key.utf8.count + Self.separatorBytes
            if index == nil { fixedBytes += text.utf8.count } else { selections += 1 }
            if fixedBytes > Self.maximumBytes { fault = "\(Self.tooLarge)." }
            if distinct.count > Self.maximumPaths {
                fault = "The HttpParameters of the target exceed the limit of \(Self.maximumPaths) distinct JSON paths."
            }
            if fault != nil { return }
        }
        if !distinct.isEmpty { paths = InputPathSet(distinct) }
    }

    private static func listed(in object: JSONObject) -> [(Place, String, String)] {
        func pairs(_ name: String, _ place: Place) -> [(Place, String, String)] {
            (object[name]?.object?.members ?? []).map { (place, $0.key, $0.value.string ?? "") }
        }
        let path = (object["PathParameterValues"]?.array ?? []).map { (Place.path, "", $0.string ?? "") }
        return path + pairs("QueryStringParameters", .query) + pairs("HeaderParameters", .header)
    }

    /// The parameters of a subscriber, whose expressions are evaluated already. It has no JSON paths.
    static func resolved(ofSubscriber object: JSONObject) throws(DeliveryFailure) -> Resolved {
        var resolved: Resolved = Resolved()
        var bytes: Int = 0
        for (place, key, text) in listed(in: object) {
            bytes += key.utf8.count + text.utf8.count + separatorBytes
            switch place {
            case .path: resolved.path.append(text)
            case .query: resolved.query.append((key, text))
            case .header:
                guard !key.isEmpty,
                    key.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F && !#""(),/:;<=>?@[\]{}"#.utf8.contains($0) }),
                    text.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7F || $0 == 0x09 })
                else { throw .permanent("INVALID_PARAMETER", "A header of the HttpParameters has invalid characters.") }
                resolved.headers.append((key, text))
            }
        }
        guard bytes <= maximumBytes else { throw .permanent("INVALID_PARAMETER", "\(tooLarge) for this event.") }
        return resolved
    }

    /// The parameters for an event, which is read once. Fails as soon as they exceed a limit.
    func resolved(for event: @autoclosure () -> EventDocument, work: WorkBudget) throws(DeliveryFailure) -> Resolved {
        if let fault { throw .permanent("INVALID_PARAMETER", fault) }
        var excess: DeliveryFailure { .permanent("INVALID_PARAMETER", "\(Self.tooLarge) for this event.") }
        var texts: [String?] = []
        if let paths {
            // An escape of JSON takes up to six bytes for one.
            guard let results = paths.evaluate(event(), maximumBytes: 6 * Self.maximumBytes, work: work) else {
                throw work.isExhausted ? .costlyInput : excess
            }
            texts = results.map(TargetParameter.text(ofSelection:))
        }
        var resolved = Resolved()
        var bytes = fixedBytes
        for (place, key, source) in parameters {
            let value: String?
            switch source {
            case .text(let text): value = text
            case .selection(let index):
                value = texts[index]
                bytes += value?.utf8.count ?? 0
            }
            guard bytes <= Self.maximumBytes else { throw excess }
            switch place {
            case .path: resolved.path.append(value)
            case .query: resolved.query.append((key, value ?? ""))
            case .header: resolved.headers.append((key, value ?? ""))
            }
        }
        return resolved
    }

}
