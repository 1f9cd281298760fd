import Foundation

enum ChildCommand {
    /// Runs a program from the search path with this terminal, and waits for it.
    static func succeeds(_ command: [String]) -> Bool {
        guard let process = try? Process.run(URL(fileURLWithPath: "/usr/bin/env"), arguments: command) else {
            return false
        }
        process.waitUntilExit()
        return process.terminationStatus == 0
    }
}
