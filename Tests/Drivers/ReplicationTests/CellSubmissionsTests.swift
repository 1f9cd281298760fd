import MemoryPorts
import StorePorts
import Testing

@testable import Replication

/// How the changes of the store's two threads get into the log of a cell.
@Suite struct CellSubmissionsTests {
    /// A log that commits when the test says so.
    private final class Log {
        let clock = VirtualShard()
        /// The numbers of the submissions that came together.
        var groups: [[UInt64]] = []
        private(set) var lastIndex: UInt64 = 0

        func add(_ submissions: [CellSubmissions.Submission]) -> UInt64? {
            groups.append(submissions.map(\.number))
            lastIndex += submissions.reduce(0) { $0 + UInt64($1.changes.count) }
            return lastIndex
        }
    }

    private let log = Log()
    private let submissions: CellSubmissions

    init() {
        submissions = CellSubmissions(clock: log.clock) { [log] in log.add($0) }
    }

    private func addRows(_ number: UInt64) {
        submissions.add(
            CellSubmissions.Submission(changes: [[ChangeKind.version, ChangeKind.rows.rawValue]], number: number)
        )
    }

    private func addJournal(_ number: UInt64) {
        let change = [ChangeKind.version, ChangeKind.frames.rawValue]
        submissions.add(CellSubmissions.Submission(changes: [change, change], number: number))
    }

    @Test func rowsGoWithTheNextChangesOfTheJournal() {
        addJournal(1)
        addRows(2)
        log.clock.advance(by: .seconds(1))
        #expect(log.groups == [[1]], "the journal's changes are under way")
        submissions.committed(upTo: log.lastIndex)
        addJournal(3)
        #expect(log.groups == [[1], [3, 2]])
        addJournal(4)
        #expect(log.groups.last == [4], "the journal never waits")
    }

    @Test func rowsDoNotWaitForAJournalAtRest() {
        addRows(1)
        addJournal(2)
        submissions.committed(upTo: log.lastIndex)
        addRows(3)
        #expect(log.groups == [[1], [2], [3]])
        addJournal(4)
        addRows(5)
        submissions.committed(upTo: log.lastIndex)
        #expect(log.groups.last == [4])
        log.clock.advance(by: CellSubmissions.patience)
        #expect(log.groups.last == [5])
    }

    @Test func eachPauseOfTheJournalEndsTheWaitAnew() {
        addJournal(1)
        addRows(2)
        submissions.committed(upTo: log.lastIndex)
        addJournal(3)
        addRows(4)
        log.clock.advance(by: CellSubmissions.patience)
        #expect(log.groups == [[1], [3, 2]], "the first wait ends while changes of the journal are under way")
        submissions.committed(upTo: log.lastIndex)
        log.clock.advance(by: CellSubmissions.patience)
        #expect(log.groups.last == [4])
    }
}
