import ArgumentParser
import StackClient

struct StackCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "stack",
        abstract: "Deploy CloudFormation, SAM and CDK projects.",
        discussion: "These commands call the ordinary API with your access key. See docs/guides/stacks.md.",
        subcommands: [Deploy.self, Diff.self, List.self, Show.self, Delete.self, StackExportCommand.self]
    )

    struct Deploy: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Create or update the resources of a template or a cdk.out.",
            discussion:
                "It shows its plan, and asks before it deletes or replaces a resource. A failure is rolled back. "
                + "After an interruption, repeat the command."
        )

        @OptionGroup var project: StackProjectOptions
        @OptionGroup var change: StackChangeOptions
        @OptionGroup var client: ClientOptions

        func run() throws {
            let stacks: StackProject = try project.read()
            try client.run(code: stacks.code, leaseSeconds: change.lease) {
                try $0.deploy(stacks, permissions: change.permissions)
            }
        }
    }

    struct Diff: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show what a deployment would change, and what was changed outside the stack.",
            discussion: "It only reads. The exit status is 0 without changes, 2 with changes, and 1 after an error."
        )

        @OptionGroup var project: StackProjectOptions
        @OptionGroup var client: ClientOptions

        func run() throws {
            let stacks: StackProject = try project.read()
            try client.run(code: stacks.code) { if try $0.diff(stacks) { throw ExitCode(2) } }
        }
    }

    struct List: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "List the stacks of your account in a region."
        )

        @OptionGroup var client: ClientOptions

        func run() throws { try client.run { try $0.list() } }
    }

    struct Show: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show a stack's status, parameters, resources and outputs."
        )

        @Argument(help: "The name of the stack.")
        var name: String
        @OptionGroup var client: ClientOptions

        func run() throws { try client.run { try $0.show(name) } }
    }

    struct Delete: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Delete a stack and its resources, except those that the template retains."
        )

        @Argument(help: "The name of the stack.")
        var name: String
        @Option(help: ArgumentHelp("Keep this resource, or with '*' all of them.", valueName: "id"))
        var abandon: [String] = []
        @OptionGroup var change: StackChangeOptions
        @OptionGroup var client: ClientOptions

        func run() throws {
            try client.run(leaseSeconds: change.lease) {
                try $0.delete(name, abandoning: abandon, permissions: change.permissions)
            }
        }
    }
}
