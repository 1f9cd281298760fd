import EventModel
import NodeSettings
import SansIO
import Transport

/// The root keys of a configuration. Its methods block.
package final class RootKeyRing {
    let settings: EncryptionSettings?
    /// The current key comes first.
    private let holders: [(kind: String, holder: any RootKeyHolder)]

    /// `dataDirectory` is where a node remembers refused logins.
    package convenience init(_ settings: EncryptionSettings?, proxy: ProxySettings, dataDirectory: String? = nil) {
        self.init(settings, client: .system(proxy: proxy), refusals: RefusedLogins(in: dataDirectory))
    }

    init(_ settings: EncryptionSettings?, client: HolderClient, refusals: RefusedLogins = RefusedLogins()) {
        self.settings = settings
        holders = (settings.map { [$0.rootKey] + $0.previousRootKeys } ?? []).map { source in
            switch source {
            case .file(let path): (source.kind, FileHolder(path: path, secrets: settings?.secrets))
            case .vault(let vault): (source.kind, VaultHolder(settings: vault, client: client, refusals: refusals))
            case .awsKms(let kms): (source.kind, KMSHolder(settings: kms, client: client))
            }
        }
    }

    /// Wraps a key with the current root key, and unwraps it again: a holder may permit only one of the two.
    package func wrap(_ key: StoreKey) throws(RootKeyFailure) -> WrappedStoreKey {
        guard let (kind, holder) = holders.first else {
            throw RootKeyFailure("the configuration has no encryption.rootKey")
        }
        let (ciphertext, name) = try holder.wrap(key.bytes, context: key.id)
        let time = CivilTime(Timestamp.system).iso8601
        let wrapped = WrappedStoreKey(keyID: key.id, holder: kind, rootKey: name, ciphertext: ciphertext, time: time)
        _ = try Self.unwrap(wrapped, with: holder)
        return wrapped
    }

    /// Tries each root key of the right kind, whatever its name, because files and servers move.
    package func unwrap(_ wrapped: WrappedStoreKey) throws(RootKeyFailure) -> (key: StoreKey, isPrevious: Bool) {
        var failures: [RootKeyFailure] = []
        for (index, entry) in holders.enumerated() where entry.kind == wrapped.holder {
            do { return (try Self.unwrap(wrapped, with: entry.holder), index > 0) } catch { failures.append(error) }
        }
        if wrapped.holder == RootKeySource.file("").kind, let secrets = settings?.secrets {
            do {
                if let key = try Self.unwrap(wrapped, withSpareKeysIn: secrets) { return (key, true) }
            } catch {
                if !failures.contains(error) { failures.append(error) }
            }
        }
        if failures.isEmpty {
            failures = [RootKeyFailure("the configuration has no encryption.rootKey.\(wrapped.holder)")]
        }
        throw RootKeyFailure(
            "the store needs the root key \(wrapped.rootKey), but \(failures.map(\.description).joined(separator: "; "))",
            isTemporary: failures.contains(where: \.isTemporary)
        )
    }

    /// The name of the current root key if it is in a file. That may have moved since the key has wrapped something.
    func nameOfKeyFile() throws(RootKeyFailure) -> String? { try (holders.first?.holder as? FileHolder)?.name() }

    /// Tries the keys that rotations have replaced or not yet taken into use. Nil if none of them opens it.
    private static func unwrap(_ wrapped: WrappedStoreKey, withSpareKeysIn secrets: RotatedSecrets)
        throws(RootKeyFailure) -> StoreKey?
    {
        let keys: [String]
        do { keys = try secrets.load().rootKeys } catch { throw RootKeyFailure("\(error)") }
        for key in keys {
            do { return try unwrap(wrapped, with: FileHolder(path: secrets.file, spare: key)) } catch { continue }
        }
        return nil
    }

    private static func unwrap(_ wrapped: WrappedStoreKey, with holder: any RootKeyHolder) throws(RootKeyFailure)
        -> StoreKey
    {
        let key = StoreKey(bytes: try holder.unwrap(wrapped.ciphertext, context: wrapped.keyID))
        guard key.id == wrapped.keyID else {
            throw RootKeyFailure("the key holder returns another key than it was given")
        }
        return key
    }
}
