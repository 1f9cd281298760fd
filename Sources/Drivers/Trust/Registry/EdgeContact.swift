import Cluster
import Membership
import SansIO

/// What an edge knows about itself that its cell cannot see.
package struct EdgeHealth: Codable, Equatable, Sendable {
    package enum Resource: String, Codable, Sendable {
        case disk, journal, queue, other

        /// A resource of a later release must not make the whole report unreadable.
        package init(from decoder: any Decoder) throws {
            self = Resource(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .other
        }
    }

    /// Why the edge refuses events; nil while it accepts them.
    package var full: Resource?

    package init(full: Resource?) { self.full = full }
}

/// What an edge has said in its last report.
package struct EdgeContact: Codable, Equatable, Sendable {
    /// The stored form of its status in the fleet. The texts are the edge's own, and limited only by the size of a report.
    package struct Fleet: JSONRecord, Equatable, Sendable {
        var serial: Int64
        var digest: String
        var outcome: String
        var error: String?
        var line: Int?
        var kept: [String]
        var unknownAccounts: [String]?
    }

    /// Milliseconds since 1970.
    package var time: Int64
    package var version: String
    package var backlog: Int
    package var expires: Int64
    package var health: EdgeHealth?
    package var fleet: Fleet?
    package var keptLetters: Int?
    /// The accounts of its targets that no cell is known to host.
    package var unhostedAccounts: [String]?

    package init(time: Int64, version: String, backlog: Int, expires: Int64, health: EdgeHealth?) {
        self.time = time
        self.version = version
        self.backlog = backlog
        self.expires = expires
        self.health = health
    }
}

extension Enrollee {
    /// Takes an edge's last report and the last comparison of clocks. Returns whether the record is now worth storing.
    mutating func observe(_ latest: EdgeContact?, clock: ClockSample?, now: Timestamp) -> Bool {
        var isNews: Bool = false
        if let clock, abs((clock.skew ?? 0) - (skew ?? 0)) >= ClockComparison.tolerance.milliseconds / 1_000 {
            skew = clock.skew
            isNews = true
        }
        guard let latest, latest != contact else { return isNews }
        // Otherwise once an hour, and when the edge has fallen silent.
        isNews =
            isNews || latest.health != contact?.health || latest.fleet != contact?.fleet
            || latest.keptLetters != contact?.keptLetters || latest.unhostedAccounts != contact?.unhostedAccounts
            || latest.time - (contact?.time ?? 0) > 3_600_000
            || now.milliseconds - latest.time > 60_000
        if isNews { contact = latest }
        return isNews
    }
}

extension ClockSample {
    /// The lead in seconds; nil unless it certainly exceeds the tolerance.
    package var skew: Int64? {
        max(lead, .zero - lead) - error >= ClockComparison.tolerance ? lead.milliseconds / 1_000 : nil
    }
}
