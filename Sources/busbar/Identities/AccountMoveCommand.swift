import ArgumentParser
import EventModel
import NodeRuntime
import NodeSettings

extension AccountCommand {
    struct Move: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "move",
            abstract: "Move an account and all its data to another cell.",
            discussion: CommandScope.cell.help(
                """
                Callers get retryable errors until the other cell hosts it. Repeat the command to resume an \
                interrupted move. The exit status is 0 when the other cell has everything.
                """
            )
        )

        @Argument(help: "The account ID.")
        var account: String
        @Option(help: "The cell, as `busbar cluster members` shows it.")
        var to: String?
        @Flag(help: "Keep the account here. This is possible until the other cell hosts it.")
        var undo = false
        @OptionGroup var node: AdminOptions

        func validate() throws {
            guard AccountID(account) != nil else { throw ValidationError("An account is twelve digits.") }
            guard (to == nil) == undo else { throw ValidationError("Name the cell with --to, or give --undo.") }
        }

        /// Begins a move, or undoes it if `to` is nil. Reports its progress, and returns its last status.
        static func follow(_ account: String, to: String?, at client: AdminClient, report: (String) -> Void)
            async throws -> MoveView
        {
            guard let id = AccountID(account) else { throw ValidationError("An account is twelve digits.") }
            var view = try client.call(\.move, .with { ($0.account, $0.to) = (account, to) })
            var told = ""
            while view.state == .moving {
                let line = Self.line(view)
                if line != told { report(line) }
                told = line
                try await Task.sleep(for: .milliseconds(500))
                view = try client.call(\.moveStatus, id)
            }
            report(Self.line(view))
            return view
        }

        func run() async throws {
            let view = try await Self.follow(account, to: to, at: node.client()) { print($0) }
            guard view.state == (undo ? .stayed : .moved) else { throw ExitCode(1) }
            guard let to else { return }
            print("Its clients must call cell \(to) from now on, with the same access keys, unless they use a gateway.")
            for line in view.advice ?? [] { print(line) }
        }

        private static let nouns = [
            "buses": ("bus", "buses"), "rules": ("rule", "rules"), "queues": ("queue", "queues"),
            "messages": ("message", "messages"), "waitingEvents": ("waiting event", "waiting events"),
            "schedules": ("schedule", "schedules"), "archives": ("archive", "archives"),
            "archivedEvents": ("archived event", "archived events"),
        ]

        /// What happens, and what was copied so far.
        static func line(_ view: MoveView) -> String {
            let text = view.text ?? "the node has forgotten the move"
            let parts = (view.counts?.object?.members ?? []).compactMap { member -> String? in
                guard let count = member.value.integer, count > 0 else { return nil }
                let (one, many) = nouns[member.key] ?? (member.key, member.key)
                return "\(count) \(count == 1 ? one : many)"
            }
            return parts.isEmpty ? text : "\(text) (\(parts.joined(separator: ", ")))"
        }
    }
}
