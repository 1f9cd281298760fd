import ArgumentParser
import Foundation
import NodeRuntime
import NodeSettings

struct EnvCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "env",
        abstract: "Print the shell commands that point a terminal at the node of 'busbar dev'.",
        discussion: """
            Run `eval "$(busbar env)"` in bash, zsh or another POSIX shell. It selects the node's AWS profiles, with 'a' as the \
            default, and unsets other AWS credentials, regions and endpoints. It defines a function `aws` that passes \
            `--endpoint-url`, because some versions of that command ignore `AWS_ENDPOINT_URL` and call AWS. Scripts do not \
            inherit the function.

            It also sets `BUSBAR_ADMIN` to the node and `BUSBAR_EXAMPLES` to the folder of the examples, and adds this \
            program to `PATH`.
            """
    )

    /// The default of `busbar dev`, and the directory of `deploy/run`.
    private static let usualDirectories: [String] = [".busbar-dev", "data/dev"]

    @Option(help: "The node's data directory; by default .busbar-dev or data/dev, whichever was started last.")
    var data: String?

    func run() throws {
        let terminal = DevelopmentTerminal(data: try directory())
        let lines = try terminal.commands()
        // `print` would escape such a character, and so change the path.
        guard lines.allSatisfy({ TerminalText.escaped($0) == $0 }) else {
            throw ValidationError("The path of the data directory or of this program contains a control character.")
        }
        for line in lines { print(line) }
    }

    private func directory() throws -> String {
        let candidates = data.map { [$0] } ?? Self.usualDirectories
        // Every start writes the profiles anew.
        let started = candidates.compactMap { directory -> (directory: String, time: Date)? in
            let config = DevelopmentEnvironment.profileFiles(in: URL(fileURLWithPath: directory)).config
            let time = try? FileManager.default.attributesOfItem(atPath: config.path)[.modificationDate] as? Date
            return time.map { (directory, $0) }
        }
        guard let latest = started.max(by: { $0.time < $1.time }) else {
            throw ValidationError(
                "No readable profiles of a development node are in \(candidates.joined(separator: " or ")). "
                    + "Start 'busbar dev' first, or name its data directory with --data."
            )
        }
        return latest.directory
    }
}
