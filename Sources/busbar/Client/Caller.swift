import Foundation
import Glibc
import NodeSettings
import Synchronization

/// Who runs a command: an operator at the admin address, or a tenant with an access key.
enum Caller: Sendable {
    case `operator`
    case tenant

    /// What decides if no option does.
    struct Surroundings {
        private static let endpointVariables: [String] = ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_EVENTBRIDGE"]
        private static let keyVariables: [String] = [
            "AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_ACCESS_KEY_ID", "AWS_WEB_IDENTITY_TOKEN_FILE",
        ]

        var environment: [String: String] = ProcessInfo.processInfo.environment
        /// Where the configuration files of this machine are.
        var folder: String = "/etc/busbar"
        var hasDevelopmentNode: () -> Bool = { AdminOptions.isDevelopmentPortOpen }

        /// The operator's variables and files go first, then those of AWS's tools, and then a development node.
        var caller: Caller {
            if has(["BUSBAR_ADMIN", "BUSBAR_CONFIG"]) || hasLocalNode { return .operator }
            if has(Self.endpointVariables) { return .tenant }
            let namesKey: Bool = has(Self.keyVariables)
            let problem: String? = settingsProblem
            let namesNode: Bool = problem == nil
            if namesKey, namesNode || problem?.hasPrefix("The config profile (") == true { return .tenant }
            // Either alone may be meant for AWS or for another tool.
            return (namesKey || namesNode) && !hasDevelopmentNode() ? .tenant : .operator
        }

        private func has(_ names: [String]) -> Bool { names.contains { environment[$0]?.isEmpty == false } }

        /// A tenant may work on the machine of a node, but cannot read its token.
        private var hasLocalNode: Bool {
            let hasCredentials: Bool = has(["BUSBAR_ADMIN_TOKEN_FILE", "BUSBAR_ADMIN_CERT"])
            return LocalNode.files(environment: environment, folder: folder).contains { file in
                do {
                    let tokenFiles: [String] = try LocalNode(file: file).tokenFiles
                    return hasCredentials || tokenFiles.contains { access($0, R_OK) == 0 }
                } catch {
                    // An operator must learn of the mistake.
                    return access(file, R_OK) == 0
                }
            }
        }

        /// Nil for a profile with an endpoint. A command that is run as a tenant meets the problem again, and reports it.
        private var settingsProblem: String? {
            let choice: AWSSettings.Choice = AWSSettings.Choice(region: "us-east-1")
            do { _ = try AWSSettings(choice, environment: environment, service: "EVENTBRIDGE") } catch {
                return "\(error)"
            }
            return nil
        }
    }

    private static let isAnnounced: Atomic<Bool> = Atomic(false)

    /// Says whose view the output is: once, and on standard error, because scripts parse standard output.
    private static func announce(_ view: () -> String?) {
        guard !isAnnounced.exchange(true, ordering: .relaxed), let text = view() else { return }
        StandardStreams.say("View: \(text).")
    }

    static func announce(account: String, region: String) { announce { "account \(account) in \(region)" } }

    /// Says nothing if the node does not tell the account. The command's own call then shows why.
    static func announce(_ calls: SignedCalls) {
        announce { calls.account().map { "account \($0) in \(calls.region)" } }
    }

    static func announceOperator() {
        let profile: String = ProcessInfo.processInfo.environment["AWS_PROFILE"] ?? ""
        let other: String = profile.isEmpty ? "" : ". For a tenant's view, add --profile \(ShellWord.quoted(profile))"
        announce { "operator, all accounts\(other)" }
    }
}
