import ArgumentParser
import Foundation
import NodeRuntime
import NodeSettings
import SansIO

struct EnvCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "env",
        abstract: "Print the shell commands that point a terminal at the node of 'busbar dev'.",
        discussion: """
            Run `eval "$(busbar env)"` in bash, zsh or another POSIX shell. It selects the node's AWS profiles, with 'a' as the \
            default, and unsets other AWS credentials, regions and endpoints. It puts a wrapper of `aws` first on the `PATH`, \
            which passes `--endpoint-url`, because some versions of that command ignore `AWS_ENDPOINT_URL` and call AWS. \
            Scripts that the terminal starts use the wrapper too. It is in `$XDG_STATE_HOME/busbar/bin` or \
            `~/.local/state/busbar/bin`, or in `/tmp/busbar-UID/bin` if other users could change those.

            It also sets `BUSBAR_ADMIN` to the node and `BUSBAR_EXAMPLES` to the folder of the examples, and adds this \
            program to `PATH`.
            """
    )

    /// The default of `busbar dev`, and the directory of `deploy/run`.
    private static let usualDirectories: [String] = [".busbar-dev", "data/dev"]

    @Option(help: "The node's data directory; by default .busbar-dev or data/dev, whichever was started last.")
    var data: String?

    @Option(help: "The URL of any other node. Only AWS_ENDPOINT_URL and the wrapper are set up then.")
    var endpoint: String?

    func validate() throws {
        guard let endpoint else { return }
        guard data == nil else { throw ValidationError("--endpoint and --data exclude each other.") }
        guard HTTPClientRequest(method: "GET", url: endpoint) != nil else {
            throw ValidationError("--endpoint takes a URL like https://events.example:8443.")
        }
    }

    func run() throws {
        let settings: [String] =
            try endpoint.map { ["export AWS_ENDPOINT_URL=\(ShellWord.quoted($0))"] }
            ?? DevelopmentTerminal(data: try directory()).commands()
        let lines: [String] = try settings + AWSWrapper.install(environment: ProcessInfo.processInfo.environment)
        // `print` would escape such a character, and so change the path.
        guard lines.allSatisfy({ TerminalText.escaped($0) == $0 }) else {
            throw ValidationError(
                "The path of the data directory, your home or this program contains a control character."
            )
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
