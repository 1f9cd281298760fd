import Backups
import EventModel
import Replication
import SansIO
import Simulation

/// All that a node has on its disk besides the store.
struct NodeFiles: Equatable {
    var identity: NodeIdentity
    let role: AuthorityKind
    var credentials: NodeCredentialSet
    var peerKey: String
    var apiKey: String?
    /// The contents of the configured files.
    var secrets: [Secret]
    /// The hosts of the issuing cell when the configuration was written: the seeds, and the registrar.
    var seeds: [String]
    var held: HeldSecrets = HeldSecrets()
    var issuers: IssuerAddresses = IssuerAddresses()
    /// The shared settings in the configuration file.
    var settings: [Setting] = []
    /// Those in the configuration of an edge.
    var accounts: [AccountID] = []
    /// The `uplink.retentionHours` of an edge.
    var retentionHours: Int?
    /// The cells that the configuration lists as its group.
    var listedCells: [String] = []
    /// In an escrow, the record of the group.
    var group: GroupRecord?
    /// The kit of which this machine has a record, and the recovery that has made its store.
    var kit: KitRecipient?
    var recovery: Recovery?

    var isIssuing: Bool { configured(.nodeAuthority) != nil }

    func configured(_ kind: Secret.Kind) -> Secret? { secrets.first { $0.kind == kind } }

    /// The secret that is in force.
    func present(_ kind: Secret.Kind) -> Secret? { configured(kind).map(held.present) }

    /// Those that may open the store, the present one first.
    var rootKeys: [String] { [present(.rootKey), configured(.rootKey)].compactMap { $0?.key } + held.rootKeys }
}

/// The ports on the files of a running process.
///
/// `@unchecked Sendable`: a world has one thread.
final class ProcessFiles: CredentialFilesPort, SecretsPort, AuthorityPort, @unchecked Sendable {
    let trust: ModelTrustStore
    private(set) var listenerChain: [Certificate]?
    private(set) var contents: NodeFiles {
        didSet {
            host.files = contents
            if oldValue.held.version != contents.held.version { presentSecrets = nil }
        }
    }
    /// The accounts for which its certificate speaks.
    private(set) var scope: AccountScope = AccountScope()
    private var presentSecrets: [Secret]?

    private unowned let host: Host
    private let certificates: ModelCertificates

    init(_ contents: NodeFiles, on host: Host) throws {
        self.contents = contents
        self.host = host
        certificates = host.installation.certificates
        trust = ModelTrustStore(certificates)
        try reload()
        trust.enforce(host.incarnations)
    }

    private func reload() throws {
        try trust.load(contents.credentials.peers, now: host.machine.now)
        scope = AccountScope(trust.ownChain[0].identity, trustDomain: Installation.trustDomain)
        listenerChain = try contents.credentials.api.map { try certificates.certificates(in: $0, name: "api.pem") }
    }

    private func write(_ edit: (inout NodeFiles) throws -> Void) throws {
        var next: NodeFiles = contents
        try edit(&next)
        guard next != contents else { return }
        guard !host.isDiskFailing else { throw JoinFailure("the disk fails") }
        contents = next
        host.installation.changes += 1
    }

    /// The secret that is in force. Checkers ask often, and each look-up takes a digest.
    func present(_ kind: Secret.Kind) -> Secret? {
        presentSecrets = presentSecrets ?? contents.secrets.map(contents.held.present)
        return presentSecrets?.first { $0.kind == kind }
    }

    func key(_ use: KeyUse) throws -> String {
        guard let key = use == .peer ? contents.peerKey : contents.apiKey else { throw JoinFailure("it has no key") }
        return key
    }

    func present() -> EdgeCredentials { contents.credentials.peers }

    func install(_ credentials: NodeCredentialSet, keepingRoots: Bool, now: Timestamp) throws {
        var next: NodeCredentialSet = credentials
        if keepingRoots { next.peers.roots = present().roots }
        next.api = next.api ?? contents.credentials.api
        if next != contents.credentials {
            try ModelTrustStore.check(next.peers, key: contents.peerKey, certificates, now: now)
            try write { $0.credentials = next }
        }
        try reload()
    }

    func add(roots: String) throws -> Bool {
        let new: [Certificate] = try certificates.certificates(in: roots, name: "roots").filter {
            !trust.roots.contains($0)
        }
        try write { $0.credentials.peers.roots += new.map(\.pem).joined() }
        try reload()
        return !new.isEmpty
    }

    func issuers() -> IssuerAddresses { contents.issuers }

    func keep(_ issuers: IssuerAddresses) throws { try write { $0.issuers = issuers } }

    func memberHosts() -> [String] { host.site?.seats.map(\.endpoint.host) ?? [] }

    func load() -> HeldSecrets { contents.held }

    func save(_ secrets: HeldSecrets) throws { try write { $0.held = secrets } }

    func inventory() -> SecretInventory {
        var inventory: SecretInventory = SecretInventory()
        inventory.entries = contents.secrets.map { .init($0, user: $0.kind == .adminToken ? Installation.admin : nil) }
        return inventory
    }

    func configured(_ kind: Secret.Kind) -> Secret? { contents.configured(kind) }

    func apply(_ edit: TrustEdit) throws {
        let peers: EdgeCredentials = present()
        try write {
            $0.credentials.peers.roots = try edit.roots(editing: peers.roots, certificates: certificates) ?? peers.roots
            $0.credentials.peers.revocationLists =
                try edit.lists(editing: peers.revocationLists, certificates: certificates) ?? peers.revocationLists
        }
        try reload()
    }

    func makeRootKey() -> String { host.installation.tools.cipher.makeRootKey() }

    func load(_ kind: AuthorityKind) throws -> HeldAuthority { try contents.authority(kind, certificates) }
}

extension NodeFiles {
    func authority(_ kind: AuthorityKind, _ certificates: ModelCertificates) throws -> HeldAuthority {
        guard let own = configured(kind == .node ? .nodeAuthority : .edgeAuthority) else {
            throw JoinFailure("the node has no \(kind.rawValue) CA")
        }
        return try held.authority(for: own, certificates: certificates)
    }
}

extension ModelTrustStore {
    func load(_ files: EdgeCredentials, now: Timestamp) throws {
        try load(chain: files.chain, roots: files.roots, lists: files.revocationLists, now: now)
    }

    /// Throws unless a node could start with these files.
    static func check(_ files: EdgeCredentials, key: String, _ certificates: ModelCertificates, now: Timestamp) throws {
        let trial: ModelTrustStore = ModelTrustStore(certificates)
        try trial.load(files, now: now)
        try trial.verify(trial.ownChain, now: now)
        guard try trial.ownChain[0].keyID == certificates.id(ofKey: key) else {
            throw JoinFailure("the certificate is for another key")
        }
    }
}
