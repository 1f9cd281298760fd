import Consensus
import MemoryPorts
import Testing

@testable import Replication

@Suite struct LogSheddingTests {
    private let member: LoneMember

    init() throws { member = try LoneMember() }

    private func write(megabytes: Int) throws {
        for _ in 0..<megabytes {
            _ = try member.replica.submit([[UInt8](repeating: 1, count: 1 << 20)])
            member.shard.advance(by: .milliseconds(10))
        }
    }

    /// Does what the driver does each second, and returns the megabytes that the log has then.
    private func maintain(_ shedding: inout LogShedding) throws -> Int {
        for _ in 1...2 {
            if shedding.advance(member.replica, member.log) {
                member.replica.persisted(upTo: member.replica.commitIndex)
            }
            member.replica.truncateLog()
            _ = try member.replica.submit([[1]])
            member.shard.advance(by: .seconds(1))
        }
        return member.log.byteCount(after: 0) >> 20
    }

    @Test func eachFullDiskDropsTheLog() throws {
        var shedding = LogShedding()
        for _ in 1...2 {
            member.replica.isFull = false
            try write(megabytes: 10)
            #expect(try maintain(&shedding) == 10)
            member.replica.isFull = true
            #expect(try maintain(&shedding) == 0)
        }
    }

    @Test func aWaitingMemberKeepsOnlyWhatItsStoreLacks() throws {
        member.replica.firstRetained = member.log.lastIndex
        try write(megabytes: 10)
        _ = member.log.closeFile()
        try write(megabytes: 1)
        member.replica.persisted(upTo: member.replica.commitIndex)
        try write(megabytes: 2)
        member.replica.stop()
        let (base, last) = (member.log.base.index, member.log.lastIndex)
        #expect(member.log.byteCount(after: 0) >> 20 == 13)
        try LogShedding.dropPersistedFiles(of: CellLog(files: member.files))
        let log = try CellLog(files: member.files)
        #expect(log.byteCount(after: 0) >> 20 == 3)
        #expect(log.base.index == base && log.lastIndex == last)
        #expect(try log.entries(from: base + 1, bytes: .max).count == 2)
    }

    @Test func whatAnotherMemberLacksStays() throws {
        var shedding = LogShedding()
        member.replica.firstRetained = member.log.lastIndex
        try write(megabytes: 10)
        member.replica.isFull = true
        #expect(try maintain(&shedding) == 10)
        member.replica.firstRetained = .max
        #expect(try maintain(&shedding) == 0)
    }
}
