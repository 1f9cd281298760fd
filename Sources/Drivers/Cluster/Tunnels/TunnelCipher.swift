import SansIO

/// One end of a mutual TLS connection without a socket: OpenSSL in production, a model in the simulator.
public protocol TunnelCipher: AnyObject {
    /// Creates the end that opens a tunnel, or the one that accepts it, with the node's current certificate.
    typealias Factory = (_ isClient: Bool) throws -> any TunnelCipher

    /// The verified certificate of the other end; nil until the handshake is complete.
    var peer: CertificateIdentity? { get }

    /// Whether this node's certificate was replaced since the handshake.
    var hasFormerCertificate: Bool { get }

    /// Takes bytes of the other end, and returns the plaintext that they complete. Without bytes, it starts the handshake.
    func decrypt(_ bytes: [UInt8]) throws -> [UInt8]

    /// Adds plaintext to the output. The handshake must be complete.
    func encrypt(_ bytes: [UInt8]) throws

    /// Removes and returns the bytes for the other end.
    func takeOutput() -> [UInt8]

    /// Throws if the certificate of the other end has expired, was revoked, or has lost its authority.
    func revalidate() throws
}
