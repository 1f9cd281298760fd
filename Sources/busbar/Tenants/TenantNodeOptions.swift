import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import Glibc
import NodeSettings
import NodeSupport

/// The node whose tenants a command changes: its files, and its admin address.
struct TenantNodeOptions: ParsableArguments, NodeOptions {
    @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
    var config: String?

    @Option(
        help: """
            The node's admin address; by default the one in the configuration, or BUSBAR_ADMIN on a machine without one. \
            Without --config, it may be a node on another machine.
            """
    )
    var admin: String?

    @OptionGroup var credentials: AdminCredentials

    func group(awaitsLeader: Bool) throws -> LocalGroup? {
        config == nil && admin == nil ? try LocalGroup.find(credentials, awaitsLeader: awaitsLeader) : nil
    }

    /// A client of a node whose files the command does not have; nil if it has them.
    func remoteClient(
        environment: [String: String] = ProcessInfo.processInfo.environment,
        folder: String = "/etc/busbar"
    )
        throws -> AdminClient?
    {
        let files: [String] = LocalNode.files(environment: environment, folder: folder)
        guard config == nil, let address = admin ?? (files.isEmpty ? environment["BUSBAR_ADMIN"] : nil) else {
            return nil
        }
        var local: LocalNode?
        if let path = environment["BUSBAR_CONFIG"] ?? (files.count == 1 ? files[0] : nil), access(path, R_OK) == 0 {
            local = try LocalNode(file: path)
        }
        var client: AdminClient = try credentials.client(address, node: local, environment: environment, folder: folder)
        client.scope = .cell
        return local?.listens(atHost: client.host, port: client.port) == true ? nil : client
    }

    func files() throws -> TenantFiles { try TenantFiles(try TenantFiles.path(config)) }

    /// A client of the admin address; nil if the system chooses its port.
    func client(_ files: TenantFiles) throws -> AdminClient? {
        guard let address = admin ?? Self.address(of: files.configuration) else { return nil }
        var client = try credentials.client(address, node: try? LocalNode(file: files.path))
        client.scope = .cell
        return client
    }

    static func address(of configuration: NodeConfiguration) -> String? {
        configuration.admin.flatMap { $0.localURL(isSecure: $0.tls != nil) }
    }

    /// Checks that the node can submit a change: a standby needs a leader whose state its identity file follows.
    ///
    /// - Throws: a failure that names the machine for the command.
    func checkCanSubmit(_ files: TenantFiles) throws {
        // Fails before any file is changed if the node does not accept the credentials.
        if files.configuration.cellMembers == nil { _ = try client(files)?.ifAvailable(\.accounts) }
        guard files.configuration.cellMembers != nil, let view = try awaitLeader(files), view.role == .standby
        else { return }
        if view.active != nil, try followsCell(files) { return }
        let place = view.active.map { "on the machine of the leader, \($0)" } ?? "when the cell has a leader"
        throw AdminClient.Failure(
            description: "\(files.configuration.node) stands by. Run the command \(place). Nothing was changed."
        )
    }

    /// The member's view of its cell, after a handover or an election that is in progress; nil if it does not respond.
    private func awaitLeader(_ files: TenantFiles) throws -> CellView? {
        let deadline: ContinuousClock.Instant = .now + .seconds(5)
        while let view: CellView = try client(files)?.ifAvailable(\.cell) {
            guard view.role == .standby, view.active == nil, .now < deadline else { return view }
            usleep(100_000)
        }
        return nil
    }

    /// A second copy of an account would get its calls and events, but has none of its resources.
    func checkNoOtherCellHosts(_ accounts: [AccountID], _ files: TenantFiles) throws {
        func refusal(_ cell: String, _ account: AccountID) -> AdminClient.Failure {
            AdminClient.Failure(
                description: "Cell \(cell) hosts account \(account). Move it with `busbar account move` there, or "
                    + "give --force if that cell has lost it for good. Nothing was changed."
            )
        }
        let client: AdminClient? = try client(files)
        var left: ArraySlice<AccountID> = accounts[...]
        // News of a removal takes a moment to arrive.
        let deadline = ContinuousClock.now + .seconds(2)
        while let account = left.first, let view = try client?.ifAvailable(\.account, account) {
            guard !view.isHosted, let cell = view.otherCell else {
                left.removeFirst()
                continue
            }
            guard .now < deadline else { throw refusal(cell, account) }
            usleep(200_000)
        }
        guard !left.isEmpty, let cluster = files.configuration.cluster else { return }
        for account in left {
            if let cell = cluster.cells.first(where: { $0.accounts.contains(account) }) {
                throw refusal(cell.name, account)
            }
        }
        TenantCommand.say(
            "The node does not respond. After its start, `busbar doctor` shows whether another cell hosts the account."
        )
    }

    /// Whether a standby has the cell's state. In a new cell, it gets it a moment after the election.
    private func followsCell(_ files: TenantFiles) throws -> Bool {
        let deadline = ContinuousClock.now + .seconds(10)
        while .now < deadline, let state = try client(files)?.ifAvailable(\.cellState),
            state.node == files.configuration.node
        {
            if state.revision != nil { return true }
            usleep(100_000)
        }
        return false
    }

    static func subject(_ accounts: [AccountID]) -> String {
        accounts.count == 1 ? "account \(accounts[0])" : "these \(accounts.count) accounts"
    }

    /// Makes the node read its files again, and checks whether it hosts accounts. If the node does not run, it uses the change
    /// when it starts.
    func apply(_ files: TenantFiles, _ accounts: [AccountID], isHosted: Bool) throws {
        let subject: String = Self.subject(accounts)
        let change = isHosted ? "hosts \(subject)" : "does not host \(subject) any more"
        guard let client = try client(files), try client.ifAvailable(\.accounts) != nil else {
            let place = admin ?? Self.address(of: files.configuration) ?? "its admin address"
            TenantCommand.say("")
            TenantCommand.say("The node does not respond at \(place). It \(change) after its next start or reload.")
            return
        }
        let refusals = try client.call(\.reload, .with { _ in }).lines.filter { $0.hasPrefix("refused: ") }
        guard try accounts.allSatisfy({ try client.call(\.account, $0).isHosted == isHosted }) else {
            throw TenantFiles.Failure(
                description: "\(files.identities.file) is changed, but the node did not take the change:\n"
                    + refusals.map(TerminalText.escaped).joined(separator: "\n")
            )
        }
        TenantCommand.say("")
        let holder: String = files.configuration.cellMembers == nil ? "The node" : "The cell"
        TenantCommand.say(
            "\(files.configuration.group == nil ? holder : "Cell \(files.configuration.cell)") \(change)."
        )
        for refusal in refusals where refusal.contains(ReloadReport.notShared) { TenantCommand.say(refusal) }
    }
}
