import Foundation
import NodeSettings
import RootKeys

/// What commands say about the root key of a backup or a closed store.
enum RootKeyCheck {
    static func reminder(_ rootKey: String) -> String {
        "The backup is encrypted. It is useless without the root key, which the node takes from \(rootKey). "
            + "Keep a recovery kit apart from it: `busbar recover` gets the key with that."
    }

    /// Unwraps a store key with the root keys of a configuration, whose other sections may have errors.
    @discardableResult
    static func open(_ wrapped: WrappedStoreKey, with file: String) throws -> StoreKey {
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        let reading = try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
        return try RootKeyRing(EncryptionSettings.load(from: file), proxy: reading.configuration.proxy).unwrap(wrapped)
            .key
    }

    /// What a closed store still needs; nil if nothing. The key may be installed later, so this is no failure.
    static func advice(forStoreIn directory: String, file: String?) -> String? {
        do {
            guard let wrapped = try WrappedStoreKey.read(in: directory) else { return nil }
            guard let file else { return "The store is encrypted, and needs the root key \(wrapped.rootKey)." }
            try open(wrapped, with: file)
            return nil
        } catch {
            return "warning: the node will not start yet: \(error)"
        }
    }
}
