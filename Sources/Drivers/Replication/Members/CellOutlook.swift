import Consensus
import StorePorts

/// What the state of the members means for the cell. Only the active member knows enough to tell.
extension CellStatus {
    /// After this time without a sign, a member counts as missing. The active member hears of the others ten times in a second.
    static let longestSilence: Duration = .seconds(1)
    /// A member that lacks more entries than these could not take over at once.
    private static let farBehind: UInt64 = 10_000

    package var isActive: Bool {
        if case .active = role { true } else { false }
    }

    /// The name of the active member; nil while none is known.
    package var active: String? {
        switch role {
        case .active: node
        case .standby(let active): active?.name
        }
    }

    /// The entries that are committed and that a member does not have, as far as this member knows.
    package func missingEntries(of member: MemberStatus) -> UInt64? {
        member.lastIndex.map { commitIndex > $0 ? commitIndex - $0 : 0 }
    }

    /// Why the cell cannot count on a member at the moment, in words that follow its name; nil if it can.
    package func trouble(of member: MemberStatus) -> String? {
        if member.isOutdated { return StoreMark.outdatedMember }
        let lack =
            member.isCorrupt ? "has a corrupt store" : member.isFull ? "has too little free space on its disk" : nil
        guard !member.isActive else { return lack }
        if let silence = member.silence, silence > Self.longestSilence {
            return "has not responded for \(silence.components.seconds) s"
        }
        guard let last = member.lastIndex, let missing = missingEntries(of: member) else {
            return "has not responded yet"
        }
        guard member.isPresent else { return "has stopped or is disconnected" }
        if let catchUp = member.catchUp, !member.isCorrupt || catchUp.hasDeletedStore { return catchUp.text }
        if last < commitIndex, last + 1 < firstIndex { return "needs a checkpoint" }
        return missing > Self.farBehind ? "is \(missing) entries behind" : lack
    }

    /// Why the asked member has not caught up; nil if it has, also while the cell has no leader.
    package var reasonBehind: String? {
        guard !isActive else { return nil }
        guard let own = members.first(where: { $0.member.name == node }) else {
            return members.isEmpty ? obstacle ?? "starting" : "this node was removed from the cell"
        }
        if let catchUp = own.catchUp { return "this node \(catchUp.text)" }
        return own.member.votes ? nil : "this node is joining, and does not vote yet"
    }

    /// On an elected member that does not serve yet: the voters whose catching up it waits for.
    package var awaitedMembers: [MemberStatus] {
        members.filter { awaitsQuorum && $0.member.votes && $0.member.name != node && $0.catchUp != nil }
    }

    /// Why the leadership cannot be handed to a member, in words that follow its name; nil if it can.
    package func objection(to member: MemberStatus) -> String? {
        trouble(of: member) ?? member.problems?.first.map { "is unfit to lead: \($0.text)" }
    }

    /// The end of the summary if members are unfit.
    private var reservation: String {
        let names = members.filter { $0.problems?.isEmpty == false }.map(\.member.name)
        guard !names.isEmpty else { return "" }
        return ", but \(names.joined(separator: ", ")) \(names.count == 1 ? "is" : "are") unfit to lead"
    }

    /// How many of the members that vote may fail now without stopping the cell; nil if this member cannot tell. Negative if too many
    /// are missing already.
    package var spareMembers: Int? { isActive ? spare(among: members) : nil }

    private func spare(among members: [MemberStatus]) -> Int {
        let voters = members.filter(\.member.votes)
        return voters.count { trouble(of: $0) == nil } - (voters.count / 2 + 1)
    }

    /// Why a member must stay, because too few of the others could go on without it; nil if it can be removed.
    package func needFor(_ name: String) -> String? {
        var others = members.filter { $0.member.name != name }
        // They still store what makes room. And a quorum needs only their logs, whatever their stores lack.
        for place in others.indices {
            others[place].isFull = false
            others[place].catchUp = nil
        }
        // A member with a corrupt store still votes, but the last intact store must stay.
        if others.contains(where: { $0.member.votes && !$0.isCorrupt }) || members.allSatisfy(\.isCorrupt) {
            for place in others.indices { others[place].isCorrupt = false }
        }
        guard spare(among: others) < 0 else { return nil }
        return "without \(name), the cell would stop: \(troubles(of: others).joined(separator: ", and "))"
    }

    private func troubles(of members: [MemberStatus]) -> [String] {
        members.filter(\.member.votes).compactMap { member in trouble(of: member).map { "\(member.member.name) \($0)" }
        }
    }

    /// Which members have an earlier version of the program that does not read all changes of the others, in a sentence; nil if none
    /// has.
    package var upgrade: String? {
        guard isActive, let newest = members.compactMap(\.format).max() else { return nil }
        let earlier = members.filter { $0.format ?? newest < newest }.map(\.member.name)
        guard !earlier.isEmpty else { return nil }
        let verb = earlier.count == 1 ? "has" : "have"
        return
            "An upgrade is in progress: \(earlier.joined(separator: ", ")) \(verb) an earlier version than the others."
    }

    /// Whether the cell stands the loss of a node now, in a sentence.
    package var summary: String {
        if let obstacle {
            return "This node \(members.isEmpty ? "takes no part in the cell" : "cannot lead") yet: \(obstacle)."
        }
        if !awaitedMembers.isEmpty {
            let texts: [String] = awaitedMembers.map { "\($0.member.name) \($0.catchUp?.text ?? "")" }
            return "\(node) is elected, and serves when a quorum has caught up: \(texts.joined(separator: ", and "))."
        }
        guard let active else {
            if let refused = members.first(where: \.isOutdated) {
                return "This node follows no leader, because \(refused.member.name) \(StoreMark.outdatedMember)."
            }
            return "There is no leader at the moment: a quorum of the members must run and reach each other."
        }
        guard let spareMembers else { return "\(active) is the leader, and knows how the others are." }
        let troubles = troubles(of: members).joined(separator: ", and ")
        switch spareMembers {
        case 1: return "The cell goes on when any one node fails\(reservation)."
        case 2...: return "The cell goes on when any \(spareMembers) nodes fail\(reservation)."
        case 0 where troubles.isEmpty:
            let count = members.count { $0.member.votes }
            return "The cell stops when a node fails: it has \(count), and needs three to lose one."
        case 0: return "The cell stops when one more node fails: \(troubles)."
        default: return "The cell cannot take anything new: \(troubles)."
        }
    }
}
