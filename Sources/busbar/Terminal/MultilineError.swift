import NodeSettings

/// An error that a command shows in several lines. In any other error, line breaks are escaped.
///
/// An error that other messages quote has a description of one line, and ``lines`` of its own.
protocol MultilineError: Error {
    var lines: [String] { get }
}

extension MultilineError {
    var lines: [String] { TerminalText.lines("\(self)") }
}

extension TerminalText {
    /// The escaped text of an error, with only the program's own line breaks. `message` is that of an error without lines.
    static func shown(_ error: any Error, message: String) -> String {
        ((error as? any MultilineError)?.lines ?? [message]).map(escaped).joined(separator: "\n")
    }
}
