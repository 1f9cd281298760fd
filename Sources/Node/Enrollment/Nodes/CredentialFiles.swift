import NodeSettings
import NodeSupport
import SansIO
import Synchronization
import TLS

/// The certificate files of an enrolled node or edge, and the stores that use them.
final class CredentialFiles: CredentialFilesPort {
    /// What the stores have reported when they took new files.
    struct Events: Sendable {
        var peers: [CertificateEvent] = []
        var listeners: [CertificateEvent] = []
    }

    /// The part of the node's record of its cell that has the members' addresses.
    private struct Members: JSONRecord {
        var present: [String: String]
    }

    let peers: CertificateStore
    /// The stores of the listeners that show the renewed certificate.
    let listeners: [CertificateStore]
    private let dataDirectory: String?
    private let events: Mutex<Events> = Mutex(Events())

    init(peers: CertificateStore, listeners: [CertificateStore] = [], dataDirectory: String? = nil) {
        self.peers = peers
        self.listeners = listeners
        self.dataDirectory = dataDirectory
    }

    /// The events since the last call.
    func takeEvents() -> Events {
        events.withLock { kept in
            defer { kept = Events() }
            return kept
        }
    }

    var listenerChain: [Certificate]? { listeners.first?.ownChain.map(Certificate.init) }

    func key(_ use: KeyUse) throws -> String {
        try TextFile.read((use == .peer ? peers : listeners.first)?.files.privateKeyFile ?? "")
    }

    func present() throws -> EdgeCredentials {
        let files: CertificateFiles = peers.files
        return EdgeCredentials(
            chain: try TextFile.read(files.certificateChainFile ?? ""),
            roots: try TextFile.read(files.authorityFiles.first ?? ""),
            revocationLists: try TextFile.read(files.revocationListFiles.first ?? "")
        )
    }

    func install(_ received: NodeCredentialSet, keepingRoots: Bool, now: Timestamp) throws {
        // A member that becomes the leader may reissue its certificate while its renewal writes the same files.
        try EdgeCredentials.writing.withLock { _ in
            var credentials: NodeCredentialSet = received
            if keepingRoots { credentials.peers.roots = try TextFile.read(peers.files.authorityFiles.first ?? "") }
            // A file that cannot be read is written anew.
            let api: String? = try? listeners.first?.files.certificateChainFile.map { try TextFile.read($0) }
            guard (try? present()) != credentials.peers || credentials.api ?? api != api else { return }
            try credentials.install(in: peers.files, api: listeners.first?.files, now: now)
        }
        reload()
    }

    func add(roots: String) throws -> Bool {
        let isNew: Bool = try EdgeCredentials.writing.withLock { _ in
            try EdgeCredentials.add(roots: roots, to: peers.files.authorityFiles.first ?? "")
        }
        if isNew { reload() }
        return isNew
    }

    private func reload() {
        let new: Events = Events(peers: peers.reload(), listeners: listeners.flatMap { $0.reload() })
        events.withLock {
            $0.peers += new.peers
            $0.listeners += new.listeners
        }
    }

    private var issuersFile: String { (peers.files.certificateChainFile ?? "") + ".issuers" }

    /// The file only adds to the configured addresses, and the next renewal writes it anew.
    func issuers() -> IssuerAddresses {
        (try? TextFile.read(issuersFile)).flatMap { IssuerAddresses(json: Array($0.utf8)) } ?? IssuerAddresses()
    }

    func keep(_ issuers: IssuerAddresses) throws {
        try DurableFile.write(String(decoding: issuers.jsonBytes, as: UTF8.self), to: issuersFile)
    }

    func memberHosts() -> [String] {
        guard let dataDirectory, let text = try? TextFile.read("\(dataDirectory)/\(JoinLayout.membersFile)") else {
            return []
        }
        return Members(json: Array(text.utf8))?.present.values.sorted().compactMap { NodeEndpoint(text: $0)?.host }
            ?? []
    }
}
