import ArgumentParser
import Backups
import Foundation
import Glibc
import NodeSettings

extension ConfigurationFile.Invalid: MultilineError {}
extension IdentityFile.Failure: MultilineError {}
extension PromotionFailure: MultilineError {}

extension BusbarCommand {
    /// Runs the command as ArgumentParser does, but escapes error messages, which may quote a tenant.
    static func runEscapingErrors() async {
        var isParsed = false
        let line = TokenArguments(Array(CommandLine.arguments.dropFirst()))
        NextCommands.update {
            ($0.root, $0.running, $0.environment) = (Self.self, line.arguments, ProcessInfo.processInfo.environment)
        }
        do {
            var command = try await asyncParseAsRoot(line.arguments)
            isParsed = true
            if var command = command as? any ScopedCommand {
                try await command.runInScope()
            } else if var command = command as? any AsyncParsableCommand {
                try await command.run()
            } else {
                try command.run()
            }
        } catch {
            let status = exitCode(for: error)
            if !isParsed || status.isSuccess,
                let mistake = CommandLineMistake(line.arguments, isParsed: status.isSuccess)
            {
                StandardStreams.say(line.hiding("Error: \(mistake)"))
                end(ExitCode.validationFailure.rawValue)
            }
            if status.isSuccess { exit(withError: error) }
            var text = fullMessage(for: error)
            if isParsed, !text.isEmpty {
                let message = message(for: error)
                let shown: String = TerminalText.shown(error, message: message)
                let bytes = Array(text.utf8).replacing(Array(message.utf8), with: shown.utf8)
                text = String(decoding: bytes, as: UTF8.self)
            }
            for shown in TerminalText.lines(line.hiding(text)) { CommandOutput.note(shown) }
            end(status.rawValue)
        }
        end(0)
    }

    /// Ends the process without exit handlers. Those of OpenSSL and RocksDB free what other threads may still use.
    private static func end(_ status: Int32) -> Never {
        fflush(nil)
        _exit(status)
    }
}
