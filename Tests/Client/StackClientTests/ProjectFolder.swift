import Foundation
import TestSupport

/// A temporary folder with the files of a test.
struct ProjectFolder {
    let path: String

    init(_ files: [String: String] = [:]) throws {
        path = try TemporaryFolders.make("stack").path
        for (name, text) in files { try write(name, Array(text.utf8)) }
    }

    subscript(name: String) -> String { "\(path)/\(name)" }

    func write(_ name: String, _ bytes: [UInt8]) throws {
        let file = URL(fileURLWithPath: self[name])
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(bytes).write(to: file)
    }

    func link(_ name: String, to target: String) throws {
        try FileManager.default.createSymbolicLink(atPath: self[name], withDestinationPath: target)
    }
}

/// The words of the error that some work throws, or its result.
func outcome(of work: () throws -> Any) -> String {
    do { return "accepted: \(try work())" } catch { return "\(error)" }
}
