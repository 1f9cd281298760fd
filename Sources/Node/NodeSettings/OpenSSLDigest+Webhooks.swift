import COpenSSL
import ClientSettings
import Webhooks

extension OpenSSLDigest: WebhookDigest {
    package func hmac(_ algorithm: HMACAlgorithm, of message: [UInt8], key: [UInt8]) -> [UInt8]? {
        let function: OpaquePointer? =
            switch algorithm {
            case .sha1: EVP_sha1()
            case .sha256: EVP_sha256()
            case .sha512: EVP_sha512()
            }
        var result = [UInt8](repeating: 0, count: algorithm.byteCount)
        guard HMAC(function, key, Int32(key.count), message, message.count, &result, nil) != nil else {
            // TLS on this thread reads the same error queue.
            ERR_clear_error()
            return nil
        }
        return result
    }
}
