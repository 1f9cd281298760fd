import SansIO
import Testing

@testable import EmbeddedStore

/// Each file that RocksDB writes takes several synchronisations of the disk, and calls wait behind them.
@Suite struct RocksTuningTests {
    @Test func aFullTableIsWrittenWithoutTheSmallOnes() throws {
        let directory = TestDirectory()
        defer { withExtendedLifetime(directory) {} }
        let database = try RocksDatabase.open(
            path: directory.path + "/rocksdb",
            memtableBytes: 16 << 20,
            cacheBytes: 1 << 20,
            mayCreate: true
        )
        var generator = SeededGenerator(seed: 1)
        // Values that cannot be compressed take long to write, so the next table is full before the former one is written.
        let noise = (0..<1 << 18).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
        let batch = database.makeBatch()
        // The log stays below its own limit, at which small tables are written in any case.
        for number: UInt64 in 0..<280 {
            for row: UInt64 in 0..<100 {
                let start = Int((number * 100 + row) * 7 % 260_000)
                batch.put(.line, RowKey(1, number, row), Array(noise[start..<start + 1_000]))
            }
            batch.put(.count, RowKey(1), [UInt8(truncatingIfNeeded: number)])
            try database.write(batch)
            batch.clear()
        }
        #expect(!database.space.files().contains { $0.family == .count })
    }
}
