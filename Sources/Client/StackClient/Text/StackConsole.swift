/// The terminal of a stack command. It escapes the control characters in everything that it shows.
package protocol StackConsole {
    /// Whether there is a terminal at which to ask.
    var canAsk: Bool { get }
    /// Whether a signal has asked the command to end.
    var isInterrupted: Bool { get }

    /// Writes a line of the result.
    func show(_ line: String)

    /// Writes a line that is not part of the result.
    func say(_ line: String)

    /// Rows as lines with aligned columns.
    func table(_ rows: [[String]]) -> [String]

    /// Returns if the user agrees.
    func confirm(_ question: String) throws

    /// During `work`, a signal sets ``isInterrupted``, and ends the command only after some seconds.
    func delayingSignals(_ work: () throws -> Void) rethrows
}
