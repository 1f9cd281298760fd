import Authorization
import EmbeddedStore
import EventModel
import Foundation
import HTTPTargets
import Logging
import NodeSettings
import RootKeys
import TLS
import Transport

/// The data directory of `busbar dev`: permanent access keys, AWS profiles, certificates.
package struct DevelopmentEnvironment: Sendable {
    private static let region: String = "us-east-1"

    let directory: URL
    let profiles: [DevelopmentProfile]
    let tls: TLSConfiguration?
    /// Encrypts the secrets of connections.
    let sealing: SealingKey
    /// The codes of the links that sign in to the console, one for each profile.
    private let linkCodes: [String]
    private let rootKeyFile: String
    package var logLevel = Logger.Level.info
    /// The IP address of the listeners.
    private let host: String
    /// Nil on IPv4 loopback, where the admin API needs none.
    private let adminToken: String?

    /// Reads the files of an earlier start, or creates them.
    package init(
        directory: String,
        certificates: String?,
        profiles wanted: DevelopmentProfiles,
        host: String = "127.0.0.1"
    ) throws {
        self.host = host
        self.directory = URL(fileURLWithPath: directory, isDirectory: true).standardizedFileURL
        let keys: URL = self.directory.appendingPathComponent("keys.json")
        let earlier: [DevelopmentProfile] = try Self.loadProfiles(keys)
        profiles = try wanted.applied(to: earlier)
        if !HostCheck.isLoopback(host) { try DevelopmentProfiles.requirePrivateKeys(profiles) }
        linkCodes = profiles.map { _ in UUID().uuidString.lowercased() }
        try FileManager.default.createDirectory(
            at: self.directory,
            withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700]
        )
        if profiles != earlier {
            let encoder = JSONEncoder()
            encoder.outputFormatting = [.prettyPrinted, .sortedKeys]
            try Self.write(encoder.encode(profiles), to: keys)
        }
        if let certificates {
            try DevelopmentCertificate.provide(in: URL(fileURLWithPath: certificates, isDirectory: true))
        }
        tls = Self.findCertificates(certificates, self.directory)
        let key = self.directory.appendingPathComponent("endpoints.key").path
        if !FileManager.default.fileExists(atPath: key) { try IdentityFile.makeSealingKey(key, for: key) }
        sealing = try SealingKey(file: key, variable: nil, environment: [:])
        // IPv6 has only one loopback address, so the node could not tell deployed code from other clients.
        let isOpen: Bool = HostCheck.isLoopback(host) && host != "::1"
        adminToken = isOpen ? nil : try Self.provideToken(at: Self.tokenFile(in: self.directory))
        rootKeyFile = self.directory.appendingPathComponent("root.key").path
        // A new key would not open an encrypted store, and would hide that its key is missing.
        if !FileManager.default.fileExists(atPath: rootKeyFile),
            (try? WrappedStoreKey.read(in: self.directory.appendingPathComponent("store").path)) == nil
        {
            try DurableFile.write(SealingKey.generate() + "\n", to: rootKeyFile)
        }
    }

    /// The admin token in a data directory. It exists once the node has listened beyond loopback.
    package static func tokenFile(in directory: URL) -> String { directory.appendingPathComponent("admin.token").path }

    private static func provideToken(at file: String) throws -> String {
        if !FileManager.default.fileExists(atPath: file) {
            try DurableFile.write(SealingKey.generate() + "\n", to: file)
        }
        return try AdminTokenFile.read(file)[0]
    }

    private static func loadProfiles(_ file: URL) throws -> [DevelopmentProfile] {
        guard FileManager.default.fileExists(atPath: file.path) else { return [] }
        return try JSONDecoder().decode([DevelopmentProfile].self, from: Data(contentsOf: file))
    }

    private static func findCertificates(_ given: String?, _ directory: URL) -> TLSConfiguration? {
        let places =
            given.map { [URL(fileURLWithPath: $0, isDirectory: true)] } ?? [
                directory.appendingPathComponent("certs"),
                URL(fileURLWithPath: "certs/dev", isDirectory: true),
            ]
        for place in places {
            let certificate = place.appendingPathComponent("node.pem").path
            let key = place.appendingPathComponent("node.key").path
            if FileManager.default.isReadableFile(atPath: certificate), FileManager.default.isReadableFile(atPath: key)
            {
                return TLSConfiguration(certificateChainFile: certificate, privateKeyFile: key)
            }
        }
        return nil
    }

    /// The node's configuration.
    package func configuration(port: Int) -> NodeConfiguration {
        var configuration = NodeConfiguration()
        configuration.cell = "dev"
        configuration.node = "dev-1"
        configuration.dataDirectory = directory.appendingPathComponent("store").path
        configuration.store.directory = configuration.dataDirectory
        configuration.store.minimumFreeBytes = 64 << 20
        configuration.archiveGatheringTime = .seconds(1)
        configuration.listeners = [.init(host: host, port: port, tls: nil)]
        if let tls {
            configuration.listeners.append(.init(host: host, port: port == 0 ? 0 : port + 1, tls: tls))
        }
        configuration.accounts = profiles.compactMap { profile in
            AccountID(profile.account).map {
                .init(id: $0, keys: [.init(id: profile.accessKeyID, secret: profile.secret)])
            }
        }
        if adminToken != nil { configuration.adminAccess.users = [.admin(tokenFile: Self.tokenFile(in: directory))] }
        configuration.endpoints.sealing = sealing
        configuration.encryption = EncryptionSettings(rootKey: .file(rootKeyFile))
        configuration.endpoints.allowedNetworks = ["127.0.0.0/8", "::1"].compactMap(AddressGuard.network)
        let identities = directory.appendingPathComponent("identities.json").path
        if FileManager.default.fileExists(atPath: identities) {
            let key = directory.appendingPathComponent("identities.key").path
            let hasKey = FileManager.default.fileExists(atPath: key)
            configuration.identities = .init(file: identities, sealingKeyFile: hasKey ? key : nil)
        }
        let links = zip(profiles, linkCodes).map {
            ConsoleSettings.Link(code: $1, accessKeyID: $0.accessKeyID, secret: $0.secret)
        }
        configuration.console = ConsoleSettings(links: links)
        configuration.logLevel = logLevel
        configuration.fitIntoMemory()
        configuration.stopTimeout = .seconds(3)
        return configuration
    }

    /// The AWS profiles in a data directory.
    package static func profileFiles(in directory: URL) -> (config: URL, credentials: URL) {
        (directory.appendingPathComponent("aws/config"), directory.appendingPathComponent("aws/credentials"))
    }

    package func writeProfiles(endpoint: String) throws {
        let files = Self.profileFiles(in: directory)
        let folder = files.config.deletingLastPathComponent()
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        // Otherwise, version 1 of the `aws` command fetches values that begin with http://, such as the URL of a webhook.
        let config = profiles.map { profile in
            "[profile \(profile.name)]\nregion = \(Self.region)\noutput = json\nendpoint_url = \(endpoint)\n"
                + "cli_follow_urlparam = false\nretry_mode = standard\nmax_attempts = 10\n"
        }
        let credentials = profiles.map { profile in
            "[\(profile.name)]\naws_access_key_id = \(profile.accessKeyID)\naws_secret_access_key = \(profile.secret)\n"
        }
        try Self.write(Data(config.joined(separator: "\n").utf8), to: files.config)
        try Self.write(Data(credentials.joined(separator: "\n").utf8), to: files.credentials)
    }

    /// The URL of plain HTTP for clients on this machine.
    package func endpoint(of node: RunningNode) -> String {
        "http://\(clientHost):\(node.listeners.servers[0].port)"
    }

    private var clientHost: String {
        let address: String = ["0.0.0.0": "127.0.0.1", "::": "::1"][host] ?? host
        return address.contains(":") ? "[\(address)]" : address
    }

    private func secureEndpoint(of node: RunningNode) -> String? {
        guard node.listeners.servers.count > 1 else { return nil }
        return "https://\(clientHost == "127.0.0.1" ? "localhost" : clientHost):\(node.listeners.servers[1].port)"
    }

    /// Who can use the admin API.
    private var warning: String {
        adminToken.map { "For development only. The admin API needs the token \($0)" }
            ?? "For development only: every process on this machine can use the admin API without credentials."
    }

    /// The text that `busbar dev` prints when the node is ready. `setup` is the command that sets up a terminal.
    package func instructions(_ node: RunningNode, setup: String, isTemporary: Bool) -> String {
        let http: String = endpoint(of: node)
        let https: String =
            secureEndpoint(of: node) ?? "off; 'busbar dev --certs DIRECTORY' makes a certificate, and turns it on"
        let accounts: [String] = profiles.map { "\($0.name) = \($0.account)" }
        let links: [String] = zip(profiles, linkCodes).map { "  as \($0.name)   \(http)/console/#/link/\($1)" }
        let data: String =
            isTemporary
            ? "The data is deleted when the node stops."
            : "Encrypted data and its backups are useless without \(rootKeyFile)."
        return """

            Busbar is running. Accounts: \(accounts.joined(separator: ", ")).
              HTTP   \(http)   (health and metrics: \(http)/readyz, \(http)/metrics)
              HTTPS  \(https)
            \(warning)
            \(data)

            Web console:
            \(links.joined(separator: "\n"))

            In another terminal:
              \(setup)
            and then for example:
              aws --profile b sqs list-queues
              aws --profile a events list-event-buses

            """
    }

    /// What `busbar dev --json` prints when the node is ready.
    package func report(_ node: RunningNode) -> JSONValue {
        let http: String = endpoint(of: node)
        let accounts: [JSONObject.Member] = zip(profiles, linkCodes).map { profile, code in
            let fields: JSONObject = [
                "id": .string(profile.account), "accessKeyId": .string(profile.accessKeyID),
                "secretAccessKey": .string(profile.secret), "console": .string("\(http)/console/#/link/\(code)"),
            ]
            return JSONObject.Member(key: profile.name, value: .object(fields))
        }
        return .object([
            "endpoint": .string(http), "secureEndpoint": secureEndpoint(of: node).map(JSONValue.string) ?? .null,
            "region": .string(Self.region), "data": .string(directory.path), "accounts": .object(JSONObject(accounts)),
            "adminToken": adminToken.map(JSONValue.string) ?? .null,
        ])
    }

    private static func write(_ data: Data, to file: URL) throws {
        try data.write(to: file, options: .atomic)
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: file.path)
    }
}

extension NodeConfiguration {
    package static func level(_ name: String) -> Logger.Level? {
        Logger.Level(rawValue: name)
    }
}
