import EventModel
import SansIO
import ServiceKit

/// What a managed key has encrypted. Tenants store it, so the format must stay readable.
///
/// The header is authenticated: the format (1 byte), the account (12 digits), the key id (36 characters) and the version of the
/// material (4 bytes). The result of ``CipherPort/seal(_:key:associated:)`` follows.
package struct KeyCiphertext {
    private static let format: UInt8 = 1

    private let account: AccountID
    private let keyID: String
    let version: UInt32
    var sealed: [UInt8] = []

    init(under address: ResourceKey, version: UInt32) {
        account = address.account
        keyID = address.name
        self.version = version
    }

    /// Names the material that made this ciphertext. It follows from the key's id and the version, and reveals nothing.
    package var materialID: String {
        var generator = SeededGenerator(
            seed: keyID.utf8.reduce(UInt64(version)) { $0 &* 1_099_511_628_211 ^ UInt64($1) }
        )
        return (0..<32).map { _ in Hexadecimal.text([UInt8(truncatingIfNeeded: generator.next())]) }.joined()
    }

    package init?(_ bytes: [UInt8]) {
        var reader = ByteReader(bytes)
        guard reader.byte() == Self.format, let digits = reader.range(12), let id = reader.range(36),
            let version = reader.integer(UInt32.self),
            let account = AccountID(String(decoding: bytes[digits], as: UTF8.self)),
            bytes[id].allSatisfy({ $0 == UInt8(ascii: "-") || Hexadecimal.value($0) != nil })
        else { return nil }
        self.account = account
        keyID = String(decoding: bytes[id], as: UTF8.self)
        self.version = version
        sealed = Array(bytes[(id.upperBound + 4)...])
    }

    var header: [UInt8] {
        var bytes = [Self.format] + Array("\(account)\(keyID)".utf8)
        bytes.appendInteger(version)
        return bytes
    }

    package var bytes: [UInt8] { header + sealed }

    package func address(in region: String) -> ResourceKey {
        ResourceKey(ManagedKey.kind, region: region, account: account, name: keyID)
    }
}
