import Foundation
import Glibc
import SansIO
import TLS

/// Makes the keys of a node that gets its certificates with a token, and writes both. The configuration comes last, so an
/// interrupted join can be repeated.
package struct NodeInstaller {
    /// The private keys as PEM text.
    package struct Keys: Codable, Equatable {
        package var peer: String
        package var api: String
    }

    /// They are stored before the token is spent.
    package let keys: Keys

    /// Whether the machine has this node already, which then keeps its configuration and data.
    package let isInPlace: Bool
    /// Whether the machine has been this member and was removed. Its copy of the store is outdated, and is set aside.
    private let wasRemoved: Bool
    private let peers: CertificateFiles
    /// Nil if the listeners of an existing node have a certificate from elsewhere.
    private let api: CertificateFiles?
    private let layout: JoinLayout
    private let token: JoinToken
    private let isResumed: Bool

    /// Checks that the machine has no other node. `given` is that of ``JoinLayout/init(enrolledAt:data:)``.
    package init(_ token: JoinToken, layout given: JoinLayout) throws {
        var layout: JoinLayout = given
        let existing: ConfigurationFile.Reading? = try Self.existing(token, layout)
        wasRemoved = existing != nil && !token.members.isEmpty
        if let reading = existing, !wasRemoved, let files = reading.certificateFiles,
            let key = files.privateKeyFile
        {
            layout.data = reading.configuration.dataDirectory
            layout.key = key
            isInPlace = true
            peers = files
            api = Self.listenerFiles(in: reading, at: layout.inData("api.pem"))
        } else {
            if let existing, wasRemoved { try Self.checkIsStopped(existing, layout) } else { try layout.checkUnused() }
            guard !(layout.folder + "/").hasPrefix(layout.data + "/") else {
                throw JoinFailure(
                    "--config must be outside the data directory, because the root key is written beside it"
                )
            }
            isInPlace = false
            peers = CertificateFiles(
                certificateChainFile: layout.certificate,
                privateKeyFile: layout.key,
                authorityFiles: [layout.roots],
                revocationListFiles: [layout.inData("revocations.pem")]
            )
            api = CertificateFiles(
                certificateChainFile: layout.inData("api.pem"),
                privateKeyFile: layout.beside("api.key")
            )
        }
        self.token = token
        self.layout = layout
        let file = layout.pendingKeys(of: token)
        isResumed = FileManager.default.fileExists(atPath: file)
        if isResumed {
            guard let stored = try? JSONDecoder().decode(Keys.self, from: Data(TextFile.read(file).utf8)) else {
                throw JoinFailure("\(file) cannot be read; delete it, and use a new token")
            }
            keys = stored
        } else {
            keys = Keys(peer: try SigningRequest.makeKey(), api: try SigningRequest.makeKey())
            try layout.makeDirectory(layout.folder)
            try layout.write(JSONEncoder().encode(keys), to: file)
        }
    }

    /// The machine's configuration, if it is that of the token's node.
    private static func existing(_ token: JoinToken, _ layout: JoinLayout) throws -> ConfigurationFile.Reading? {
        let node: String = "\(token.cell)/\(token.node?.name ?? "")"
        guard FileManager.default.fileExists(atPath: layout.configuration) else {
            guard token.kind == JoinToken.repeatKind else { return nil }
            throw JoinFailure(
                "the token is for the machine of \(node), but \(layout.configuration) does not exist; see --config"
            )
        }
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: layout.configuration)
        // Its certificates may be missing, expired or revoked, so the problems do not count.
        let reading: ConfigurationFile.Reading = try ConfigurationFile.read(
            TextFile.read(layout.configuration),
            file: layout.configuration,
            environment: environment
        )
        let present: String = "\(reading.configuration.cell)/\(reading.configuration.node)"
        let issuer: String = "\(token.authority)/\(token.node?.issuer ?? "")"
        guard present == node, reading.tree["peers"]?["enrolledBy"]?["cell"]?.text == issuer else {
            throw JoinFailure(
                "\(layout.configuration) exists, and the token is not for its node \(present); move it away, or name another file with --config"
            )
        }
        return reading
    }

    private static func checkIsStopped(_ former: ConfigurationFile.Reading, _ layout: JoinLayout) throws {
        guard former.configuration.dataDirectory == layout.data else {
            throw JoinFailure(
                "\(layout.configuration) has its data in \(former.configuration.dataDirectory); name that with --data"
            )
        }
        let lock: Int32 = open(layout.inData("lock"), O_RDONLY | O_CLOEXEC)
        defer { if lock >= 0 { close(lock) } }
        guard lock < 0 || flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            throw JoinFailure("the removed member still runs; first run `systemctl stop busbar@\(layout.instance)`")
        }
    }

    /// Moves the files of a removed member out of the way, and returns a line about them. The configuration goes last, so that a
    /// repeated command continues. The data directory itself may be a mount point.
    package func setAsideRemovedMember() throws -> String? {
        guard wasRemoved else { return nil }
        let folder: String = layout.inData("before-join-\(token.id)")
        func move(_ path: String, to name: String) throws {
            guard rename(path, name) == 0 else { throw DurableFile.failure(path) }
        }
        try layout.makeDirectory(layout.data)
        try layout.makeDirectory(folder)
        for name in try FileManager.default.contentsOfDirectory(atPath: layout.data)
        where !name.hasPrefix("before-join-") && name != "lost+found" {
            try move(layout.inData(name), to: "\(folder)/\(name)")
        }
        try DurableFile.syncDirectory(of: folder)
        try move(layout.configuration, to: layout.configuration + ".before-join")
        return
            "Kept the removed member's data in \(folder), and its configuration as \(layout.configuration).before-join"
    }

    private static func listenerFiles(in reading: ConfigurationFile.Reading, at path: String) -> CertificateFiles? {
        guard let named = reading.paths.first(where: { $0.path == path && $0.key.hasSuffix(".tls.certificate") }),
            let key = reading.paths.first(where: { $0.key == named.key.dropLast("certificate".count) + "key" })
        else { return nil }
        return CertificateFiles(certificateChainFile: path, privateKeyFile: key.path)
    }

    /// The first line of the configuration, by which a repeated command knows that the files are complete.
    package static func heading(for token: JoinToken) -> String {
        "# Written by `busbar join` for invitation \(token.id).\n"
    }

    package static func isComplete(_ token: JoinToken, layout: JoinLayout) -> Bool {
        (try? TextFile.read(layout.configuration))?.hasPrefix(heading(for: token)) == true
    }

    /// Deletes what this and earlier attempts have kept for a repetition.
    package static func cleanUp(_ layout: JoinLayout) {
        let names = (try? FileManager.default.contentsOfDirectory(atPath: layout.folder)) ?? []
        for path in names.map({ "\(layout.folder)/\($0)" }) where path.hasPrefix(layout.claimFile) { unlink(path) }
    }

    /// A store that trusts the roots of the token, and has no certificate.
    package func makeTrust() throws -> CertificateStore {
        try layout.trust(token.node?.roots ?? "", through: layout.pendingKeys(of: token) + ".roots")
    }

    /// Cleans up after the issuing cell has refused the token.
    package func abandon() {
        if !isResumed { unlink(layout.pendingKeys(of: token)) }
    }

    /// Writes the keys and the certificates, and returns a line about them.
    package func install(_ credentials: NodeCredentialSet) throws -> String {
        try layout.makeDirectory(layout.data)
        try layout.write(keys.peer.utf8, to: layout.key)
        if let file = api?.privateKeyFile { try layout.write(keys.api.utf8, to: file) }
        try credentials.install(in: peers, api: api, owner: layout.owner)
        // For clients on this machine.
        try DurableFile.write(
            Array(credentials.peers.roots.utf8),
            to: layout.beside("ca.pem"),
            owner: layout.owner,
            mode: 0o644
        )
        return "Wrote the keys of \(token.node?.name ?? "") to \(layout.folder), and its certificates to \(layout.data)"
    }

    /// Writes the secrets and the configuration of a cell's first node, and returns a line about each. Existing secrets are kept.
    ///
    /// `configuration` takes the place of the one of `cell`.
    package func found(_ cell: CellFounding, keyRing: String, configuration: String? = nil) throws -> [String] {
        let missing = cell.secretFiles.filter { !FileManager.default.fileExists(atPath: $0) }
        for path in missing { try layout.write((SealingKey.generate() + "\n").utf8, to: path) }
        try layout.write(GossipKeyRing(keyRing).text.utf8, to: layout.inData("gossip.keys"))
        try layout.allowFounding()
        try layout.writeConfiguration(Self.heading(for: token) + (configuration ?? cell.configuration))
        return (missing + [layout.configuration]).map { "Wrote \($0)" }
    }
}
