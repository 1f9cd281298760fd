import ArgumentParser
import EventModel

extension DeadLetterCommand {
    struct Keep: ScopedCommand {
        static let scope: CommandScope = .cell
        enum Choice: String, ExpressibleByArgument, CaseIterable {
            case on
            case off
        }

        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Show or choose whether your account keeps the letters that no dead-letter queue takes.",
            discussion: scope.help(
                """
                It needs --profile or --endpoint, and holds for all regions. Existing letters stay until they expire or \
                are purged. The exit status of `on` is 1 if the operator has turned keeping off.
                """
            )
        )

        @Argument(help: "The new state.")
        var state: Choice?
        @Flag(help: "Print a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions
        @OptionGroup var tenant: TenantOptions

        var needsNode: Bool { false }

        func run() async throws {
            guard var calls = try tenant.calls(beside: node) else {
                throw ValidationError(
                    "This is an account's choice: add --profile. Operators set `keptLetters` in the configuration."
                )
            }
            var input: JSONObject = [:]
            input["enabled"] = state.map { .bool($0 == .on) }
            let keeping: JSONObject = try calls.call(state == nil ? "GetLetterKeeping" : "SetLetterKeeping", input)
            for line in json ? [JSONValue.object(keeping).text] : Self.lines(keeping) { print(line) }
            if state == .on, keeping["enabled"] != true { throw ExitCode(1) }
        }

        private static func lines(_ keeping: JSONObject) -> [String] {
            let state: String =
                switch keeping["disabledBy"]?.string {
                case nil: "on"
                case "account"?: "off: the account has opted out"
                case "strictCompatibility"?: "off: the node runs with strictCompatibility"
                default: "off: the operator has turned it off"
                }
            let days: Int = (keeping["retentionSeconds"]?.integer ?? 0) / 86_400
            let limit: String =
                keeping["limitBytes"]?.integer.map { "\($0 >> 20) MB, or less if the disk fills" }
                ?? "a share of the free disk"
            return [
                "keeping    \(state)", "retention  \(ShortText.count(days, "day"))",
                "in use     \(ShortText.count(keeping["bytes"]?.integer ?? 0, "byte"))", "limit      \(limit)",
            ]
        }
    }
}
