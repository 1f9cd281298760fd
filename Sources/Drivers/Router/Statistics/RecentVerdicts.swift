import Cluster
import PeerProtocol
import SansIO

/// The latest failure for each bus of a remote cell.
package struct RecentVerdicts {
    private struct Entry {
        var text: String
        var at: Timestamp
        var count: UInt64
        var isUnreachable: Bool
    }

    private var entries: [String: Entry] = [:]
    /// The most buses that are remembered. Beyond them, the bus with the oldest failure is forgotten.
    private static let maximum = 1_000

    /// Notes the result of a forward, unless the remote cell took the event.
    mutating func note(_ result: Result<PeerVerdict, ForwardFailure>, of bus: String, at now: Timestamp) {
        switch result {
        case .success(let verdict) where verdict.isTaken: break
        case .success(let verdict):
            let reason = verdict.reason.isEmpty ? "" : ": \(verdict.reason)"
            note("the cell responded with \(verdict.kind)\(reason)", of: bus, at: now)
        case .failure(let failure):
            note("no response: \(failure.message)", of: bus, at: now, isUnreachable: Self.isUnreachable(result))
        }
    }

    /// Whether a result suggests that the cell is down, or that the way to it is.
    static func isUnreachable(_ result: Result<PeerVerdict, ForwardFailure>) -> Bool {
        guard case .failure(let failure) = result, failure != .guardrailsChanged else { return false }
        switch failure.code {
        case .noRoute, .offline, .unreachable, .timedOut, .overloaded: return true
        // A drained cell refuses with the same status as a standby, or a node that stops.
        case .refused: return !failure.message.hasSuffix(": draining")
        case .misunderstood, .untrusted: return false
        }
    }

    mutating func note(_ text: String, of bus: String, at now: Timestamp, isUnreachable: Bool = false) {
        if entries[bus] == nil, entries.count >= Self.maximum,
            let quietest = entries.min(by: { ($0.value.at, $0.key) < ($1.value.at, $1.key) })
        {
            entries[quietest.key] = nil
        }
        entries[bus] = Entry(text: text, at: now, count: (entries[bus]?.count ?? 0) + 1, isUnreachable: isUnreachable)
    }

    /// Whether the latest failure for a bus suggests that its cell cannot be reached.
    func isUnreachable(_ bus: String) -> Bool { entries[bus]?.isUnreachable == true }

    /// The latest failure for a bus, in words; nil when there was none.
    package func line(of bus: String, now: Timestamp) -> String? {
        guard let entry = entries[bus] else { return nil }
        let age = max(0, (now - entry.at).milliseconds / 1_000)
        let times = entry.count == 1 ? "once" : "\(entry.count) times"
        return "last trouble on the way there, \(age) s ago (\(times) since the start): \(entry.text)"
    }
}
