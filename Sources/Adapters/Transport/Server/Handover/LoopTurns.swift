import NIOCore
import SansIO

/// Accounts take turns with the preparing and rendering on an I/O loop, by bytes. The loop does a limited amount in each round, so a
/// flood delays other accounts on the same loop only briefly.
final class LoopTurns {
    private final class Line: TurnTaker {
        let account: UInt64?
        var credit: Int = 0
        var jobs: CircularBuffer<(id: Int, bytes: Int)> = []

        init(_ account: UInt64?) { self.account = account }
    }

    private static let roundBytes: Int = 128 << 10
    /// What a job counts for besides its bytes.
    private static let jobBytes: Int = 2 << 10

    private var lines: [UInt64?: Line] = [:]
    private var ring: TurnRing<Line> = TurnRing(turnBytes: 16 << 10)
    private var usedBytes: Int = 0

    var hasWaiting: Bool { ring.count > 0 }

    /// Returns true if the job may run now. Otherwise ``next(where:)`` returns it later.
    func admit(_ id: Int, bytes: Int, account: UInt64?) -> Bool {
        let bytes = bytes + Self.jobBytes
        if !hasWaiting, usedBytes + bytes <= Self.roundBytes {
            usedBytes += bytes
            return true
        }
        let line = lines[account] ?? Line(account)
        if line.jobs.isEmpty {
            lines[account] = line
            ring.enter(line)
        }
        line.jobs.append((id, bytes))
        return false
    }

    /// The next waiting job of this round. Jobs that are no longer needed are dropped, and cost no turn.
    func next(where isNeeded: (Int) -> Bool) -> Int? {
        while usedBytes < Self.roundBytes, let line = ring.next(), let job = line.jobs.popFirst() {
            if line.jobs.isEmpty {
                ring.leave()
                lines[line.account] = nil
            }
            guard isNeeded(job.id) else { continue }
            line.credit -= job.bytes
            usedBytes += job.bytes
            return job.id
        }
        return nil
    }

    func endRound() { usedBytes = 0 }
}
