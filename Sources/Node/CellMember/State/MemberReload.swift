import AdminAPI
import EventModel
import Gateway
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import SansIO
import TLS
import Transport

/// What a member of a cell takes from its files for itself, in every role: certificates, admin users and its last good configuration.
struct MemberReload: Sendable {
    /// The configuration with which the process continues after it steps down.
    private(set) var lastGood: LoadedConfiguration
    /// The member's own settings for its next term as the leader.
    private(set) var configuration: NodeConfiguration
    private var own: LocalReload
    private let peers: CertificateStore
    private let listeners: [CertificateStore]
    private var knownReloads: Int = 0

    init(_ loaded: LoadedConfiguration, running: NodeConfiguration, _ own: LocalReload, peers: CertificateStore) {
        (lastGood, configuration, self.own, self.peers) = (loaded, running, own, peers)
        listeners = own.listeners.certificates
        keep()
    }

    /// Reads the configuration file. Returns nil if it is not readable as a whole.
    mutating func run(_ report: inout ReloadReport) -> ConfigurationFile.Reading? {
        let reading = own.run(&report)
        defer { keep() }
        report.needsRestart.removeAll(where: SharedSettings.covers)
        guard let loaded = try? LoadedConfiguration(lastGood.file) else { return reading }
        configuration.identities = loaded.configuration.identities
        guard !report.needsRestart.contains(where: { SettingDeclaration.of($0)?.reload == .fixed }) else {
            return reading
        }
        let peers = configuration.cluster?.peers
        (lastGood, configuration) = (loaded, loaded.configuration)
        if let peers { configuration.cluster?.peers = peers }
        return reading
    }

    private func keep() { LastGoodConfiguration.keep(lastGood, adminAccess: own.listeners.gate.accessInForce) }

    /// Counts the changes of certificates and revocation lists.
    var certificateReloads: Int { ([peers] + listeners).reduce(0) { $0 + Int($1.status.reloads) } }

    /// Certificates change without a reload, and those of the last good configuration must not expire.
    mutating func noteRenewedCertificates() {
        guard knownReloads != certificateReloads else { return }
        knownReloads = certificateReloads
        lastGood = LoadedConfiguration.restore(lastGood.file, from: lastGood.snapshot.contents) ?? lastGood
        keep()
    }

    /// Tells whether the certificate in use covers an account.
    var coverage: (AccountID) -> Bool { own.coverage }

    var hasGatewayCertificate: Bool {
        guard let own = peers.ownChain.first, let domain = configuration.cluster?.trustDomain else { return false }
        return GatewayProtocol.isGateway(own.identity, trustDomain: domain)
    }

    /// The revocation lists in the member's files and those of edge CAs, as entries of the cell state.
    var revocationLists: [String: String] {
        SharedRevocations.peers.entries(for: peers.ownRevocationLists + peers.relayedRevocationLists, now: .system)
            .merging(SharedRevocations.clients.entries(for: listeners.flatMap(\.ownRevocationLists), now: .system)) {
                $1
            }
    }

    func useRevocationLists(of state: CellState) throws {
        let event = CertificateEvent.reloaded("the revocation lists of the cell")
        if try peers.use(sharedRevocationLists: SharedRevocations.peers.lists(in: state)) { own.onEvent(event, true) }
        let lists = SharedRevocations.clients.lists(in: state)
        for store in listeners where try store.use(sharedRevocationLists: lists) { own.onEvent(event, false) }
    }
}
