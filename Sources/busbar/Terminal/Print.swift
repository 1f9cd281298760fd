import NodeSettings
import Synchronization

/// Prints one escaped line. It shadows the standard library's function in this module, so no command can forget to escape.
func print(_ items: Any..., separator: String = " ", terminator: String = "\n") {
    let text: String = TerminalText.escaped(items.map { "\($0)" }.joined(separator: separator))
    guard let kept = PrintedText.current else { return Swift.print(text, terminator: terminator) }
    kept.append(text + terminator)
}

/// Receives what a part of a command prints, in place of standard output.
final class PrintedText: Sendable {
    @TaskLocal static var current: PrintedText?

    private let printed: Mutex<String> = Mutex("")

    var text: String { printed.withLock { $0 } }

    fileprivate func append(_ more: String) { printed.withLock { $0 += more } }
}
