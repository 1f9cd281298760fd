import SansIO
import StorePorts

/// Decrypts rows for commands that work on the files of a stopped node. Values that are not encrypted pass unchanged.
package struct OfflineReader {
    private let values: ValueCipher

    package init(storeKey: [UInt8], cipher: any CipherPort, compressor: (any CompressionPort)? = nil) {
        values = ValueCipher(cipher, storeKey: storeKey, compressor: compressor)
    }

    /// Nil if the value fails authentication, or is under a customer key.
    package func open(_ value: [UInt8], at location: ValueLocation) -> [UInt8]? {
        value.withUnsafeBytes(StoredPayload.isEncrypted) ? try? values.decrypt(value, at: location).bytes : value
    }
}
