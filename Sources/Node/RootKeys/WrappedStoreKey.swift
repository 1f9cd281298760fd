import EmbeddedStore
import EventModel
import StorePorts

/// The store key, encrypted with the root key. It is one row, so a rotation is atomic, and replicas and backups have it.
package struct WrappedStoreKey: Equatable, Sendable {
    package static let row: String = "encryption/root"

    /// The ``StoreKey/id``, which is also the associated data of the ciphertext.
    package let keyID: String
    /// The ``RootKeySource/kind``.
    let holder: String
    /// The root key, for operators.
    package let rootKey: String
    let ciphertext: String
    /// When it was wrapped, in RFC 3339.
    package let time: String

    package var encoded: [UInt8] {
        JSONValue.object([
            "keyId": .string(keyID), "holder": .string(holder), "rootKey": .string(rootKey),
            "ciphertext": .string(ciphertext), "time": .string(time),
        ]).bytes
    }
}

extension WrappedStoreKey {
    package init(decoding bytes: [UInt8]) throws(RootKeyFailure) {
        guard let object = (try? JSONValue(parsing: bytes))?.object, let id = object["keyId"]?.string,
            let holder = object["holder"]?.string, let rootKey = object["rootKey"]?.string,
            let ciphertext = object["ciphertext"]?.string, let time = object["time"]?.string
        else { throw RootKeyFailure("the record of the store key is malformed") }
        self.init(keyID: id, holder: holder, rootKey: rootKey, ciphertext: ciphertext, time: time)
    }

    /// Reads it from a closed store or a backup, without changing a file. Nil if that is not encrypted.
    package static func read(in directory: String) throws -> WrappedStoreKey? {
        try ReadOnlyRows.configuration(row, in: directory).map { try WrappedStoreKey(decoding: $0.value) }
    }
}
