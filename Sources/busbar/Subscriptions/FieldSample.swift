import AccessPolicy
import EventModel
import EventShapes
import SansIO
import StackCalls

/// The fields that the sampled events of a retained bus have.
enum FieldSample {
    case paths([String])
    case noEvents
    case unavailable(reason: String)

    init(of bus: String, _ calls: SubscriptionCalls) {
        do throws(CallFailure) {
            self.init(catalog: try calls.caller.call(.inspect, "DescribeCatalog", ["bus": .string(bus)]))
        } catch {
            self = .unavailable(reason: error.message)
        }
    }

    /// Reads the response of DescribeCatalog.
    init(catalog: JSONObject) {
        let types: [JSONObject] = catalog.objects("types")
        func paths(in list: String) -> [String] {
            types.flatMap { $0.objects(list) }.compactMap { $0["path"]?.string }.map {
                String($0.replacing("[]", with: "").trimmingPrefix("."))
            }
        }
        self = types.isEmpty ? .noEvents : .paths(paths(in: "fields") + paths(in: "metadata").map { "@metadata.\($0)" })
    }

    /// Why a limit with these values may miss the field that is meant, as a sentence; nil if there is no reason to think so.
    func doubt(about field: FieldPath, values: [String]) -> String? {
        guard field.name != "@group" else { return nil }
        switch self {
        case .unavailable(let reason):
            return "The field \(field.name) cannot be compared with the events of the bus: \(reason)"
        case .noEvents:
            let hasIndex: Bool = field.name.contains("[") || field.keys.contains { $0.allSatisfy(\.isNumber) }
            guard field.isOutsideEnvelope || hasIndex else { return nil }
            return "The bus has no events that could confirm the field \(field.name). "
                + "Those of PutEvents have paths like detail.items.price, without the indexes of arrays."
        case .paths(let paths):
            let matcher: EventLimit.Fields = .init(like: GrantLimit(.hide, values).values)
            // The catalog has * in place of the keys that look like data.
            let collapsed: [String] = values.map { DataKeys.collapsing(TextKey($0)).text }
            guard !paths.contains(where: { matcher.reaches($0) || collapsed.has($0) }) else { return nil }
            let near: String? =
                paths.first { $0.lowercased().hasSuffix(".\(field.keys[field.keys.count - 1].lowercased())") }
                ?? values.lazy.compactMap { Suggestion.closest(to: $0, among: paths) }.first
            return "No recent event has the field \(field.name). "
                + (near.map { "Did you mean \($0)?" } ?? "Check its spelling with `busbar bus catalog`.")
        }
    }
}
