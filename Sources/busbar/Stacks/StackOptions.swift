import ArgumentParser
import Foundation
import NodeSettings
import StackClient
import StackResources

extension ClientOptions {
    /// Runs a command in the user's account. One that a signal has stopped ends with the status of Ctrl-C.
    func run(
        code: LocalCode = LocalCode(folder: "."),
        leaseSeconds: Int = StackChangeOptions.standardLeaseSeconds,
        _ command: (StackSession) throws -> Void
    ) throws {
        let lease: Duration = .seconds(leaseSeconds)
        let site: ResourceSite = try site(code: code, patience: lease / 3)
        let console: StandardConsole = StandardConsole()
        do {
            try command(
                StackSession(
                    site: site,
                    console: console,
                    isJSON: json,
                    lease: lease,
                    vocabulary: PolicyCommand.vocabulary
                )
            )
        } catch let failure as StackFailure where console.isInterrupted {
            for line in TerminalText.lines(failure.description) { console.say(line) }
            throw ExitCode(130)
        }
    }
}

/// What `deploy` and `diff` read.
struct StackProjectOptions: ParsableArguments {
    @Argument(help: "A template, a cdk.out, a folder that has a template.yaml or a cdk.out, or - for standard input.")
    var path: String
    @Option(help: "The name of the stack. Those of a cdk.out have their own.")
    var name: String?
    @Option(help: "Select a stack of a cdk.out, instead of all. Repeat it for several.")
    var stack: [String] = []
    @Option(help: ArgumentHelp("The value of a parameter. Repeat it for several.", valueName: "key=value"))
    var parameter: [String] = []
    @Option(help: ArgumentHelp("A JSON or YAML file of parameters. Options override it.", valueName: "file"))
    var parameters: [String] = []
    @Option(help: ArgumentHelp("Read a secret parameter from a file.", valueName: "key=file"))
    var parameterFile: [String] = []
    @Option(help: ArgumentHelp("Read a secret parameter from an environment variable.", valueName: "key=variable"))
    var parameterEnv: [String] = []
    @Option(
        help: ArgumentHelp(
            "A tag for all resources. Repeat it for several; they replace the former ones.",
            valueName: "key=value"
        )
    )
    var tag: [String] = []
    @Flag(help: "Remove the stack's tags.")
    var noTags: Bool = false
    @Option(
        help: ArgumentHelp(
            "Leave out an unsupported resource, type or property, as the refusal names it.",
            valueName: "word"
        )
    )
    var skip: [String] = []
    @Option(help: ArgumentHelp("Keep a resource that would be deleted, and remove it from the stack.", valueName: "id"))
    var abandon: [String] = []
    @Option(
        help: ArgumentHelp(
            "Replace a resource that a Deny names, or with tag:KEY change a tag that one tests.",
            valueName: "id"
        )
    )
    var accept: [String] = []

    func read() throws -> StackProject {
        var options: ProjectOptions = ProjectOptions(path: path)
        options.name = name
        options.stacks = stack
        options.parameters = parameter
        options.parameterLists = parameters
        options.parameterFiles = parameterFile
        options.parameterVariables = parameterEnv
        options.tags = tag
        options.removesTags = noTags
        options.skips = skip
        options.abandons = abandon
        options.accepts = accept
        return try StackProject(options, environment: ProcessInfo.processInfo.environment) {
            StandardStreams.say("warning: \($0)")
        }
    }
}

/// What `deploy` and `delete` may do.
struct StackChangeOptions: ParsableArguments {
    static let standardLeaseSeconds: Int = 30

    @Flag(help: "Delete and replace resources without asking.")
    var yes: Bool = false
    @Flag(
        help: "Also delete resources with data, such as queues with messages and archives, or shorten their retention."
    )
    var deleteData: Bool = false
    @Flag(help: "Go ahead in spite of the risks that the plan names, and repair all drift.")
    var acceptRisks: Bool = false
    @Option(
        help: ArgumentHelp("How long the stack stays locked if this command dies, from 2 to 300.", valueName: "seconds")
    )
    var lease: Int = Self.standardLeaseSeconds

    var permissions: StackSession.Permissions {
        StackSession.Permissions(deletes: yes, destroysData: deleteData, acceptsRisks: acceptRisks)
    }

    func validate() throws {
        guard (2...300).contains(lease) else { throw ValidationError("--lease must be from 2 to 300 seconds.") }
    }
}
