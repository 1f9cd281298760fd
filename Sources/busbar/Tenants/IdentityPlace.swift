import AdminAPI
import CellMember
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Replication

/// Where a command sees and changes accounts, principals and keys.
enum IdentityPlace {
    /// `configuration` is the node's file, unless the node is on another machine.
    case running(AdminClient, configuration: String?)
    /// The node takes the changes before it serves.
    case stopped(TenantFiles)
    /// The file of `--identities`, with what seals new secrets.
    case file(String, sealing: () throws -> SealingKey)

    func tenants() throws -> [TenantFiles.Tenant] {
        switch self {
        case .running(let client, _): try client.call(\.tenants).tenants.map { try TenantFiles.Tenant($0) }
        case .file(let path, _): IdentitySet(try IdentityFile.load(path)).tenants
        case .stopped(let files): try files.book().identities.tenants
        }
    }

    func keys(_ query: IdentityQuery) throws -> [KeysView.Key] {
        try ask(\.keys, query) { KeysView($0, query) }.keys
    }

    func principals(_ query: IdentityQuery) throws -> [PrincipalsView.Principal] {
        try ask(\.principals, query) { PrincipalsView($0, query) }.principals
    }

    /// Makes a change, and prints its warnings.
    func change<Input: IdentityInput>(_ route: AdminClient.Route<Input, IdentityChangeView>, _ input: Input) throws
        -> IdentityChangeView
    {
        let change: IdentityChange = try Self.checked(input.change)
        let view: IdentityChangeView
        switch self {
        case .file(let path, let sealing):
            view = try IdentityFile.edit(path) { file in
                var set: IdentitySet = IdentitySet(file)
                let outcome: IdentityOutcome = try set.apply(change, sealing: sealing)
                file = set.file
                return IdentityChangeView(outcome)
            }
        case .stopped(let files):
            try Self.requireStoppedCell(files)
            view = IdentityChangeView(try files.apply(change))
            Self.sayQueued(files)
        case .running(let client, _):
            view = try client.callUntilDecided(route, input)
        }
        for warning in view.warnings { StandardStreams.say("warning: \(warning)") }
        return view
    }

    /// Reads a request as the node would.
    static func checked<Value>(_ read: () throws -> Value) throws -> Value {
        do { return try read() } catch let refusal as AdminRefusal {
            throw AdminClient.Failure(description: refusal.text, status: refusal.status)
        }
    }

    /// A change that waits on a stopped member would leave the other members serving without it.
    static func requireStoppedCell(_ files: TenantFiles) throws {
        let configuration: NodeConfiguration = files.configuration
        guard var cell = configuration.cellMembers else { return }
        if configuration.remembersMembers {
            cell = try KnownMembers.applied(to: cell, in: configuration.dataDirectory, moves: [])
        }
        for member in cell.members where member.name != configuration.node {
            var probe: AdminClient = try AdminClient("https://\(member.endpoint)")
            probe.patience = 2
            guard probe.isListening else { continue }
            throw AdminClient.Failure(
                description: "\(configuration.node) does not respond, but \(member.name) runs. "
                    + "Run the command there. Nothing was changed."
            )
        }
    }

    static func sayQueued(_ files: TenantFiles) {
        let place: String = TenantNodeOptions.address(of: files.configuration) ?? "an admin address"
        StandardStreams.say("The node does not respond at \(place). It takes the change with its next start or reload.")
    }

    /// Queues a change in the files of a running node, and has the node take it.
    static func submit(at configuration: String, to client: AdminClient, _ edit: (inout TenantBook) throws -> Void)
        throws
    {
        let files: TenantFiles = try TenantFiles(configuration)
        try files.edit(edit)
        let lines: [String] = try client.callUntilDecided(\.reload, .with { _ in }).lines
        guard try !files.hasPendingCommands else {
            let refusals: [String] = lines.filter { $0.hasPrefix("refused: ") }.map(TerminalText.escaped)
            let text: String = "The change is not in force: \(files.configuration.node) has not taken it."
            throw AdminClient.Failure(description: ([text] + refusals).joined(separator: "\n"))
        }
    }

    private func ask<View: AdminView>(
        _ route: AdminClient.Route<IdentityQuery, View>,
        _ query: IdentityQuery,
        otherwise list: (IdentitySet) -> View
    ) throws -> View {
        switch self {
        case .running(let client, _): return try client.callUntilDecided(route, query)
        case .file(let path, _): return list(IdentitySet(try IdentityFile.load(path)))
        case .stopped(let files):
            let view: View = list(try files.book().identities)
            StandardStreams.say("The node does not respond, so what tenants have created through IAM is not known.")
            return view
        }
    }
}
