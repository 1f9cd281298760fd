import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport

extension AccountCommand {
    struct Move: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "move",
            abstract: "Move an account and all its data to another cell.",
            discussion: scope.help(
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
        @Flag(help: "Only check whether the account can move, and whether the cell has the settings that it needs.")
        var dryRun: Bool = false
        @Flag(
            help: """
                Move although the cell lacks settings that the account needs, such as encryption. With --undo: end the move \
                without the other cell, which must never start again.
                """
        )
        var force: Bool = false
        @Flag(help: "Print the result as JSON, and the progress to standard error.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func validate() throws {
            try AccountID.argument(account)
            guard (to == nil) == undo else { throw ValidationError("Name the cell with --to, or give --undo.") }
            if undo, dryRun { throw ValidationError("--dry-run needs --to.") }
        }

        /// Begins a move, or undoes it if `to` is nil. Reports its progress, and returns its last status.
        static func follow(
            _ account: String,
            to: String?,
            force: Bool = false,
            at client: AdminClient,
            report: (String) -> Void
        )
            async throws -> MoveView
        {
            let id: AccountID = try .argument(account)
            var view = try client.call(
                \.move,
                .with { ($0.account, $0.to, $0.force) = (account, to, force ? true : nil) }
            )
            var told = ""
            var advised: Set<String> = []
            while view.state == .moving {
                let line = Self.line(view)
                if line != told { report(line) }
                told = line
                for text in view.advice ?? [] where advised.insert(text).inserted { report(text) }
                // A pipe or a log file must show what the command waits for, too.
                _ = StandardStreams.flush()
                try await Task.sleep(for: .milliseconds(500))
                view = try client.call(\.moveStatus, id)
            }
            if view.state == .moved { for text in view.warnings ?? [] { report("Warning: \(text).") } }
            report(Self.line(view))
            return view
        }

        private func tell(_ line: String) { if json { StandardStreams.say(line) } else { print(line) } }

        private func check() throws {
            let view = try node.client().call(\.checkMove, .with { ($0.account, $0.to) = (account, to) })
            let cell = to ?? ""
            if json { CommandOutput.show(view.json, as: [], isJSON: true) }
            for text in view.warnings { tell("Warning: \(text).") }
            for text in view.gaps { tell("Cell \(cell) lacks what the account needs: \(text).") }
            for text in view.obstacles { tell("Refused: \(text).") }
            let canMove = view.obstacles.isEmpty && (force || view.gaps.isEmpty)
            tell("Account \(account) \(canMove ? "can" : "cannot") move to cell \(cell). Nothing was changed.")
            guard canMove else { throw ExitCode(1) }
        }

        /// The cell that the account leaves, also if the command is repeated during or after the move.
        func cells(in group: LocalGroup) throws -> [GroupCell] {
            let id: AccountID = try IdentityFile.Subject(account).account
            let states: GroupAnswers<MoveView.State> = group.ask { try $0.client().call(\.moveStatus, id).state }
            if let source = states.found.first(where: { $0.value == .moving }) { return [source.cell] }
            let host: GroupCell? = try group.hostIfAny(of: account)
            if let host, host.name != to?.split(separator: "/").last.map(String.init) { return [host] }
            return [try states.found.first { $0.value == .moved }?.cell ?? group.host(of: account)]
        }

        func run() async throws {
            if dryRun { return try check() }
            let view = try await Self.follow(account, to: to, force: force, at: node.client()) { tell($0) }
            if json { CommandOutput.show(view.json, as: [], isJSON: true) }
            guard view.state == (undo ? .stayed : .moved) else { throw ExitCode(1) }
            guard let to else { return }
            tell("Its clients must call cell \(to) from now on, with the same access keys, unless they use a gateway.")
            for line in view.advice ?? [] { tell(line) }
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
