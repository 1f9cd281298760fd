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

    /// Encrypts a configuration row as a running node would. Nil if the cipher fails.
    package func seal(_ value: [UInt8], asRow key: String) -> [UInt8]? {
        do { return try values.encrypt(value, at: .configuration(key), under: DataKeyID(row: key)) } catch {
            return nil
        }
    }

    /// Encrypts a new value under the key of the stored one that it replaces. Nil if that one cannot be opened.
    package func seal(_ value: [UInt8], replacing stored: [UInt8], at location: ValueLocation) -> [UInt8]? {
        guard stored.withUnsafeBytes(StoredPayload.isEncrypted) else { return value }
        return try? values.encrypt(value, at: location, under: values.decrypt(stored, at: location).key)
    }
}
