import Queues
import SansIO
import StorePorts

/// Which groups of a FIFO pull queue must wait, because earlier messages of theirs are received or are rows.
///
/// Only the store knows the groups of the rows. Its answers are remembered until the rows change.
final class GroupLocks {
    enum Lock {
        case free
        case received
        case rows
        /// The store is about to be asked.
        case unknown
    }

    private static let mostRemembered: Int = 20_000
    private static let groupsPerQuestion: Int = 2_000

    private let queue: PullQueue
    /// The number of each group's messages that are received, or on their way into rows.
    private var held: [UInt64: Int] = [:]
    private var withRows: Set<UInt64> = []
    private var withoutRows: Set<UInt64> = []
    private var wanted: Set<UInt64> = []
    private var isAsking: Bool = false

    init(_ queue: PullQueue) { self.queue = queue }

    var hasQuestions: Bool { isAsking || !wanted.isEmpty }

    var hasNewQuestions: Bool { !isAsking && !wanted.isEmpty }

    func lock(of group: UInt64?) -> Lock {
        guard let group else { return .free }
        if held[group] != nil { return .received }
        if queue.hasNoRows || withoutRows.contains(group) { return .free }
        if withRows.contains(group) { return .rows }
        if wanted.count < Self.groupsPerQuestion { wanted.insert(group) }
        return .unknown
    }

    func hold(_ group: UInt64?) { if let group { held[group, default: 0] += 1 } }

    /// Ends one ``hold(_:)``.
    func release(_ group: UInt64?, mayHaveRows: Bool) {
        guard let group else { return }
        guard let count = held[group] else { preconditionFailure("a group is released as often as it is held") }
        held[group] = count > 1 ? count - 1 : nil
        if mayHaveRows { withoutRows.remove(group) }
    }

    func noteRemovedRows() { if !withRows.isEmpty { withRows = [] } }

    func noteAddedRows() { withoutRows = [] }

    /// Asks the store about the groups whose locks were unknown. Completes with whether it has answered, unless there is nothing to ask.
    func ask(completion: @escaping (Bool) -> Void) {
        guard !isAsking, !wanted.isEmpty else { return }
        let groups: [UInt64] = wanted.sorted()
        let additions: UInt64 = queue.additions
        let changes: UInt64 = queue.changes
        wanted = []
        isAsking = true
        queue.occupiedGroups(among: groups) { [self] result in
            isAsking = false
            guard case .success(let occupied) = result else { return completion(false) }
            if withoutRows.count > Self.mostRemembered { withoutRows = [] }
            if queue.additions == additions { withoutRows.formUnion(Set(groups).subtracting(occupied)) }
            if queue.changes == changes { withRows.formUnion(occupied) }
            completion(true)
        }
    }
}
