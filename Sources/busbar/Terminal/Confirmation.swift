import ArgumentParser
import Glibc
import Trust

/// Lets the operator agree to a loss or an outage.
enum Confirmation {
    struct Declined: Error, CustomStringConvertible {
        let description: String = "nothing was changed"
    }

    /// Prints a plan. If it does harm, it throws unless `yes` is set or the operator agrees at a terminal.
    static func review(_ plan: ChangePlan, question: String, yes: Bool) throws {
        try ask(consequences: plan.lines, question: question, yes: yes || !plan.isHarmful)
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
