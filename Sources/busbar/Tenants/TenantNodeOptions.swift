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

    /// The running cell if its node accepts connections, and otherwise the files of the stopped node.
    func place() throws -> IdentityPlace {
        if let client = try remoteClient() { return .running(client, configuration: nil) }
        let path: String = try TenantFiles.path(config)
        // Reading the files again reports why they name no admin address, if that is a mistake.
        if let node = try? LocalNode(file: path), let address = admin ?? node.url {
            var client: AdminClient = try credentials.client(address, node: node)
            client.scope = .cell
            if client.isListening { return .running(client, configuration: path) }
        }
        return .stopped(try TenantFiles(path))
    }

    func checkNoOtherCellHosts(_ accounts: [AccountID], _ files: TenantFiles) throws {
        func refusal(_ cell: String, _ account: AccountID) -> AdminClient.Failure {
            AdminClient.Failure(description: TenantFiles.refusal(of: account, hostedBy: cell))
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

    static func subject(_ accounts: [AccountID]) -> String {
        accounts.count == 1 ? "account \(accounts[0])" : "these \(accounts.count) accounts"
    }
}
