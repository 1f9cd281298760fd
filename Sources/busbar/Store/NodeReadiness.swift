import Backups
import CellMember
import Foundation
import NodeSettings
import Offsite
import Replication
import SansIO
import ServiceKit
import StorePorts
import TLS

/// Finds why this machine would not serve a restored store.
struct NodeReadiness {
    let loaded: LoadedConfiguration

    func obstacles(with store: any OfflineStore) throws -> [String] {
        let node: NodeConfiguration = loaded.configuration
        let rows: [ConfigurationEntry] = try store.cellStateRows()
        var obstacles: [String] = try StoredSettings(rows: rows).configuration(for: loaded).problems
        obstacles += Set(node.allListeners.map(\.host)).sorted().filter(Self.isForeign).map {
            "it would listen at \($0), which is no address of this machine"
        }
        guard let peers = node.cluster?.peers else { return obstacles }
        let files: CertificateStore = try CertificateStore(
            files: peers.certificateFiles,
            policy: peers.certificatePolicy
        )
        if node.cellMembers != nil {
            _ = try files.use(sharedRevocationLists: SharedRevocations.peers.lists(in: CellState(rows: rows)))
        }
        let check: ServingCheck = ServingCheck(trust: NodeTrustStore(files), certificates: OpenSSLCertificates())
        return try check.obstacles(with: store, members: node.formingMembers(), now: .system) + obstacles
    }

    /// Whether the kernel refuses to bind to an IP address. Host names and ports are not judged, because they may change until the start.
    private static func isForeign(_ host: String) -> Bool {
        var hints: addrinfo = addrinfo()
        hints.ai_flags = AI_NUMERICHOST
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, nil, &hints, &list) == 0, let address = list?.pointee else { return false }
        defer { freeaddrinfo(list) }
        let descriptor: Int32 = socket(address.ai_family, address.ai_socktype, 0)
        guard descriptor >= 0 else { return errno == EAFNOSUPPORT }
        defer { close(descriptor) }
        return bind(descriptor, address.ai_addr, address.ai_addrlen) != 0 && errno == EADDRNOTAVAIL
    }
}
