import AdminAPI
import ArgumentParser
import Foundation
import NodeSettings
import NodeSupport

/// The running node that a command asks.
struct AdminOptions: ParsableArguments, NodeOptions {
    private static let developmentPort: Int = 8080
    private static let development: String = "http://127.0.0.1:\(developmentPort)"

    @Option(
        help: """
            The node's admin address; by default the one in --config, BUSBAR_ADMIN, the one in BUSBAR_CONFIG, a \
            development node at http://127.0.0.1:8080, or the node that is configured on this machine.
            """
    )
    var admin: String?

    @Option(help: "The node's configuration file, in which the command finds the admin address and a token.")
    var config: String?

    @OptionGroup var credentials: AdminCredentials

    /// Whether an option names the node, or an operator's credentials.
    var isGiven: Bool { (admin ?? config ?? credentials.tokenFile.first ?? credentials.cert ?? credentials.key) != nil }

    private static var namedFile: String? {
        ProcessInfo.processInfo.environment["BUSBAR_CONFIG"].flatMap { $0.isEmpty ? nil : $0 }
    }

    static var isDevelopmentPortOpen: Bool {
        do { return try AdminClient(development).isListening } catch { preconditionFailure("\(error)") }
    }

    /// A client that announces the scope of the command; nil for no announcement.
    func client(_ scope: CommandScope? = .cell) throws -> AdminClient {
        var client = try findNode()
        client.scope = scope
        return client
    }

    func group(awaitsLeader: Bool) throws -> LocalGroup? {
        guard admin == nil, config == nil, ProcessInfo.processInfo.environment["BUSBAR_ADMIN"] == nil,
            let group = try LocalGroup.find(credentials, awaitsLeader: awaitsLeader)
        else { return nil }
        // A command that is meant for a running development node must not reach the group.
        guard Self.namedFile == nil, Self.isDevelopmentPortOpen else { return group }
        let isOwn: Bool = try group.cells.contains {
            try LocalNode(file: $0.file).apiPorts.contains(Self.developmentPort)
        }
        return try isOwn || !Self.isDevelopmentNode(at: Self.development) ? group : nil
    }

    /// Whether the server at an address shows the fixed accounts of `busbar dev` without credentials.
    private static func isDevelopmentNode(at url: String) throws -> Bool {
        var client: AdminClient = try AdminClient(url)
        client.patience = 5
        let deadline: ContinuousClock.Instant = .now + .seconds(client.patience - 1)
        do {
            let accounts: [String] = try client.call(\.accounts).accounts
            return accounts.contains("111122223333") && accounts.contains("444455556666")
        } catch let failure as AdminClient.Failure where failure.status == nil && .now >= deadline {
            // It may be a development node that is busy or paused.
            throw ValidationError("The server at \(url) does not respond. Name the node with --admin or --config.")
        } catch {
            return false
        }
    }

    private func findNode() throws -> AdminClient {
        if let group = try group() { throw group.choice() }
        let variable: String? = ProcessInfo.processInfo.environment["BUSBAR_ADMIN"]
        let file: String? = config ?? (admin == nil && variable == nil ? Self.namedFile : nil)
        let node = try file.map { try LocalNode(file: $0) }
        if let url = admin ?? node?.url ?? variable {
            return try credentials.client(url, node: node)
        }
        guard node == nil else { throw ValidationError("admin.port is 0 in this file: name the address with --admin.") }
        var client: AdminClient = try credentials.client(try Self.defaultAddress())
        if Caller.Surroundings().caller == .tenant {
            client.adviceIfAbsent =
                " This command line needs an operator's admin address, and cannot use your access key: "
                + "give --admin, --config or BUSBAR_ADMIN."
        }
        return client
    }

    private static func defaultAddress() throws -> String {
        guard let local = try? LocalNode(file: TenantFiles.path(nil)), !local.tokenFiles.isEmpty, let url = local.url
        else { return development }
        // A command that is meant for a running development node must not reach the configured one.
        if local.apiPorts.contains(developmentPort), try AdminClient(url).isListening { return url }
        return try isDevelopmentNode(at: development) ? development : url
    }
}
