import ArgumentParser
import Glibc

/// Lets the operator agree to a loss or an outage.
enum Confirmation {
    struct Declined: Error, CustomStringConvertible {
        let description: String = "nothing was changed"
    }

    /// Prints the consequences, and throws unless `yes` is set or the operator agrees at a terminal.
    static func ask(consequences: [String], question: String, yes: Bool) throws {
        for line in consequences { StandardStreams.say(line) }
        guard !yes else { return }
        guard isatty(STDIN_FILENO) == 1 else { throw ValidationError("Nobody can be asked here: add --yes.") }
        StandardStreams.say("\(question) [y/N]")
        guard ["y", "yes"].contains(readLine()?.lowercased()) else { throw Declined() }
    }
}
