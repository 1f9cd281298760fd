import Consensus
import EmbeddedStore
import NIOCore
import Replication
import SansIO
import StorePorts
import TLS

/// Reads the committed entries of the cell's log for another thread, which waits.
struct CommittedLog: Sendable {
    let driver: NIOLoopBound<CellDriver>
    let setup: CellSetup

    /// The event loop of the cell also sends the heartbeats, so it reads little at a time.
    private static let pieceBytes: Int = 512 << 10

    /// See ``ChangeLog/committed(after:bytes:)``.
    func changes(after number: UInt64, bytes: Int) throws(StoreError) -> ChangeRun? {
        var run = ChangeRun(first: number + 1, changes: [], isComplete: false)
        // Without the lease, another leader may have acknowledged more.
        let isLeader = Uptime.system().milliseconds < setup.board.leaseEnd
        var (left, goal) = (bytes, UInt64.max)
        while run.last < goal {
            guard let piece = try read(after: run.last, bytes: min(left, Self.pieceBytes)) else {
                return run.changes.isEmpty ? nil : run
            }
            goal = min(goal, piece.commitIndex)
            for entry in piece.entries {
                let change = entry.kind == .change ? entry.data : ChangeRun.filler
                left -= change.count
                if left < 0, !run.changes.isEmpty { return run }
                run.changes.append(change)
            }
        }
        run.isComplete = isLeader
        return run
    }

    private func read(after index: UInt64, bytes: Int) throws(StoreError) -> CellDriver.Committed? {
        do {
            return try setup.cellLoop.submit { [driver] in try driver.value.committed(after: index, bytes: bytes) }
                .wait()
        } catch {
            throw StoreError(.failed, "the log of the cell cannot be read: \(error)")
        }
    }
}
