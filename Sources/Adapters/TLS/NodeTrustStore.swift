import SansIO
import Synchronization

/// The `TrustStorePort` of production. It follows a ``CertificateStore``.
package final class NodeTrustStore: TrustStorePort {
    private struct Contents {
        let reloads: UInt64
        let ownChain: [Certificate]
        let roots: [Certificate]
        let ownLists: [CRL]
        let lists: [CRL]
    }

    package let store: CertificateStore
    private let cached: Mutex<Contents?> = Mutex(nil)

    package init(_ store: CertificateStore) { self.store = store }

    private var contents: Contents {
        // Read first, so that a reload in between only causes one more conversion.
        let reloads: UInt64 = reloads
        if let known = cached.withLock({ $0 }), known.reloads == reloads { return known }
        let present: Contents = Contents(
            reloads: reloads,
            ownChain: store.ownChain.map(Certificate.init),
            roots: store.authorities.map(Certificate.init),
            ownLists: store.ownRevocationLists.map(CRL.init),
            lists: store.revocationLists.map(CRL.init)
        )
        cached.withLock { $0 = present }
        return present
    }

    package var ownChain: [Certificate] { contents.ownChain }
    package var roots: [Certificate] { contents.roots }
    package var ownLists: [CRL] { contents.ownLists }
    package var lists: [CRL] { contents.lists }
    package var reloads: UInt64 { store.status.reloads }
    package var incarnations: IncarnationTable { store.incarnations }

    package func verify(_ chain: [Certificate], now: Timestamp) throws(CertificateFault) {
        _ = try translating { try ChainVerifier(store).verify(chain.map(\.openSSL), usage: .client, now: now) }
    }

    package func sign(_ message: [UInt8]) throws(CertificateFault) -> NodeSignature {
        try translating {
            let signer: NodeSigner = try NodeSigner(anyKeyOf: store)
            return NodeSignature(bytes: try signer.sign(message), chain: signer.chain.map(Certificate.init))
        }
    }

    package func enforce(relayed lists: [CRL]) throws(CertificateFault) {
        try translating { try store.use(relayedRevocationLists: lists.map(\.openSSL)) }
    }

    package func enforce(_ incarnations: IncarnationTable) throws(CertificateFault) {
        try translating { try store.use(incarnations) }
    }
}
