import Foundation
import TestSupport

/// The files that the fuzzer begins with: expressions, and zone files of the database 2025b.
enum ScheduleInputs {
    private static let folder = ProjectRoot.url.appendingPathComponent("Tests/Fuzz/Inputs/ScheduleFuzzer")

    static func all() throws -> [[UInt8]] {
        let files = try FileManager.default.contentsOfDirectory(at: folder, includingPropertiesForKeys: nil)
        return try files.sorted { $0.path < $1.path }.map { [UInt8](try Data(contentsOf: $0)) }
    }

    /// The file of a zone such as `Europe/Berlin`.
    static func zone(_ name: String) throws -> [UInt8] {
        let file = folder.appendingPathComponent(name.replacingOccurrences(of: "/", with: "-"))
        return [UInt8](try Data(contentsOf: file))
    }

    /// A number from the environment, for longer runs.
    static func number(_ name: String) -> Int? {
        ProcessInfo.processInfo.environment[name].flatMap { Int($0) }
    }
}
