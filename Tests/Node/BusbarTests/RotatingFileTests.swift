import Foundation
import Testing

@testable import NodeSupport

@Suite struct RotatingFileTests {
    private let folder = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-\(UUID().uuidString)")
    private var path: String { folder.appendingPathComponent("audit/log").path }

    private init() throws { try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true) }

    private func text(_ name: String) -> String? { try? String(contentsOfFile: name, encoding: .utf8) }

    @Test func onlyTheNewestFilesStay() throws {
        defer { try? FileManager.default.removeItem(at: folder) }
        let file = RotatingFile(path, maximumBytes: 10, count: 3)
        for number in 1...9 { try file.append([Array("line \(number)\n".utf8)]) }
        #expect(text(path) == "line 9\n")
        #expect(text(path + ".1") == "line 8\n")
        #expect(text(path + ".2") == "line 7\n")
        #expect(text(path + ".3") == nil)
    }

    @Test func aFileThatSomebodyMovedAwayIsMadeAnew() throws {
        defer { try? FileManager.default.removeItem(at: folder) }
        let file = RotatingFile(path, maximumBytes: 1_000, count: 3)
        try file.append([Array("one\n".utf8)])
        try FileManager.default.moveItem(atPath: path, toPath: path + ".moved")
        try file.append([Array("two\n".utf8)])
        #expect(text(path) == "two\n")
    }

    @Test func aPartOfALineIsEnded() throws {
        defer { try? FileManager.default.removeItem(at: folder) }
        try FileManager.default.createDirectory(atPath: folder.path + "/audit", withIntermediateDirectories: true)
        try "half a li".write(toFile: path, atomically: false, encoding: .utf8)
        try RotatingFile(path, maximumBytes: 1_000, count: 3).append([Array("whole\n".utf8)])
        #expect(text(path) == "half a li\nwhole\n")
    }
}
