import Encryption
import SansIO
import ServiceKit

/// Encryption under a key in any state. The caller checks the state and the policies.
extension KeyCatalog: CustomerKeyPort {
    /// Authenticated with each ciphertext, so that the KMS API can neither open nor forge what the node stores.
    private enum Purpose: UInt8 {
        case api = 1
        case dataKey = 2
        case field = 3
    }

    package func randomBytes(_ count: Int) -> [UInt8]? { encryption.cipher.randomBytes(count) }

    package func encrypt(_ plaintext: [UInt8], under key: ResourceKey, context: EncryptionContext) -> KeyCiphertext? {
        seal(plaintext, key, .api, context.bytes)
    }

    package func decrypt(_ ciphertext: KeyCiphertext, under key: ResourceKey, context: EncryptionContext) -> [UInt8]? {
        open(ciphertext, key, .api, context.bytes)
    }

    package func wrap(_ dataKey: [UInt8], under key: String, context: [UInt8]) -> [UInt8]? {
        seal(dataKey, addresses[key], .dataKey, context)?.bytes
    }

    package func unwrap(_ wrapped: [UInt8], under key: String, context: [UInt8]) -> [UInt8]? {
        open(KeyCiphertext(wrapped), addresses[key], .dataKey, context)
    }

    /// Encrypts a field of a resource, as Base64.
    package func sealField(_ text: String, of resource: String, under key: String) -> String? {
        seal(Array(text.utf8), addresses[key], .field, Array(resource.utf8)).map { Base64.encode($0.bytes) }
    }

    /// The reverse of ``sealField(_:of:under:)``; nil if the key was deleted or authentication fails.
    package func openField(_ sealed: some Collection<UInt8>, of resource: String, under key: String) -> String? {
        let text = Array(sealed)
        let ciphertext = Base64.decode(text.span).flatMap(KeyCiphertext.init)
        return open(ciphertext, addresses[key], .field, Array(resource.utf8)).map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    private func seal(_ plaintext: [UInt8], _ address: ResourceKey?, _ purpose: Purpose, _ context: [UInt8])
        -> KeyCiphertext?
    {
        guard let address, let versions = keys[address]?.material, let material = versions.last else { return nil }
        var ciphertext = KeyCiphertext(under: address, version: UInt32(versions.count - 1))
        let associated = ciphertext.header + [purpose.rawValue] + context
        guard let sealed = encryption.cipher.seal(plaintext, key: material, associated: associated) else { return nil }
        ciphertext.sealed = sealed
        return ciphertext
    }

    private func open(_ ciphertext: KeyCiphertext?, _ address: ResourceKey?, _ purpose: Purpose, _ context: [UInt8])
        -> [UInt8]?
    {
        guard let ciphertext, let address,
            let material = keys[address]?.material.dropFirst(Int(ciphertext.version)).first
        else { return nil }
        let associated = ciphertext.header + [purpose.rawValue] + context
        return encryption.cipher.open(ciphertext.sealed, key: material, associated: associated)
    }
}
