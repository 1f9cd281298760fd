import SigV4

extension SigV4Digest {
    func sha256(of message: [UInt8]) -> [UInt8] {
        var result = [UInt8](repeating: 0, count: 32)
        result.withUnsafeMutableBytes { result in message.withUnsafeBytes { sha256($0, into: result) } }
        return result
    }

    func hmac(of message: [UInt8], key: [UInt8]) -> [UInt8] {
        var result = [UInt8](repeating: 0, count: 32)
        result.withUnsafeMutableBytes { result in
            key.withUnsafeBytes { key in message.withUnsafeBytes { hmacSHA256(key: key, message: $0, into: result) } }
        }
        return result
    }

    /// The first half of the SHA-256 of a message.
    package func fingerprint(of message: [UInt8]) -> UInt128 {
        var halves: (UInt128, UInt128) = (0, 0)
        withUnsafeMutableBytes(of: &halves) { result in message.withUnsafeBytes { sha256($0, into: result) } }
        return UInt128(bigEndian: halves.0)
    }
}

extension [UInt8] {
    /// Compares in a time that depends only on the lengths.
    func equalsInConstantTime(_ other: [UInt8]) -> Bool {
        count == other.count && zip(self, other).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }
}
