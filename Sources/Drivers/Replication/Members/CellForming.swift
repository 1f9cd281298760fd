import Consensus

/// How a member without a log begins.
package enum CellForming {
    package enum Decision: Equatable {
        /// It begins a log with these members. If it begins alone, it adds the invited ones later.
        case begin([CellMember], invited: [String])
        /// It takes everything from the others. They know it already, or it waits to be added.
        case join(isKnown: Bool)
        /// It asks again later. The text says what is missing.
        case wait(String)
    }

    /// Decides by the greetings of one round.
    ///
    /// - Parameters:
    ///   - own: this member's greeting.
    ///   - others: the greetings of the others that have answered.
    ///   - cell: the members in the configuration.
    /// - Returns: how this member begins.
    package static func decide(_ own: CellGreeting, _ others: [CellGreeting], in cell: CellSettings) -> Decision {
        if let decision = decideByLogs(own, others) { return decision }
        let names = Set(others.map(\.name))
        let missing = cell.members.map(\.name).filter { $0 != own.name && !names.contains($0) }
        guard missing.isEmpty else { return .wait("no response from \(missing.joined(separator: ", "))") }
        if let other = others.first(where: { $0.configured != own.configured }) {
            return .wait("the configuration of \(other.name) names other members or addresses")
        }
        let all = [own] + others
        let owners = all.filter(\.hasStore).map(\.name).sorted()
        switch owners {
        case []: return .begin(cell.members.compactMap { member in member.greeted(by: all) }, invited: [])
        case [own.name]:
            let alone = cell.members.filter { $0.name == own.name }.compactMap { $0.greeted(by: all) }
            return .begin(alone, invited: others.map(\.name).sorted())
        case let owners where owners.count == 1: return .wait("\(owners[0]) begins the cell with the data that it has")
        default:
            let list = owners.joined(separator: ", ")
            return .wait("several nodes have data of their own: \(list). Clear the data directories of all but one")
        }
    }

    /// Decides if another member has a log already; nil otherwise.
    private static func decideByLogs(_ own: CellGreeting, _ others: [CellGreeting]) -> Decision? {
        let logs = others.filter { !$0.members.isEmpty }
        guard !logs.isEmpty else { return nil }
        // A member that has a store had a log once, so it must not begin as if it were new.
        if !own.hasStore, let log = logs.first(where: { log in log.first.contains { $0.id == own.id } }) {
            return .begin(log.first.map(\.member), invited: [])
        }
        return .join(isKnown: logs.contains { $0.members.contains(own.id) })
    }
}

extension CellSettings.Member {
    /// The member with the id that it has told.
    fileprivate func greeted(by greetings: [CellGreeting]) -> CellMember? {
        greetings.first { $0.name == name }.map { CellMember(id: $0.id, name: name, endpoint: endpoint) }
    }
}
