import Foundation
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

    private let layout: JoinLayout
    private let token: JoinToken
    private let isResumed: Bool

    /// Checks that the machine has no node yet. `layout` is that of ``JoinLayout/init(enrolledAt:data:)``.
    package init(_ token: JoinToken, layout: JoinLayout) throws {
        try layout.checkUnused()
        guard !(layout.folder + "/").hasPrefix(layout.data + "/") else {
            throw JoinFailure("--config must be outside the data directory, because the root key is written beside it")
        }
        (self.token, self.layout) = (token, layout)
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
        try layout.write(keys.api.utf8, to: layout.beside("api.key"))
        let peers = CertificateFiles(
            certificateChainFile: layout.certificate,
            privateKeyFile: layout.key,
            authorityFiles: [layout.roots],
            revocationListFiles: [layout.inData("revocations.pem")]
        )
        let api = CertificateFiles(
            certificateChainFile: layout.inData("api.pem"),
            privateKeyFile: layout.beside("api.key")
        )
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
    package func found(_ cell: CellFounding, keyRing: String) throws -> [String] {
        let missing = cell.secretFiles.filter { !FileManager.default.fileExists(atPath: $0) }
        for path in missing { try layout.write((SealingKey.generate() + "\n").utf8, to: path) }
        try layout.write(GossipKeyRing(keyRing).text.utf8, to: layout.inData("gossip.keys"))
        try layout.allowFounding()
        try layout.writeConfiguration(Self.heading(for: token) + cell.configuration)
        return (missing + [layout.configuration]).map { "Wrote \($0)" }
    }
}
