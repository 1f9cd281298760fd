import SansIO
import StorePorts

/// Seals the credentials that a node issues. Without a configured sealing key it uses a generated one, which is kept in the
/// store so that it survives a failover and a restore. That key does not protect against someone who has the whole store.
package final class CredentialSealer: SecretSealer {
    static let rowKey: String = "credential-key"

    /// Called when a secret is sealed with the generated key.
    package var onGeneratedKeyUse: () -> Void = {}
    private let configured: ResourceStorage
    /// Makes a sealer from 32 random bytes.
    private let makeSealer: ([UInt8]) -> (any SecretSealer)?
    private var generated: (any SecretSealer)?
    /// The generated key, if the store did not have it at the start.
    private var newKey: [UInt8]?
    /// What must be written together with sealed secrets.
    private(set) var requiredRows: [ConfigurationChange] = []

    package init(preferring configured: ResourceStorage, makeSealer: @escaping ([UInt8]) -> (any SecretSealer)?) {
        (self.configured, self.makeSealer) = (configured, makeSealer)
    }

    /// Reads the generated key. If there is none, `candidate` is stored when it is first needed.
    package func load(candidate: [UInt8], completion: @escaping StoreCompletion<Void>) {
        configured.store.configuration(prefix: Self.rowKey, within: .nodeWithoutLimit) { [self] result in
            completion(
                result.map { rows in
                    newKey = rows.isEmpty ? candidate : nil
                    generated = makeSealer(rows.first?.value ?? candidate)
                }
            )
        }
    }

    package func seal(_ secret: String, of owner: String) -> String? {
        if let sealer = configured.sealer { return sealer.seal(secret, of: owner) }
        guard let generated else { return nil }
        if let newKey { requiredRows = [ConfigurationChange(key: Self.rowKey, value: newKey)] }
        onGeneratedKeyUse()
        return generated.seal(secret, of: owner)
    }

    package func open(_ sealed: String, of owner: String) -> String? {
        configured.sealer?.open(sealed, of: owner) ?? generated?.open(sealed, of: owner)
    }
}

extension ResourceStorage {
    /// A storage that shares everything with this one, except that `sealer` seals its secrets. Without a configured key,
    /// it takes new secrets only while `allowsGeneratedKey` is true.
    package func sealing(with sealer: CredentialSealer, allowsGeneratedKey: @escaping () -> Bool = { true })
        -> ResourceStorage
    {
        let storage = ResourceStorage(store: store, clock: clock, budget: budget, changes: changes, isPaused: isPaused)
        storage.sealer = sealer
        storage.requiredRows = { sealer.requiredRows }
        storage.maySeal = { self.sealer != nil || allowsGeneratedKey() }
        return storage
    }
}
