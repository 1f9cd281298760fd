import EventModel
import SansIO
import ServiceKit
import StorePorts

/// Finds what a restored store has against the node that is to serve it.
package struct ServingCheck {
    private let trust: any TrustStorePort
    private let certificates: any CertificatePort

    /// `trust` has the node's files and the cell's shared lists. It gets the store's relayed lists too.
    package init(trust: any TrustStorePort, certificates: any CertificatePort) {
        self.trust = trust
        self.certificates = certificates
    }

    /// Why the node would not serve. `members` are those that it waits for before its cell forms.
    package func obstacles(with store: any OfflineStore, members: [String], now: Timestamp) throws -> [String] {
        guard let own = trust.ownChain.first?.identity.uris.first.flatMap({ NodeIdentity(uri: $0) }) else {
            return ["the certificate for peers names no node"]
        }
        var lists: RevocationSet = RevocationSet(using: certificates)
        for row in try store.configuration(prefix: "edge-crl/") {
            lists.insert(try EdgeRevocations(String(decoding: row.value, as: UTF8.self), using: certificates))
        }
        try trust.enforce(relayed: lists.inForce)
        var obstacles: [String] = []
        if try isRevokedInRegistry(own, store) == true || isOwnCertificateRevoked(now: now) {
            obstacles.append("\(own.node) is revoked, so its peers and its own cell would refuse it")
        }
        let revoked: [String] = try members.filter { name in
            guard name != own.node, let other = NodeIdentity(authority: own.authority, cell: own.cell, node: name)
            else { return false }
            // Only the issuing cell has records. The lists cannot tell whether a revoked name was invited again.
            return try isRevokedInRegistry(other, store)
                ?? lists.lists.contains { $0.names.cutoff(for: other.uri + "#revoked") != nil }
        }
        if !revoked.isEmpty {
            obstacles.append(
                "it would wait for revoked members: \(revoked.joined(separator: ", ")). Leave only \(own.node) in `cell.members`"
            )
        }
        return obstacles
    }

    /// Nil if the store has no record of the node.
    private func isRevokedInRegistry(_ node: NodeIdentity, _ store: any OfflineStore) throws -> Bool? {
        guard let record = try store.value(at: "enrolled-node/\(node.cell)/\(node.node)") else { return nil }
        return try JSONValue(parsing: record).object?["revoked"] != nil
    }

    /// A certificate that has only expired is renewed after the start, and the configuration is refused for any other fault.
    private func isOwnCertificateRevoked(now: Timestamp) -> Bool {
        do throws(CertificateFault) {
            try trust.verify(trust.ownChain, now: now)
            return false
        } catch {
            return error.code == .revoked
        }
    }
}
