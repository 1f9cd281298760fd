import ArgumentParser
import Foundation
import NodeSettings
import SansIO
import Synchronization

/// Gives the commands that a text suggests the options with which the running command has found its node and its caller.
struct NextCommands: Sendable {
    private static let shared: Mutex<NextCommands> = Mutex(NextCommands())
    private static let awsEndpoint: String = "aws --endpoint-url \"$AWS_ENDPOINT_URL\""
    /// The commands that a bus's owner and its subscriber suggest to each other, and that need the other's credentials.
    private static let counterparts: [[String]] = [["subscription", "allow"], ["subscription", "create"]]
    /// The same for the AWS CLI. Its endpoint and its profile are those of the bus's owner.
    private static let grant: String = "\(awsEndpoint) events put-permission "

    /// The program's top command.
    var root: (any ParsableCommand.Type)?
    /// The arguments of the running command.
    var running: [String] = []
    var environment: [String: String] = [:]
    private var options: [(name: String, value: String)] = []
    /// The start of a command of the AWS CLI; nil if the variables select the same node and caller.
    private var aws: String?

    static var current: NextCommands { shared.withLock { $0 } }

    static func update(_ change: (inout NextCommands) -> Void) { shared.withLock { change(&$0) } }

    /// Notes the options of a tenant, and the endpoint that they have led to.
    mutating func use(_ choice: AWSSettings.Choice, endpoint: String) {
        // Such an endpoint may contain a password.
        guard HTTPClientRequest(method: "POST", url: "\(endpoint)/") != nil, !endpoint.contains("@") else { return }
        let common: [(String, String?)] = [("--profile", choice.profile), ("--region", choice.region)]
        options = Self.given([("--endpoint", choice.endpoint)] + common + [("--ca", choice.authority)])
        let isInVariable: Bool = [endpoint, endpoint + "/"].contains(environment["AWS_ENDPOINT_URL"] ?? "")
        let start: String = isInVariable ? Self.awsEndpoint : "aws --endpoint-url \(ShellWord.quoted(endpoint))"
        aws = start + Self.text(of: Self.given(common + [("--ca-bundle", choice.authority)]))
    }

    /// Notes the options of an operator.
    mutating func use(_ node: AdminOptions) {
        let credentials: AdminCredentials = node.credentials
        options = Self.given([
            ("--admin", node.admin?.contains("@") == true ? nil : node.admin), ("--config", node.config),
            ("--ca", credentials.ca), ("--token-file", credentials.tokenFile.first), ("--cert", credentials.cert),
            ("--key", credentials.key),
        ])
    }

    /// Completes each command that is between backticks, or that ends the line after an indentation or a colon.
    func completing(_ line: String) -> String {
        var line: String = line
        if let aws, line.contains(Self.awsEndpoint) {
            let parts: [Substring] = line.split(separator: Self.grant, omittingEmptySubsequences: false)
            line = parts.map { $0.replacing(Self.awsEndpoint, with: aws) }.joined(separator: Self.grant)
        }
        guard !options.isEmpty, line.contains("busbar ") else { return line }
        return line.replacing(#/`busbar ([^`]+)`|(^\s+|: )busbar ([^`]+)$/#) { match in
            if let quoted = match.1 { return "`busbar \(completed(quoted))`" }
            return "\(match.2 ?? "")busbar \(completed(match.3 ?? ""))"
        }
    }

    /// A mere mention of a command stays as it is, and so does one that does not take the options.
    private func completed(_ command: Substring) -> String {
        let words: [String] = command.split(separator: " ").map(String.init)
        let name: [String] = Array(words.prefix(2))
        let isForOther: Bool = Self.counterparts.contains(name) && name != Array(running.prefix(2))
        let added: [(name: String, value: String)] = options.filter { !words.contains($0.name) }
        guard let root, !isForOther else { return String(command) }
        do { _ = try root.parseAsRoot(words + added.flatMap { [$0.name, $0.value] }) } catch { return String(command) }
        return command + Self.text(of: added)
    }

    private static func given(_ options: [(String, String?)]) -> [(name: String, value: String)] {
        options.compactMap { name, value in value.map { (name, $0) } }
    }

    private static func text(of options: [(name: String, value: String)]) -> String {
        options.map { " \($0.name) \(ShellWord.quoted($0.value))" }.joined()
    }
}
