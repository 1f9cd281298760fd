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

    struct AdminToken: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "admin-token",
            abstract: "Replace all tokens of an admin user with a new one.",
            discussion: CommandScope.cell.help(
                "It prints the new token. Commands on the members find it by themselves. No token file changes."
            )
        )

        @Argument(help: "The name in admin.users.")
        var user: String = "admin"

        @Option(help: "Write the token to this new file instead of printing it.")
        var output: String?

        @Flag(help: "Stop when both tokens work, so that you can update clients. Run the command again without it.")
        var pause: Bool = false

        @OptionGroup var options: Options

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

    struct RootKey: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "root-key",
            abstract: "Replace the root key, without rewriting payloads.",
            discussion: CommandScope.cell.help(
                """
                The cell generates a key in place of one in a file. For Vault or KMS, rotate the key there first; the command then \
                switches to its latest version.
                """
            )
        )

        @OptionGroup var options: Options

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

    struct Status: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "status",
            abstract: "Show the unfinished and the latest rotations.",
            discussion: CommandScope.cell.help()
        )

        @Flag(help: "Print JSON.")
        var json: Bool = false

        @OptionGroup var node: AdminOptions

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

    struct Cancel: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "cancel",
            abstract: "Give up a rotation whose new secret is not in use yet.",
            discussion: CommandScope.cell.help()
        )

        @Argument(help: "What is being rotated.")
        var subject: Rotation.Subject

        @Argument(help: "The user of an admin token; by default admin.")
        var user: String?

        @OptionGroup var node: AdminOptions

        func validate() throws {
            if user != nil, subject != .adminToken { throw ValidationError("Only an admin token has a user.") }
        }

        func run() async throws {
            try await RotationRun(subject, user: subject == .adminToken ? user ?? "admin" : nil, node: node).cancel()
        }
    }
}

extension Rotation.Subject: ExpressibleByArgument {}
