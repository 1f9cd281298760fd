import Consensus
import Dispatch
import Foundation
import Synchronization
import TestSupport
import Testing

@testable import CellMember

/// The log of a cell in a real directory.
@Suite("LogDirectoryTests")
struct LogDirectoryTests {
    @Test func keepsEntriesThatAreSynchronisedWhileOthersAreAppended() throws {
        let path = try TemporaryFolders.make("log").path + "/cell"
        var settings = CellLog.Settings()
        (settings.fileBytes, settings.cacheBytes, settings.aheadBytes) = (200_000, 10_000, 30_000)
        let log = try CellLog(files: LogDirectory(path: path), settings: settings)
        let loop = DispatchQueue(label: "loop")
        let completed = Mutex<[Int]>([])
        let synchroniser = LogSynchroniser(log) { loop.async(execute: $0) }
        try loop.sync {
            for group in 0..<100 {
                let entry = LogEntry(term: 1, kind: .change, data: [UInt8](repeating: UInt8(group), count: 1000))
                try log.append([entry, entry, entry], at: log.lastIndex + 1)
                synchroniser.synchronise { failure in
                    #expect(failure == nil)
                    completed.withLock { $0.append(group) }
                }
            }
        }
        synchroniser.finish()
        loop.sync { #expect(completed.withLock { $0 } == Array(0..<100)) }

        let again = try CellLog(files: LogDirectory(path: path), settings: settings)
        let entries = try again.entries(from: 1, bytes: .max)
        #expect(entries.map { $0.data.first } == (0..<300).map { UInt8($0 / 3) })
        #expect(try log.entries(from: 1, bytes: .max) == entries)
        try again.save(LogBase(index: 250, term: 1), keepingFrom: 251)
        #expect(again.firstIndex > 1 && again.firstIndex <= 251)
        #expect(try FileManager.default.contentsOfDirectory(atPath: path).filter { $0.hasPrefix("log-") }.count == 1)
    }

    @Test func saysWhichFileCannotBeRead() throws {
        let directory = try LogDirectory(path: TemporaryFolders.make("log").path)
        let error = #expect(throws: LogError.self) { try directory.read("log-0000000009", from: 0, count: 1) }
        #expect(error?.code == .failed && error?.message.contains("log-0000000009") == true)
    }
}
