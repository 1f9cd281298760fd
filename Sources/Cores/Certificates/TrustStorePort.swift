import SansIO

/// What a node shows to its peers, and what it accepts from them. Calls may come from any thread.
package protocol TrustStorePort: Sendable {
    /// The node's certificate, and its intermediates.
    var ownChain: [Certificate] { get }
    var roots: [Certificate] { get }
    /// The lists in the node's own files.
    var ownLists: [CRL] { get }
    /// The latest version of each list in the files of the node and of its cell.
    var lists: [CRL] { get }
    /// Increases whenever the node takes other files or lists into use.
    var reloads: UInt64 { get }
    var incarnations: IncarnationTable { get }

    /// Verifies the chain of a peer, leaf first, with the present roots and lists.
    func verify(_ chain: [Certificate], now: Timestamp) throws(CertificateFault)
    /// Signs a message with the node's key.
    func sign(_ message: [UInt8]) throws(CertificateFault) -> NodeSignature
    /// Puts the lists that other nodes have relayed in force, also for open connections.
    func enforce(relayed lists: [CRL]) throws(CertificateFault)
    /// Refuses superseded cells from now on, also on open connections.
    func enforce(_ incarnations: IncarnationTable) throws(CertificateFault)
}

/// A signature, and the chain that the node had when it signed.
package struct NodeSignature: Sendable {
    package let bytes: [UInt8]
    package let chain: [Certificate]

    package init(bytes: [UInt8], chain: [Certificate]) {
        self.bytes = bytes
        self.chain = chain
    }
}
