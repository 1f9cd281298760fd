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
        guard case .running(let client, _) = self else { return try identities().tenants }
        return try client.call(\.tenants).tenants.map { try TenantFiles.Tenant($0) }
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
        case .running(let client, let configuration):
            do {
                view = try client.callUntilDecided(route, input)
            } catch let failure as AdminClient.Failure where failure.status == 404 {
                guard try client.runsFormerRelease() else { throw failure }
                view = try Self.submit(at: configuration, to: client) { IdentityChangeView(try $0.apply(change)) }
            }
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

    /// Queues a change in the files of a running node, and has the node take it. This needs no route of the leader.
    static func submit<Value>(at configuration: String?, to client: AdminClient, _ edit: (TenantFiles) throws -> Value)
        throws -> Value
    {
        guard let configuration else { throw formerRelease }
        let files: TenantFiles = try TenantFiles(configuration)
        let value: Value = try edit(files)
        let lines: [String] = try client.callUntilDecided(\.reload, .with { _ in }).lines
        guard try !files.hasPendingCommands else {
            let refusals: [String] = lines.filter { $0.hasPrefix("refused: ") }.map(TerminalText.escaped)
            let text: String =
                "The change is not in force: \(files.configuration.node) has not taken it. If it still runs the last "
                + "release, it takes it after `busbar cell restart`."
            throw AdminClient.Failure(description: ([text] + refusals).joined(separator: "\n"))
        }
        return value
    }

    private static let formerRelease: AdminClient.Failure = AdminClient.Failure(
        description: "The cell's leader runs the last release. Run the command on the machine of an upgraded member."
    )

    private func identities() throws -> IdentitySet {
        switch self {
        case .file(let path, _): return IdentitySet(try IdentityFile.load(path))
        case .stopped(let files): return try files.book().identities
        case .running(_, let configuration):
            guard let configuration else { throw Self.formerRelease }
            return try TenantFiles(configuration).book().identities
        }
    }

    private func ask<View: AdminView>(
        _ route: AdminClient.Route<IdentityQuery, View>,
        _ query: IdentityQuery,
        otherwise list: (IdentitySet) -> View
    ) throws -> View {
        var reason: String?
        if case .stopped = self { reason = "The node does not respond" }
        if case .running(let client, _) = self {
            do { return try client.callUntilDecided(route, query) } catch let failure as AdminClient.Failure {
                guard failure.status == 404 else { throw failure }
                reason = "The cell's leader runs the last release"
            }
        }
        let view: View = list(try identities())
        if let reason { StandardStreams.say("\(reason), so what tenants have created through IAM is not known.") }
        return view
    }
}

extension AdminClient {
    /// Whether the leader lacks the routes about identities, as version 0.5.0 does.
    func runsFormerRelease() throws -> Bool {
        do {
            _ = try callUntilDecided(\.keys, IdentityQuery(id: "none"))
            return false
        } catch let failure as Failure where failure.status == 404 {
            return true
        }
    }
}
