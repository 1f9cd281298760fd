import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import SansIO

struct RotateCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "rotate",
        abstract: "Replace an admin token, the root key or a CA on all members of a cell.",
        discussion: """
            The cell carries a rotation out by itself, also across restarts and failovers. The command shows the progress; run it \
            again, on any member, to follow or continue an unfinished one.
            """,
        subcommands: [
            AdminToken.self, RootKey.self, NodeCA.self, EdgeCA.self, RootCA.self, Status.self, Cancel.self, Show.self,
        ]
    )

    /// The options of all rotations.
    struct Options: ParsableArguments {
        @Flag(help: "Do not ask for confirmation.")
        var yes: Bool = false

        @Flag(help: "Return as soon as the rotation has begun.")
        var noWait: Bool = false

        @OptionGroup var node: AdminOptions
    }

    struct AdminToken: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "admin-token",
            abstract: "Replace all tokens of an admin user with a new one.",
            discussion: scope.help(
                "It prints the new token. Commands on the members find it by themselves. No token file changes."
            )
        )

        @Argument(help: "The name in admin.users.")
        var user: String = "admin"

        @Option(help: "Write the token to this new file instead of printing it. In a cell group, .CELL is appended.")
        var output: String?

        @Flag(help: "Stop when both tokens work, so that you can update clients. Run the command again without it.")
        var pause: Bool = false

        @OptionGroup var options: Options

        var node: AdminOptions {
            get { options.node }
            set { options.node = newValue }
        }

        func run(in group: LocalGroup) async throws {
            try await group.each { cell in
                var command: Self = on(cell)
                command.output = output.map { "\($0).\(cell.name)" }
                try await command.run()
            }
        }

        func run() async throws {
            var run: RotationRun = RotationRun(.adminToken, user: user, options: options)
            run.isHeld = pause
            let token: String = try SealingKey.generate()
            let end: RotationStatus.Entry? = try await run.perform { [output] _, id in
                if let output, RecoveryKit.exists(output) {
                    throw ValidationError("\(output) exists; name a new file.")
                }
                var input: RotationInput = RotationInput(id: id, subject: .adminToken)
                input.token = token
                return input
            } prepare: {
                // Before the start, because its response may be lost.
                guard let output else { return print(token) }
                try DurableFile.write(token + "\n", to: output)
                StandardStreams.say("Wrote the new token to \(output).")
            } resume: {
                guard let output, !RecoveryKit.exists(output) else { return }
                throw ValidationError("The rotation has begun: `busbar rotate show admin-token` prints its token.")
            }
            guard end?.isPaused == true else { return }
            StandardStreams.say(
                "Both tokens work now. Update the clients, and run `busbar rotate admin-token \(user)`."
            )
        }
    }

    struct RootKey: ScopedCommand {
        static let scope: CommandScope = .group
        static let needsAllCells: Bool = true
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "root-key",
            abstract: "Replace the root key, without rewriting payloads.",
            discussion: scope.help(
                """
                The cell generates a key in place of one in a file. For Vault or KMS, rotate the key there first; the command then \
                switches to its latest version.
                """
            )
        )

        @OptionGroup var options: Options

        var node: AdminOptions {
            get { options.node }
            set { options.node = newValue }
        }

        func run() async throws {
            let client: AdminClient = try options.node.client()
            guard try !client.call(\.rotations).isRootKeyExternal else { return try rewrap(client) }
            let end: RotationStatus.Entry? = try await RotationRun(.rootKey, options: options).perform { _, id in
                RotationInput(id: id, subject: .rootKey)
            }
            guard end == nil else { return }
            StandardStreams.say(
                "Keep a copy of the new key on another machine: `busbar rotate show root-key` prints it. Make a new backup."
            )
        }

        private func rewrap(_ client: AdminClient) throws {
            let former: String = try client.call(\.encryption).rootKey ?? ""
            let present: String = try client.call(\.rotate, .with { _ in }).rootKey ?? ""
            // The name of a key in Vault has its version. KMS does not tell which material it has used.
            guard present != former || present.hasPrefix("arn:") else {
                throw BackupCommand.Failure(
                    description: "\(present) is the latest version. Rotate the key in Vault, and run the command again."
                )
            }
            StandardStreams.say("The store key is wrapped with the present material of \(present). Make a new backup.")
        }
    }

    struct Status: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "status",
            abstract: "Show the unfinished and the latest rotations.",
            discussion: scope.help()
        )

        @Flag(help: "Print JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            let status: RotationStatus = try node.client().call(\.rotations)
            guard !json else { return print(String(decoding: status.jsonBytes, as: UTF8.self)) }
            if status.rotations.isEmpty { print("No rotation is unfinished.") }
            for entry in status.rotations { print(RotationRun.line(entry)) }
            for end in status.finished {
                let time: String = CivilTime(Timestamp(milliseconds: end.time)).iso8601
                print("\(time): \(end.isCancelled ? "kept" : "replaced") \(end.subject.title(user: end.user))")
            }
            for line in status.behind { print("Behind: \(line)") }
        }
    }

    struct Cancel: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "cancel",
            abstract: "Give up a rotation whose new secret is not in use yet.",
            discussion: scope.help()
        )

        @Argument(help: "What is being rotated.")
        var subject: Rotation.Subject

        @Argument(help: "The user of an admin token; by default admin.")
        var user: String?

        @OptionGroup var node: AdminOptions

        private var rotatedUser: String? { subject == .adminToken ? user ?? "admin" : nil }

        func validate() throws {
            if user != nil, subject != .adminToken { throw ValidationError("Only an admin token has a user.") }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            if subject.isAuthority { return [try group.first] }
            let answers: GroupAnswers<Bool> = group.ask { cell in
                try cell.client().call(\.rotations).rotations.contains {
                    $0.subject == subject && $0.user == rotatedUser
                }
            }
            let rotating: [GroupCell] = answers.found.filter(\.value).map(\.cell)
            return rotating.isEmpty || !answers.failed.isEmpty ? group.cells : rotating
        }

        func run() async throws {
            try await RotationRun(subject, user: rotatedUser, node: node).cancel()
        }
    }
}

extension Rotation.Subject: ExpressibleByArgument {}
