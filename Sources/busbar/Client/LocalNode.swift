import Foundation
import NodeSettings

/// What a command needs from the configuration of a node to call its admin API. No other secret has to be readable, and errors
/// elsewhere in the file do not matter: `busbar config reload` is how an operator learns of them.
struct LocalNode {
    let listener: NodeConfiguration.Listener
    /// The URL of the admin API; nil if the system chooses the port.
    let url: String?
    let apiPorts: [Int]
    /// The token files, those of operators first.
    let tokenFiles: [String]
    /// Where the tokens are that stand in for those of the files; nil if the file names no data directory.
    let secrets: RotatedSecrets?

    init(file: String) throws {
        let text = try ConfigurationFile.text(file)
        let problems = ConfigurationReader.Problems(folder: FileFolder(of: file))
        let root: ConfigurationReader?
        do {
            root = try YAMLText.compose(text).map { ConfigurationReader($0, path: "", problems: problems) }
        } catch {
            throw ConfigurationFile.Invalid(file: file, problems: error.problems)
        }
        guard let root, let admin = root.nested("admin"), let port = admin.integer("port", in: 0...65_535) else {
            throw ConfigurationFile.Invalid(file: file, problems: ["it has no valid admin.port"])
        }
        listener = NodeConfiguration.Listener(host: admin.host("host") ?? "127.0.0.1", port: port, tls: nil)
        url = listener.localURL(isSecure: admin.has("tls"))
        apiPorts = root.list("listeners").compactMap { $0.integer("port", in: 0...65_535) }
        let users = AdminAccess(admin).users ?? []
        tokenFiles = (users.filter { $0.role == .operator } + users.filter { $0.role == .viewer })
            .compactMap(\.tokenFile)
        secrets = RotatedSecrets(root)
    }

    /// The configuration files of this machine: that of `BUSBAR_CONFIG`, then those in a folder.
    static func files(environment: [String: String], folder: String) -> [String] {
        (environment["BUSBAR_CONFIG"].map { [$0] } ?? [])
            + ConfigurationFolder.names(in: folder).map { "\(folder)/\($0)" }
    }

    /// Whether an address is that of this node's admin API, so that its token may be sent there.
    func listens(atHost host: String, port: String) -> Bool {
        guard listener.port == 0 || String(listener.port) == port else { return false }
        let (own, host) = (listener.host.lowercased(), host.lowercased())
        if ["0.0.0.0", "::"].contains(own), HostCheck.isLoopback(host) || host == HostCheck.machine { return true }
        let both: Set<String> = [own, host]
        return both.count == 1 || both == ["localhost", "127.0.0.1"] || both == ["localhost", "::1"]
    }
}

extension NodeConfiguration.Listener {
    /// The URL for clients on the same machine; nil if the system chooses the port.
    func localURL(isSecure: Bool) -> String? {
        guard port != 0 else { return nil }
        let host = ["0.0.0.0": "127.0.0.1", "::": "::1"][host] ?? host
        return "\(isSecure ? "https" : "http")://\(host.contains(":") ? "[\(host)]" : host):\(port)"
    }
}
