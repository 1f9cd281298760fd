import Foundation
import NodeRuntime
import NodeSettings

/// The shell commands that set up a terminal for the node of `busbar dev`.
struct DevelopmentTerminal: Sendable {
    private static let profile: String = "a"

    /// Variables with which a client would override the profiles or the endpoint.
    private static let overrides: [String] = [
        "AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN", "AWS_ROLE_ARN",
        "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_DEFAULT_PROFILE", "AWS_REGION", "AWS_DEFAULT_REGION",
        "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
    ]

    private let data: URL
    private let environment: [String: String] = ProcessInfo.processInfo.environment
    private let program: URL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()

    init(data: String) {
        self.data = URL(fileURLWithPath: data, isDirectory: true).standardizedFileURL
    }

    /// The line that a user types to run ``commands()``, in any directory.
    var invocation: String {
        "eval \"$(\(isInPath ? "busbar" : ShellWord.quoted(program.path)) env --data \(ShellWord.quoted(data.path)))\""
    }

    /// - Throws: if the profiles of the node cannot be read.
    func commands() throws -> [String] {
        let files = DevelopmentEnvironment.profileFiles(in: data)
        let paths = ["AWS_CONFIG_FILE": files.config.path, "AWS_SHARED_CREDENTIALS_FILE": files.credentials.path]
        let endpoint = try AWSSettings(AWSSettings.Choice(profile: Self.profile), environment: paths).endpoint
        var variables = paths
        variables["AWS_ENDPOINT_URL"] = endpoint
        variables["AWS_PROFILE"] = Self.profile
        variables["AWS_PAGER"] = ""
        variables["BUSBAR_ADMIN"] = endpoint
        let token: String = DevelopmentEnvironment.tokenFile(in: data)
        if FileManager.default.fileExists(atPath: token) { variables["BUSBAR_ADMIN_TOKEN_FILE"] = token }
        variables["BUSBAR_EXAMPLES"] = examples

        let serviceEndpoints = environment.keys.filter { $0.wholeMatch(of: /AWS_ENDPOINT_URL_[A-Z0-9_]+/) != nil }
        var lines = ["unset " + (Self.overrides + serviceEndpoints.sorted()).joined(separator: " ")]
        lines += variables.sorted { $0.key < $1.key }.map { "export \($0.key)=\(ShellWord.quoted($0.value))" }
        if !isInPath {
            lines.append("export PATH=\(ShellWord.quoted(program.deletingLastPathComponent().path)):\"$PATH\"")
        }
        // deploy/run installs `aws` here if the machine has none.
        if let tools = nearProgram(".build-tools/python/bin"), !searchPath.contains(tools) {
            lines.append("export PATH=\"$PATH\":\(ShellWord.quoted(tools))")
        }
        return lines
    }

    /// The examples of the source or the package. A program that was installed alone has them only in a source directory.
    private var examples: String? {
        let here = URL(fileURLWithPath: "deploy/examples").path
        return nearProgram("deploy/examples") ?? nearProgram("share/busbar/examples")
            ?? (FileManager.default.fileExists(atPath: here) ? here : nil)
    }

    private var searchPath: [String] { (environment["PATH"] ?? "").split(separator: ":").map(String.init) }

    /// Whether `busbar` in a shell runs this program.
    private var isInPath: Bool {
        let first = searchPath.map { "\($0)/busbar" }.first { FileManager.default.isExecutableFile(atPath: $0) }
        return first.map { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path } == program.path
    }

    /// A path below the closest folder above the program that has it: the root of the source, or `/usr`.
    private func nearProgram(_ path: String) -> String? {
        let folders = program.pathComponents.dropFirst().dropLast()
        return (1..<folders.count + 1).reversed()
            .map { "/\(folders.prefix($0).joined(separator: "/"))/\(path)" }
            .first { FileManager.default.fileExists(atPath: $0) }
    }
}
