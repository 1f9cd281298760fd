import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import TypedInput

extension TenantCommand {
    struct Quotas: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "quotas",
            abstract: "Show or change the quotas of one account.",
            discussion: scope.help("A change is in force when the command returns. Other quotas of the account stay.")
        )

        @Argument(help: "The account ID.")
        var account: String
        @Argument(help: ArgumentHelp("NAME=NUMBER, or NAME= for the general quota.", valueName: "quota"))
        var quotas: [String] = []
        @OptionGroup var node: AdminOptions
        @Flag(help: "Print the account's own quotas as JSON.")
        var json: Bool = false

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            let id: AccountID = try AccountID.argument(account)
            let changes: [QuotaChange] = try QuotaChange.checked(quotas)
            let client: AdminClient = try node.client()
            var tenant: TenantView = try client.call(\.tenant, id)
            if !changes.isEmpty {
                let input: QuotasInput = try .with {
                    $0.account = id.description
                    $0.quotas = QuotaValues(changes)
                }
                tenant = try client.callUntilDecided(\.setQuotas, input).tenant ?? client.call(\.tenant, id)
            }
            let own: JSONObject = tenant.quotas.rawValue
            guard !json else { return print(JSONValue.object(own).text) }
            guard !own.members.isEmpty else { return print("Account \(id) has only the general quotas.") }
            for line in TextTable.lines([["QUOTA", "LIMIT"]] + own.members.map { [$0.key, $0.value.text] }) {
                print(line)
            }
        }
    }
}

extension QuotaChange {
    /// Reads `NAME=NUMBER` or `NAME=`. `subject` is what the error calls the argument.
    init(argument text: String, of subject: String) throws {
        let parts: [Substring] = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let value: Int? = parts.last.flatMap { TypedNumber(String($0), in: .command).value }
        guard parts.count == 2, parts[1].isEmpty || value != nil else {
            throw ValidationError("\(subject) takes NAME=NUMBER or NAME=, not '\(text)'.")
        }
        self.init(name: String(parts[0]), value: value)
    }

    /// Reads arguments, and refuses unknown names and values out of range.
    static func checked(_ arguments: [String], of subject: String = "The command") throws -> [QuotaChange] {
        let changes: [QuotaChange] = try arguments.map { try QuotaChange(argument: $0, of: subject) }
        if let fault = changes.compactMap(\.fault).first { throw ValidationError(fault) }
        return changes
    }
}
