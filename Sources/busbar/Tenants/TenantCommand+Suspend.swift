import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport
import Router

extension TenantCommand {
    struct Suspend: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "suspend",
            abstract: "Refuse the calls of an account and stop its deliveries, but keep its data.",
            discussion: scope.help(
                "Nothing of the account expires until `busbar tenant resume`. Repeat the command to change the reason."
            )
        )

        @Argument(help: "The account ID.")
        var account: String
        @Option(help: "One line that the tenant sees in each refusal.")
        var reason: String
        @Flag(help: "Print the response as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func validate() throws {
            try AccountID.argument(account)
            guard Suspension.isValid(reason: reason) else {
                throw ValidationError("--reason is one line of text with 1 to \(Suspension.maximumReasonBytes) bytes.")
            }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            let input: SuspendInput = try .with {
                $0.account = account
                $0.reason = reason
            }
            let view: TenantChangeView = try node.client().call(\.suspendTenant, input)
            CommandOutput.show(view.json, as: ["Account \(account) is suspended: \(reason)"], isJSON: json)
        }
    }

    struct Resume: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "resume",
            abstract: "End the suspension of an account.",
            discussion: scope.help("Its calls work again, and the events that have waited are delivered.")
        )

        @Argument(help: "The account ID.")
        var account: String
        @Flag(help: "Print the response as JSON.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions

        func validate() throws { try AccountID.argument(account) }

        func cells(in group: LocalGroup) throws -> [GroupCell] { [try group.host(of: account)] }

        func run() async throws {
            let view: TenantChangeView = try node.client().call(\.resumeTenant, .with { $0.account = account })
            let line: String = "Account \(account) is \(view.changed ? "resumed" : "not suspended")."
            CommandOutput.show(view.json, as: [line], isJSON: json)
        }
    }
}
