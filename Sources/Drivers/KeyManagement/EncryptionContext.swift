import Authorization
import SansIO

/// Pairs of texts to which a ciphertext is bound. Their order does not matter.
package struct EncryptionContext {
    private let pairs: [(key: String, value: String)]

    package init(_ pairs: [(key: String, value: String)]) {
        self.pairs = pairs.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
    }

    /// The condition keys of a request that encrypts or decrypts with this context.
    package var conditionKeys: ConditionValues {
        var keys: ConditionValues = pairs.map { ("kms:EncryptionContext:\($0.key)", [$0.value]) }
        keys.append(("kms:EncryptionContextKeys", pairs.map(\.key)))
        keys.append(("kms:EncryptionAlgorithm", ["SYMMETRIC_DEFAULT"]))
        return keys
    }

    /// Each text has its length before it, so that different contexts have different bytes.
    var bytes: [UInt8] {
        var bytes: [UInt8] = []
        for text in pairs.flatMap({ [$0.key, $0.value] }) {
            bytes.appendInteger(UInt32(text.utf8.count))
            bytes += text.utf8
        }
        return bytes
    }
}
