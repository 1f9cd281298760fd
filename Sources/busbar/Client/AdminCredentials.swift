import ArgumentParser
import Foundation
import NodeSettings

/// How a command and the admin API authenticate each other.
struct AdminCredentials: ParsableArguments {
    @Option(
        help: """
            For an https address: the PEM file of the CA to trust; BUSBAR_ADMIN_CA sets another default than the \
            system's CAs.
            """
    )
    var ca: String?

    @Option(
        help: "A file with an admin token; by default BUSBAR_ADMIN_TOKEN_FILE, or the one in the node's configuration."
    )
    var tokenFile: [String] = []

    @Option(help: "For an https address: the PEM file of a client certificate; by default BUSBAR_ADMIN_CERT.")
    var cert: String?

    @Option(help: "The PEM file of the client certificate's private key; by default BUSBAR_ADMIN_KEY.")
    var key: String?

    var authority: String? { ca ?? ProcessInfo.processInfo.environment["BUSBAR_ADMIN_CA"] }

    /// A client with the credentials of the options, else of the variables, else of the node's configuration.
    ///
    /// - Parameters:
    ///   - url: the admin address.
    ///   - node: the node that the user has named; nil to look for the one that listens at the address.
    ///   - environment: the variables.
    ///   - folder: where the configuration files of this machine are.
    /// - Returns: a client without credentials if none are found, because the node may need none.
    /// - Throws: if credentials that the user has named cannot be used.
    func client(
        _ url: String,
        node: LocalNode? = nil,
        environment: [String: String] = ProcessInfo.processInfo.environment,
        folder: String = "/etc/busbar"
    ) throws -> AdminClient {
        guard tokenFile.count <= 1 else { throw ValidationError("Give --token-file once, or once for each --admin.") }
        var client = try AdminClient(url, authority: authority)
        let environment = environment.filter { !$0.value.isEmpty }
        let defaults = client.isSecure ? environment : [:]
        switch (cert ?? defaults["BUSBAR_ADMIN_CERT"], key ?? defaults["BUSBAR_ADMIN_KEY"]) {
        case (nil, nil): break
        case (let chain?, let key?) where client.isSecure: client.certificate = (chain, key)
        default: throw ValidationError("A client certificate needs --cert, --key and an https address.")
        }
        if let file = tokenFile.first ?? (cert == nil ? environment["BUSBAR_ADMIN_TOKEN_FILE"] : nil) {
            let owner: LocalNode? = Self.owner(
                of: file,
                node,
                LocalNode.files(environment: environment, folder: folder)
            )
            client.token = try Self.token(in: file, secrets: owner?.secrets)
        } else if client.certificate == nil {
            Self.findToken(for: &client, node, LocalNode.files(environment: environment, folder: folder))
        }
        return client
    }

    private static func findToken(for client: inout AdminClient, _ named: LocalNode?, _ files: [String]) {
        var nodes: [LocalNode] = named.map { [$0] } ?? []
        var problem: String?
        for file in files where named == nil {
            guard let node = try? LocalNode(file: file) else {
                problem = "\(file) cannot be read as the configuration of a node"
                continue
            }
            if node.listens(atHost: client.host, port: client.port) { nodes.append(node) }
        }
        for node in nodes {
            for file in node.tokenFiles where client.token == nil {
                do {
                    client.token = try token(in: file, secrets: node.secrets)
                } catch {
                    problem = error.description
                }
            }
        }
        guard client.token == nil else { return }
        client.advice =
            (problem.map { "; \($0)" } ?? "")
            + ". Run the command as root on the node, or use --config, --token-file, or --cert with --key."
    }

    /// The node of this machine whose configuration names a token file.
    private static func owner(of file: String, _ named: LocalNode?, _ files: [String]) -> LocalNode? {
        let resolved: (String) -> String = { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path }
        let isOwner: (LocalNode) -> Bool = { $0.tokenFiles.map(resolved).contains(resolved(file)) }
        if let named { return isOwner(named) ? named : nil }
        for path in files {
            // A configuration that the user may not read is that of a node whose secrets are unreadable too.
            do { if case let node = try LocalNode(file: path), isOwner(node) { return node } } catch { continue }
        }
        return nil
    }

    /// The first token of a file, or the one that a rotation has put in its place.
    private static func token(in file: String, secrets: RotatedSecrets?) throws(AdminClient.Failure) -> String? {
        let configured: [String]
        do {
            configured = try AdminTokenFile.tokens(in: try TextFile.read(file, limit: .document))
        } catch {
            let reason = file.unreadable("\(error)", writtenAs: file)
            throw AdminClient.Failure(description: "the token file cannot be used: \(reason)")
        }
        // A user may be allowed to read one token file, but not all secrets of the node.
        guard let secrets, let source: String = secrets.source, access(source, R_OK) == 0 else {
            return configured.first
        }
        do { return try secrets.load().tokens(for: configured).first } catch {
            throw AdminClient.Failure(description: "the token cannot be found: \(error)")
        }
    }
}
