import Foundation
import Glibc
import NodeSettings
import Synchronization

/// Standard input, output and error. Whoever starts a command may have closed any of them, or stop reading at any time.
enum StandardStreams {
    private static let hadNoOutput: Atomic<Bool> = Atomic(false)

    /// Whether the command was started without standard output. What it prints is then discarded.
    static var isOutputClosed: Bool { hadNoOutput.load(ordering: .relaxed) }

    /// Lets a command do all of its work in these cases. Call it first.
    static func secure() {
        // A write without a reader then fails, and does not end the process.
        signal(SIGPIPE, SIG_IGN)
        hadNoOutput.store(fcntl(STDOUT_FILENO, F_GETFD) == -1, ordering: .relaxed)
        // A file that is opened later would otherwise take the place of a closed stream, and get what the command prints. The
        // lowest free number is always used.
        for descriptor in Int32(0)...2 where fcntl(descriptor, F_GETFD) == -1 { _ = open("/dev/null", O_RDWR) }
    }

    /// Writes a line that is not part of the result to standard error, if anybody reads it.
    static func say(_ line: String) { writeToErrors(TerminalText.escaped(line) + "\n") }

    /// Replaces the line of the cursor on standard error, which must be a terminal.
    static func replaceErrorLine(with text: String) { writeToErrors("\r\(TerminalText.escaped(text))\u{1B}[K") }

    private static func writeToErrors(_ text: String) {
        try? FileHandle.standardError.write(contentsOf: Data(text.utf8))
    }

    /// Prints a text of the program or the operator that has several lines.
    static func printLines(_ text: String) {
        for line in TerminalText.lines(text) { print(line) }
    }

    /// Prints a policy document as it is formatted. JSON has tabs only between tokens.
    static func printDocument(_ json: String) {
        for line in TerminalText.lines(json) { print(TerminalText.json(line.utf8)) }
    }

    /// Writes JSON Lines: escaped for a terminal, and otherwise byte for byte, so that each event keeps its size.
    static func export(_ lines: ArraySlice<UInt8>) throws {
        guard isatty(STDOUT_FILENO) == 1 else { return try FileHandle.standardOutput.write(contentsOf: Data(lines)) }
        for line in JSONLines.split(lines) { print(TerminalText.json(line)) }
    }

    /// Hands over what was printed; false when nobody reads it any more.
    static func flush() -> Bool { fflush(nil) == 0 }
}
