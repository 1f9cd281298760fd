import Consensus
import SansIO

/// Decides when a leader hands over to the preferred member, with which cells that share machines spread their leaders.
///
/// That member must prefer itself too, so members whose configurations differ cannot pass the leadership around.
package struct ReturnPolicy {
    /// What one leader leaves to the next.
    package struct Record: Codable, Equatable, Sendable {
        /// Whether an operator has handed over since the preferred member last led.
        package var isHeld: Bool = false
        /// The recent returns, each of which doubles the delay, and the time of the last in milliseconds since 1970.
        var returns: Int = 0
        var lastReturn: Int64 = 0

        package init() {}
    }

    package enum Decision: Equatable {
        case wait(reason: String)
        /// Store ``record``, and then hand over.
        case handOver(to: String)
    }

    package var record: Record
    private let settings: CellSettings
    private var calmSince: Timestamp?

    private static let maximumDoublings: Int = 6

    package init(_ settings: CellSettings, record: Record) { (self.settings, self.record) = (settings, record) }

    /// Called regularly on a leader that is not the preferred one. `activity` is work that a handover would interrupt.
    package mutating func check(_ status: CellStatus, activity: String?, now: Timestamp) -> Decision {
        let name = settings.preferredLeader(among: status.members.map(\.member)) ?? ""
        if let reason = obstacle(to: name, status) ?? activity {
            calmSince = nil
            return .wait(reason: reason)
        }
        let since = calmSince ?? now
        calmSince = since
        let isRecent =
            since - Timestamp(milliseconds: record.lastReturn) < settings.returnDelay * (1 << Self.maximumDoublings)
        let doublings = isRecent ? min(record.returns, Self.maximumDoublings) : 0
        // A handover pauses a cell of two, and in a group a third machine is usually about to join.
        let isPair: Bool = settings.preferredLeader == nil && status.members.count(where: \.member.votes) == 2
        let delay: Duration = max(settings.returnDelay * (1 << doublings), isPair ? .seconds(600) : .zero)
        guard now - since >= delay else {
            return .wait(reason: "it hands over when all members have been healthy for \(delay.components.seconds) s")
        }
        (record.returns, record.lastReturn, calmSince) = (doublings + 1, now.milliseconds, nil)
        return .handOver(to: name)
    }

    private func obstacle(to name: String, _ status: CellStatus) -> String? {
        if record.isHeld { return "an operator has handed over" }
        guard let preferred = status.members.first(where: { $0.member.name == name && $0.member.votes }) else {
            return "\(name) is not a voting member"
        }
        if let objection = status.objection(to: preferred) { return "\(name) \(objection)" }
        guard preferred.isPreferred else { return "\(name) does not have this cell.preferredLeader" }
        // The former leader restarts, and the others must be a quorum meanwhile.
        return status.members.compactMap { other in status.trouble(of: other).map { "\(other.member.name) \($0)" } }
            .first
    }
}
