import COpenSSL
import Checksums
import SigV4

/// SHA-256 and HMAC-SHA-256 with OpenSSL.
///
/// The caller guarantees 32 bytes at `result` (``SigV4Digest``); the pointers are not kept. OpenSSL fails only without memory. The
/// process ends then, because a signature must not be compared with a hash that does not exist.
package struct OpenSSLDigest: SigV4Digest, Sendable {

    package init() {}
    package func sha256(_ message: UnsafeRawBufferPointer, into result: UnsafeMutableRawBufferPointer) {
        let done = busbar_evp_sha256(message.baseAddress, message.count, result.baseAddress)
        precondition(done == 1, "OpenSSL cannot compute SHA-256")
    }

    package func sha256(together messages: () -> [[UInt8]]) -> [SHA256Hash] {
        guard SHA256Lanes.isFaster else { return [] }
        let first = Array(messages().prefix(SHA256Lanes.count))
        let (total, longest) = (first.reduce(0) { $0 + $1.count }, first.map(\.count).max() ?? 0)
        return total >= SHA256Lanes.minimum * longest ? SHA256Lanes.digests(of: first).map { SHA256Hash($0) } : []
    }

    package func hmacSHA256(
        key: UnsafeRawBufferPointer,
        message: UnsafeRawBufferPointer,
        into result: UnsafeMutableRawBufferPointer
    ) {
        let done = busbar_hmac_sha256(
            key.baseAddress,
            key.count,
            message.baseAddress,
            message.count,
            result.baseAddress
        )
        precondition(done == 1, "OpenSSL cannot compute HMAC-SHA-256")
    }
}

extension OpenSSLDigest {
    package static func sha256(_ message: [UInt8]) -> [UInt8] {
        var result = [UInt8](repeating: 0, count: 32)
        _ = SHA256(message, message.count, &result)
        return result
    }
}
