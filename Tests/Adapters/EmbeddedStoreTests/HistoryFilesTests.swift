import Foundation
import SansIO
import StorePorts
import Testing

@testable import EmbeddedStore

/// The history is found again after everything that can happen to its files, and never fails.
@Suite struct HistoryFilesTests {
    private let directory = FileManager.default.temporaryDirectory.appendingPathComponent(
        "history-\(UUID().uuidString)"
    ).path

    private func files(
        maximumBytes: Int = 1 << 30,
        checkInterval: Duration = .seconds(60),
        troubleTime: Duration? = nil,
        _ disk: FileOperations = .system
    ) throws -> HistoryFiles {
        var settings = HistoryFiles.Settings(
            directory: directory,
            maximumBytes: maximumBytes,
            minimumFreeBytes: 1 << 20
        )
        settings.checkInterval = checkInterval
        // Other tests keep the processors busy, and the thread that writes lets them go first.
        settings.longestWait = .seconds(60)
        if let troubleTime { settings.troubleTime = troubleTime }
        // The first thousand words of a block are keys. Without optimization, `while` is much faster than `for`.
        return try HistoryFiles(settings, files: disk) { block, visit in
            var offset = min(block.count / 4, 1_000) * 4
            while offset > 0 {
                offset -= 4
                visit(block.loadUnaligned(fromByteOffset: offset, as: UInt32.self))
            }
        }
    }

    /// A block with a thousand keys that no other block has.
    private func block(_ number: Int) -> [UInt8] {
        var keys = [UInt32](repeating: 0, count: 1_000)
        var index = 0
        while index < 1_000 {
            keys[index] = key(number, index)
            index += 1
        }
        return keys.withUnsafeBytes { Array($0) }
    }

    private func key(_ number: Int, _ index: Int) -> UInt32 { UInt32(number * 1_000 + index) &* 2_654_435_761 }

    private func add(_ numbers: Range<Int>, to files: HistoryFiles, in part: HistoryPart = .events) {
        for number in numbers {
            files.add(block(number), to: part)
            // A search waits until everything is written. More than some megabytes may not wait.
            if number % 500 == 0 { _ = files.find([], in: part) }
        }
    }

    private func finds(_ number: Int, in files: HistoryFiles, _ part: HistoryPart = .events) -> Bool {
        files.find([key(number, 500)], in: part).blocks.contains(block(number))
    }

    @Test func aSearchEndsAtItsBytesWithTheNewestBlocks() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let files = try files()
        defer { files.close() }
        add(0..<5, to: files)
        let findings = files.find(Set((0..<5).map { key($0, 500) }), in: .events, bytes: 2 * block(0).count)
        #expect(findings.blocks == [block(3), block(4)] && findings.isCut)
    }

    @Test func everyBlockIsFoundInGrowingAndCompleteFilesAndAfterARestart() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        // More blocks than a file can have.
        var files = try files()
        add(0..<4_200, to: files)
        for number in [0, 4_094, 4_095, 4_199] { #expect(finds(number, in: files), "\(number)") }
        #expect(files.find([1], in: .events).blocks.isEmpty)
        #expect(files.find([key(7, 500)], in: .troubles).blocks.isEmpty)
        files.close()
        files = try self.files()
        files.add(block(5_000), to: .events)
        for number in [0, 4_199, 5_000] { #expect(finds(number, in: files), "\(number)") }
        files.close()
        #expect(try FileManager.default.contentsOfDirectory(atPath: directory).sorted() == ["events-1", "events-2"])
    }

    @Test func aScanReadsBackwardsThroughAllFilesAndGoesOnAfterARestart() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var files = try files()
        add(0..<4_097, to: files)
        var scan = HistoryScan(.events, bytes: 3 * block(0).count)
        var page = files.read(scan, as: 7)
        #expect(page.blocks.map(\.bytes) == [4_096, 4_095, 4_094].map(block) && page.hasMore)
        files.close()
        files = try self.files()
        defer { files.close() }
        files.add(block(5_000), to: .events)
        scan.ends = page.ends
        #expect(files.read(scan, as: 7).blocks == page.blocks)
        scan.ends[7] = page.blocks.last?.place
        #expect(files.read(scan, as: 7).blocks.first?.bytes == block(4_093))
        scan.keys = [key(2, 500), key(4_096, 500)]
        page = files.read(scan, as: 7)
        #expect(page.blocks.map(\.bytes) == [block(2)] && !page.hasMore)
        scan.keys = nil
        scan.period = 0...(try #require(page.reach.since) - 1)
        #expect(files.read(scan, as: 7).blocks.isEmpty)
    }

    @Test func aScanHasCorruptBlocksAsEmptyOnes() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let files = try files()
        defer { files.close() }
        add(0..<2, to: files)
        #expect(finds(1, in: files))
        let file = try FileHandle(forWritingTo: URL(fileURLWithPath: directory + "/events-1"))
        try file.write(contentsOf: Data([0, 0, 0, 0]))
        try file.close()
        #expect(files.read(HistoryScan(.events, bytes: 1 << 20), as: 0).blocks.map(\.bytes) == [block(1), []])
    }

    @Test func damageCostsOnlyTheBlocksThatItHits() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var files = try files()
        add(0..<4_096, to: files)
        #expect(finds(4_095, in: files))
        files.close()
        // Half of a last block, a changed byte in a complete file, and files that are none.
        let complete = directory + "/events-1"
        var bytes = try Data(contentsOf: URL(fileURLWithPath: complete))
        bytes[100] ^= 1
        try bytes.write(to: URL(fileURLWithPath: complete))
        let growing = directory + "/events-2"
        try (Data(contentsOf: URL(fileURLWithPath: growing)) + bytes.prefix(80)).write(
            to: URL(fileURLWithPath: growing)
        )
        try Data("no history".utf8).write(to: URL(fileURLWithPath: directory + "/events-3"))
        try Data().write(to: URL(fileURLWithPath: directory + "/events-x"))
        files = try self.files()
        files.add(block(5_000), to: .events)
        let damaged = files.find([key(0, 500)], in: .events)
        #expect(damaged.blocks.isEmpty && damaged.damaged == 1)
        for number in [1, 4_094, 4_095, 5_000] { #expect(finds(number, in: files), "\(number)") }
        files.close()
    }

    /// As on a standby, which writes no events.
    @Test func aFullDiskGetsItsRoomBackWithoutAWrite() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let disk = FaultInjector()
        let files = try files(checkInterval: .milliseconds(1), disk.files)
        add(0..<4_096, to: files)
        #expect(finds(0, in: files))
        disk.set { $0.freeBytes = 0 }
        let end = hangDeadline()
        while finds(0, in: files), monotonicNanoseconds() < end {}
        #expect(!finds(0, in: files))
        #expect(files.find([1], in: .events).isTrimmed)
        files.close()
    }

    @Test func eventsWithoutRoomLeaveOlderTroubles() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        // A complete file of events exceeds three quarters of this.
        let files = try files(maximumBytes: 16 << 20)
        files.add(block(5_000), to: .troubles)
        add(0..<4_097, to: files)
        #expect(!finds(0, in: files))
        #expect(finds(4_096, in: files))
        #expect(finds(5_000, in: files, .troubles))
        files.close()
    }

    @Test func aCompleteFileOfTroublesGoesAfterItsTime() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let settings = HistoryFiles.Settings(directory: directory, maximumBytes: 0, minimumFreeBytes: 0)
        #expect(settings.troubleTime == .seconds(14 * 86_400))
        var files = try files()
        add(0..<4_096, to: files, in: .troubles)
        #expect(finds(0, in: files, .troubles))
        files.close()
        files = try self.files(checkInterval: .milliseconds(1), troubleTime: .milliseconds(1))
        let end = hangDeadline()
        while finds(0, in: files, .troubles), monotonicNanoseconds() < end {}
        #expect(!finds(0, in: files, .troubles))
        #expect(finds(4_095, in: files, .troubles), "the newest file stays")
        files.close()
    }

    @Test func theOldestFilesGoWhenThereIsNoRoom() throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let disk = FaultInjector()
        // Random bytes, which no compression makes smaller, fill three files of 16 MB.
        let files = try files(maximumBytes: 44 << 20, disk.files)
        var generator = SeededGenerator(seed: 1)
        let noise = (0..<(1 << 17)).flatMap { _ in withUnsafeBytes(of: generator.next()) { Array($0) } }
        files.add(block(1), to: .events)
        #expect(finds(1, in: files))
        for _ in 0..<50 {
            files.add(noise, to: .events)
            _ = files.find([], in: .events)
        }
        #expect(!finds(1, in: files))
        files.add(block(2), to: .events)
        #expect(finds(2, in: files))
        // A disk that others fill stops the history, and nothing else.
        disk.set { $0.freeBytes = 0 }
        files.add(block(3), to: .events)
        #expect(!finds(3, in: files))
        disk.set { $0.freeBytes = 1 << 40 }
        files.add(block(4), to: .events)
        #expect(finds(4, in: files))
        files.close()
    }
}
