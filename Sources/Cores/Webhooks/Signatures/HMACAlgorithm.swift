import SigV4

/// The hash function of a signature. The raw value is that of the setting `Algorithm`.
package enum HMACAlgorithm: String, Sendable {
    case sha1, sha256, sha512

    package var byteCount: Int {
        switch self {
        case .sha1: 20
        case .sha256: 32
        case .sha512: 64
        }
    }

    func signature(of message: [UInt8], key: [UInt8], digest: any SigV4Digest) throws(WebhookRefusal) -> [UInt8] {
        if self == .sha256 { return digest.hmac(of: message, key: key) }
        guard let signature = (digest as? any WebhookDigest)?.hmac(self, of: message, key: key) else {
            throw WebhookRefusal(.unavailable, "The node cannot compute an HMAC with \(rawValue).")
        }
        return signature
    }
}

/// A digest that also has the hash functions which SigV4 does not need.
package protocol WebhookDigest: SigV4Digest {
    /// Nil if the system's cryptography library refuses the algorithm.
    func hmac(_ algorithm: HMACAlgorithm, of message: [UInt8], key: [UInt8]) -> [UInt8]?
}
