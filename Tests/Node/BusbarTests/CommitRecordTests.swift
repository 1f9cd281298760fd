import Consensus
import Foundation
import Testing

@testable import CellMember
@testable import Replication

/// How far a member repeats its log without the others.
@Suite struct CommitRecordTests {
    private let bench: HistoryBench
    private let log: CellLog
    private var path: String { bench.member + "/cell/committed" }

    init() throws {
        bench = try HistoryBench()
        log = try CellLog(files: LogDirectory(path: bench.member + "/cell/log"))
    }

    private func open(boot: UInt64 = 1) -> CommitRecord {
        CommitRecord(file: CommitRecordFile(path: path), log: log, boot: boot)
    }

    @Test func theNextProcessKnowsWhatIsCommitted() {
        #expect(open().index == 0)
        open().note(7)
        #expect(open().index == 7)
        // A new process hears of earlier entries first.
        open().note(3)
        #expect(open().index == 7)
    }

    @Test func theRecordEndsWithTheMachine() {
        open().note(7)
        #expect(open(boot: 2).index == 0)
        open(boot: 2).note(3)
        #expect(open(boot: 2).index == 3)
    }

    @Test func theRecordCountsOnlyForItsOwnEntry() throws {
        open().note(7)
        try log.append([], at: 7)
        #expect(open().index == 0)
        try log.append([LogEntry(term: 2, kind: .barrier, data: [])], at: 7)
        #expect(open().index == 0)
    }

    @Test func anIncompleteRecordCountsForNothing() throws {
        open().note(7)
        let file = URL(fileURLWithPath: path)
        try Data(contentsOf: file).dropLast().write(to: file)
        #expect(open().index == 0)
    }

    /// An old record would have old rows written over new ones.
    @Test func aRecordThatFallsBehindIsRemoved() {
        let record = open()
        record.note(5)
        record.note(log.lastIndex + 1)
        record.note(7)
        #expect(open().index == 0)
    }
}
