import SansIO

/// The first 16 bytes of a SHA-256 digest: short enough for every datagram, and long enough that nobody can find a
/// second text with the same digest.
public struct Digest128: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Bytes 0 to 7, big-endian.
    public var high: UInt64
    /// Bytes 8 to 15, big-endian.
    public var low: UInt64

    /// Creates a digest from its halves.
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// 32 hexadecimal digits.
    public var description: String { Hexadecimal.text(high) + Hexadecimal.text(low) }

    /// Orders by the bytes.
    public static func < (left: Digest128, right: Digest128) -> Bool {
        (left.high, left.low) < (right.high, right.low)
    }
}

/// Identifies a node on the wire: the digest of the URI of its identity.
public struct NodeKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The digest of the URI's UTF-8 bytes.
    public var digest: Digest128

    /// Creates a key.
    public init(_ digest: Digest128) {
        self.digest = digest
    }

    /// The digits of the digest.
    public var description: String { digest.description }

    /// Orders by digest.
    public static func < (left: NodeKey, right: NodeKey) -> Bool { left.digest < right.digest }
}

/// Identifies a certificate on the wire: the digest of the leaf certificate's DER bytes.
public struct CertificateFingerprint: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The digest of the certificate.
    public var digest: Digest128

    /// Creates a fingerprint.
    public init(_ digest: Digest128) {
        self.digest = digest
    }

    /// The digits of the digest.
    public var description: String { digest.description }

    /// Orders by digest.
    public static func < (left: CertificateFingerprint, right: CertificateFingerprint) -> Bool {
        left.digest < right.digest
    }
}
