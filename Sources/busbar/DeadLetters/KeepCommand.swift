import ArgumentParser
import EventModel

extension DeadLetterCommand {
    struct Keep: SharedCommand {
        static let scope: CommandScope = .cell
        enum Choice: String, ExpressibleByArgument, CaseIterable {
            case on
            case off
        }

        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract:
                "Show or choose whether your account keeps the letters that no dead-letter queue takes, and for how long.",
            discussion: scope.help(
                """
                It needs an access key, and holds for all regions. Existing letters stay until they expire or \
                are purged. The exit status of `on` is 1 if the operator has turned keeping off.
                """
            )
        )

        @Argument(help: "The new state.")
        var state: Choice?
        @Option(help: "Delete kept letters at this age, such as 12h or 30d, existing ones too. `none` lets them stay.")
        var retention: String?
        @Flag(help: "Print a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions
        @OptionGroup var tenant: TenantOptions

        var impliedCaller: Caller? { .tenant }

        func validate() throws {
            guard let retention, retentionSeconds == nil else { return }
            throw ValidationError("--retention takes an age such as 12h or 30d, or `none`, and not '\(retention)'.")
        }

        /// Zero stands for none, so an age of zero is refused.
        private var retentionSeconds: Int64? {
            if retention == "none" { return 0 }
            return retention.flatMap { ShortText.duration($0)?.components.seconds }.flatMap { $0 > 0 ? $0 : nil }
        }

        func run() async throws {
            guard var calls = try tenantCalls() else {
                throw ValidationError(
                    "This is an account's choice: add --profile. Operators set `keptLetters` in the configuration."
                )
            }
            var input: JSONObject = [:]
            input["enabled"] = state.map { .bool($0 == .on) }
            input["retentionSeconds"] = retentionSeconds.map { .integer($0) }
            let keeping: JSONObject = try calls.call(
                input.members.isEmpty ? "GetLetterKeeping" : "SetLetterKeeping",
                input
            )
            for line in json ? [JSONValue.object(keeping).text] : Self.lines(keeping) { print(line) }
            if state == .on, keeping["enabled"] != true { throw ExitCode(1) }
        }

        func run(in group: LocalGroup) async throws { try await run() }

        private static func lines(_ keeping: JSONObject) -> [String] {
            let state: String =
                switch keeping["disabledBy"]?.string {
                case nil: "on"
                case "account"?: "off: the account has opted out"
                case "strictCompatibility"?: "off: the node runs with strictCompatibility"
                default: "off: the operator has turned it off"
                }
            let retention: String = keeping["retentionSeconds"]?.integer.map(text(ofSeconds:)) ?? "none"
            let limit: String =
                keeping["limitBytes"]?.integer.map { "\($0 >> 20) MB; the oldest letters are deleted beyond it" }
                ?? "the account's storage"
            return [
                "keeping    \(state)", "retention  \(retention)",
                "in use     \(ShortText.count(keeping["bytes"]?.integer ?? 0, "byte"))", "limit      \(limit)",
            ]
        }

        private static func text(ofSeconds seconds: Int) -> String {
            let units: [(size: Int, name: String)] = [(86_400, "day"), (3_600, "hour"), (60, "minute")]
            let unit: (size: Int, name: String) = units.first { seconds.isMultiple(of: $0.size) } ?? (1, "second")
            return ShortText.count(seconds / unit.size, unit.name)
        }
    }
}
