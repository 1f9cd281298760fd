import Backups
import Foundation
import NodeSettings
import SansIO

extension RecoveryObstacles: MultilineError {
    var lines: [String] { entries }
}

/// The standard streams and the clock of `busbar recover`.
final class RecoveryTerminal: RecoveryConsole {
    private let yes: Bool
    private let consent: GainConsent
    private let start: ContinuousClock.Instant = .now

    init(yes: Bool, consent: GainConsent) {
        self.yes = yes
        self.consent = consent
    }

    var now: Timestamp { .system }
    var uptime: Duration { .now - start }

    func nextRandom() -> UInt64 { .random(in: 1 ... .max) }

    func pause(for duration: Duration) { Thread.sleep(forTimeInterval: duration / .seconds(1)) }

    func say(_ line: String) {
        print(line)
        _ = StandardStreams.flush()
    }

    func note(_ line: String) { StandardStreams.say(line) }

    func report(_ error: any Error, of cell: String) {
        _ = StandardStreams.flush()
        let text: String = TerminalText.shown(error, message: "\(RecoverCommand.explained(error))")
        for line in TerminalText.lines("Error: cell \(cell): \(text)") { StandardStreams.say(line) }
    }

    func review(_ plan: ChangePlan, question: String) throws {
        try Confirmation.review(plan, question: question, yes: yes)
        consent.note(plan)
    }
}
