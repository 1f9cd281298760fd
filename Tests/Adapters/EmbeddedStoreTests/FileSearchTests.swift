import Dispatch
import Foundation
import Testing

@testable import EmbeddedStore

/// RocksDB 9.10 can leave a checkpoint waiting for ever if it overlaps a call that looks for obsolete files. That race cannot be forced
/// from outside, so this checks that each of these calls waits while another one is in progress.
@Suite struct FileSearchTests {
    enum Call: CaseIterable { case checkpoint, deleteFiles, mergeTables }

    @Test(arguments: Call.allCases) func aCallWaitsForTheOthers(call: Call) throws {
        let directory = TestDirectory()
        defer { withExtendedLifetime(directory) {} }
        let path = directory.path
        nonisolated(unsafe) let database = try RocksDatabase.open(
            path: path + "/rocksdb",
            memtableBytes: 16 << 20,
            cacheBytes: 1 << 20,
            mayCreate: true
        )
        try database.space.suspendCompaction(of: .line)
        for number: UInt64 in 0..<8 {
            let batch = database.makeBatch()
            batch.put(.line, RowKey(number), [1])
            try database.write(batch)
            try database.space.flush(isUrgent: true)
        }
        let (ended, result) = (DispatchSemaphore(value: 0), Monitor<Result<Void, any Error>?>(nil))
        database.space.fileSearch.lock()
        Thread.detachNewThread {
            let outcome = Result {
                switch call {
                case .checkpoint: try database.checkpoint(to: path + "/copy")
                case .deleteFiles: try database.space.deleteFiles(.line, from: RowKey(0), to: RowKey(9))
                case .mergeTables: try database.space.mergeNewTables(of: .line, avoiding: [])
                }
            }
            result.withLock { $0 = outcome }
            ended.signal()
        }
        let hasWaited = ended.wait(timeout: .now() + .milliseconds(300)) == .timedOut
        database.space.fileSearch.unlock()
        try #require(hasWaited)
        try #require(ended.wait(timeout: .now() + .seconds(300)) == .success)
        try #require(result.withLock { $0 }).get()
    }
}
