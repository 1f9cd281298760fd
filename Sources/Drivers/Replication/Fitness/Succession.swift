import Consensus
import SansIO

/// Decides when a leader gives way, and to whom. Belongs to the event loop of the cell.
///
/// The leadership only moves to a member with a strictly lower penalty. So it comes to rest at the least unfit member.
final class Succession {
    private let fitness: CellFitness
    private let clock: any ClockPort
    private var electedAt: Int64 = 0
    /// Since when this member is unfit, by the uptime.
    private var unfitSince: Int64?
    /// The highest penalty that each other member had lately.
    private var recent: [UInt64: (penalty: UInt32, until: Int64)] = [:]

    /// Milliseconds for which a serving leader bears a problem, because it may pass, or reach all members.
    private static let patience: Int64 = 2000
    /// Milliseconds for which a problem still counts against a successor, so that intermittent ones cause no flapping.
    private static let holdDown: Int64 = 10_000
    /// Milliseconds for which a new leader waits for the first response of a fitter member.
    private static let responseLimit: Int64 = 1000
    /// Milliseconds after which a new leader serves, because the fitter member does not take over.
    private static let deferralLimit: Int64 = 5000

    init(_ fitness: CellFitness, clock: any ClockPort) { (self.fitness, self.clock) = (fitness, clock) }

    private var now: Int64 { clock.uptime.milliseconds }

    private var isCorrupt: Bool { fitness.penalty & UnfitCause.store.weight != 0 }

    /// The members that could take over: the fittest first, then the most up to date.
    var candidates: [CellMember] {
        (fitness.replica?.successors ?? []).filter(fitness.isPresent)
            .sorted { fitness.penalty(of: $0.id) < fitness.penalty(of: $1.id) }
    }

    /// The best candidate, if it is fitter than this member.
    var fitter: CellMember? { candidates.first(where: isFitter) }

    private func isFitter(_ member: CellMember) -> Bool {
        // Among corrupt members, one with a damaged store cannot serve at all, and would hand the leadership back.
        fitness.penalty(of: member.id) < min(fitness.penalty, UnfitCause.store.weight)
    }

    func elected() { electedAt = now }

    /// Whether a leader that does not serve yet leaves that to a fitter member.
    var defers: Bool {
        guard fitness.penalty > 0, isCorrupt || now - electedAt < Self.deferralLimit else { return false }
        guard now - electedAt < Self.responseLimit else { return fitter != nil }
        return fitness.others.contains { $0.votes && fitness.isPresent($0) && isFitter($0) }
    }

    /// Follows the penalties over time, in every role.
    func observe() {
        let now = now
        unfitSince = fitness.penalty == 0 ? nil : unfitSince ?? now
        if !recent.isEmpty { recent = recent.filter { $0.value.until > now } }
        for member in fitness.others {
            let penalty = fitness.penalty(of: member.id)
            if penalty >= recent[member.id]?.penalty ?? 1 { recent[member.id] = (penalty, now + Self.holdDown) }
        }
    }

    /// The member to which a serving leader hands over now.
    var due: CellMember? {
        guard let unfitSince, let replica = fitness.replica else { return nil }
        if isCorrupt { return fitter }
        let ready = candidates.filter { isFitter($0) && replica.isNearlyCurrent($0.id) }
        if fitness.penalty & UnfitCause.drained.weight != 0 { return ready.first }
        guard now - unfitSince >= Self.patience else { return nil }
        return ready.first { recent[$0.id]?.penalty ?? 0 < fitness.penalty }
    }
}
