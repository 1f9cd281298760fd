import Consensus

/// Requests of operators and of other members.
extension CellDriver {
    /// Adds a node that waits to be added. Completes with nil, or with why it failed.
    package func add(_ member: CellSettings.Member, completion: @escaping (String?) -> Void) {
        guard let replica else { return completion("this member does not take part in the cell yet") }
        invitations.add(member, to: replica, completion: completion)
    }

    /// Removes a member. Completes with nil, or with why it failed.
    package func remove(_ name: String, completion: @escaping (String?) -> Void) {
        guard let replica, let member = replica.members.first(where: { $0.name == name }) else {
            return completion("the cell has no member \(name)")
        }
        replica.remove(member.id) { [board = setup.board] text in
            // The next request may add a new member of this name at once.
            if text == nil { board.update { $0.members.removeAll { $0.member.id == member.id } } }
            completion(text)
        }
    }

    /// The response to a request for ``CellCheckpointEnd/path``; nil if the log does not have the entry.
    package func checkpointEnd(for body: [UInt8]) -> [UInt8]? {
        let index = UInt64(String(decoding: body, as: UTF8.self)) ?? 0
        return replica?.base(at: index).map { CellCheckpointEnd($0).encoded }
    }
}
