import Consensus
import SansIO
import Synchronization

/// What the event loop of the cell lets the other threads of a member know.
package final class CellBoard: Sendable {
    private let lease = Atomic<Int64>(.min)
    private let state: Mutex<CellStatus>

    init(_ status: CellStatus) { state = Mutex(status) }

    /// Until when this member may answer as the active one, in milliseconds since the start of the machine.
    package var leaseEnd: Int64 {
        get { lease.load(ordering: .acquiring) }
        set { lease.store(newValue, ordering: .releasing) }
    }

    package var status: CellStatus { state.withLock { $0 } }

    package func hasMember(_ name: String) -> Bool { state.withLock { $0.members.contains { $0.member.name == name } } }

    func update(_ change: (inout CellStatus) -> Void) { state.withLock { change(&$0) } }

    /// Notes the state of a member's part in the log.
    func update(
        _ replica: Replica,
        own: UInt64,
        firstIndex: UInt64,
        lastIndex: UInt64,
        appliedIndex: UInt64,
        logSince: Timestamp?,
        obstacle: String?
    ) {
        let role = replica.role
        let members = replica.members.map { member in
            let isActive =
                switch role {
                case .active: member.id == own
                case .standby(let active): member.id == active?.id
                }
            let silence = replica.silence(of: member.id)
            // A new active member knows nothing of those that have not answered yet.
            let known = silence == nil ? nil : replica.lastIndex(of: member.id)
            return CellStatus.MemberStatus(
                member: member,
                isActive: isActive,
                lastIndex: member.id == own ? lastIndex : known,
                silence: silence,
                format: replica.format(of: member.id),
                isFull: replica.isFull(member.id),
                isCorrupt: replica.isCorrupt(member.id)
            )
        }
        update { status in
            status.role = role
            status.members = members
            status.commitIndex = replica.commitIndex
            status.appliedIndex = appliedIndex
            status.firstIndex = firstIndex
            status.logSince = logSince
            // A member without a log knows no members, and its obstacle tells why.
            if !members.isEmpty { status.obstacle = obstacle }
        }
    }
}
