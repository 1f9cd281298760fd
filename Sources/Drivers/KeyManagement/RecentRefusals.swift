import SansIO
import StorePorts

/// The keys that have held up resources in the last minute.
struct RecentRefusals {
    private struct Entry {
        var reason: String
        var time: Timestamp
        var resources: Set<String> = []
    }

    /// Beyond these, further keys and resources are not reported.
    private static let maximumKeys: Int = 1_000
    private static let maximumResources: Int = 100

    private var entries: [String: Entry] = [:]

    mutating func note(_ fault: KeyFault, _ resource: String, at now: Timestamp) {
        var entry = entries.removeValue(forKey: fault.key) ?? Entry(reason: "", time: now)
        guard entries.count < Self.maximumKeys else { return }
        (entry.reason, entry.time) = (fault.summary, now)
        if entry.resources.count < Self.maximumResources { entry.resources.insert(resource) }
        entries[fault.key] = entry
    }

    mutating func forget(_ key: String) { entries[key] = nil }

    mutating func current(at now: Timestamp) -> [String: (reason: String, resources: Set<String>)] {
        entries = entries.filter { now - $0.value.time < .seconds(60) }
        return entries.mapValues { ($0.reason, $0.resources) }
    }
}
