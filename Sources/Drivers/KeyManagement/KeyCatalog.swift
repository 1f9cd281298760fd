import Authorization
import Encryption
import EventModel
import SansIO
import ServiceKit
import StorePorts

/// The keys that tenants manage, and their aliases.
///
/// The store can decrypt under a key until the key is deleted. So everything that takes or hands out a payload first asks this
/// catalog for a ``KeyFault``. Nothing is cached: a change applies as soon as it is durable.
package final class KeyCatalog {
    package let keys: ResourceTable<ManagedKey>
    package let aliases: ResourceTable<KeyAlias>
    /// Called with the ARN of a key that was changed or deleted.
    package var onChange: (String) -> Void = { _ in }
    /// Writes a warning to the operator's log.
    package var warn: (_ message: String, _ fields: [String: String]) -> Void = { _, _ in }
    /// Whether a resource exists, or deliveries still wait under its name.
    package var isInUse: (KeyedResource) -> Bool = { _ in true }
    /// The ARN of the log group or the retained bus whose events a resource holds; nil for any other, and after its deletion.
    package var serviceARN: (KeyedResource) -> String? = { _ in nil }
    /// Runs before a resource is bound, so that what a deleted one of that name has left stays under its key.
    package var prepareBinding: (KeyedResource, @escaping StoreCompletion<Void>) -> Void = { $1(.success(())) }

    let storage: ResourceStorage
    let encryption: EncryptedStore
    let ring: KeyRing
    let decider: PolicyDecider
    let isStrict: Bool
    /// A budget for a use of an account's key that no call makes.
    let work: (AccountID) -> WorkBudget
    /// Serializes the changes of resources that have or get a key.
    let bindings: SerialChanges = SerialChanges()
    var refusals: RecentRefusals = RecentRefusals()
    /// The keys by ARN.
    private(set) var addresses: [String: ResourceKey] = [:]
    private var aliasesByKey: [ResourceKey: Set<String>] = [:]

    package init(
        _ storage: ResourceStorage,
        encryption: EncryptedStore,
        ring: KeyRing,
        decider: PolicyDecider,
        isStrict: Bool,
        work: @escaping (AccountID) -> WorkBudget
    ) {
        self.work = work
        self.storage = storage
        self.encryption = encryption
        self.ring = ring
        self.decider = decider
        self.isStrict = isStrict
        keys = ResourceTable(storage, quota: 1_000)
        aliases = ResourceTable(storage, quota: 10_000)
        ring.customerKeys = self
        keys.onChange = { [weak self] address in
            guard let self else { return }
            let arn = address.kmsARN
            addresses[arn] = keys[address] == nil ? nil : address
            refusals.forget(arn)
            onChange(arn)
            decider.noteChange(of: address.account)
        }
        aliases.onChange = { decider.noteChange(of: $0.account) }
        aliases.onReplace = { [weak self] in self?.index($0, $1, $2) }
    }

    /// Creates the services that own the rows of keys. Call it once.
    package func makeServices() -> [any DurableService] { [keys, aliases, KeyLifecycle(self)] }

    /// The keys of all accounts, in no order.
    package var allKeys: [ResourceKey] { Array(addresses.values) }

    package subscript(address: ResourceKey) -> ManagedKey? { keys[address] }

    package subscript(arn arn: String) -> ManagedKey? { addresses[arn].flatMap { keys[$0] } }

    /// The key that a name stands for; nil if there is none.
    package func target(of name: ResourceKey) -> ResourceKey? {
        let address = aliases[name].map { keys.key($0.keyID, of: name.account, region: name.region) } ?? name
        return keys[address] == nil ? nil : address
    }

    /// The aliases of a key in byte order, without `alias/`.
    package func aliasNames(of address: ResourceKey) -> [String] { aliasesByKey[address]?.sorted() ?? [] }

    /// A key or an alias as policies see it, whether or not it exists. `proposed` takes the place of the stored key.
    package func resource(_ address: ResourceKey, as proposed: ManagedKey? = nil) -> PolicyResource {
        var resource = PolicyResource(arn: address.kmsARN, account: address.account, region: address.region)
        guard let key = proposed ?? keys[address] else { return resource }
        resource.tags = key.tags
        resource.policy = key.policyText(at: address)
        resource.attributes = ManagedKey.conditionKeys
        resource.attributes.append(("kms:ResourceAliases", aliasNames(of: address).map { "alias/\($0)" }))
        return resource
    }

    /// Stores a key with new material.
    package func create(
        _ key: ManagedKey,
        at address: ResourceKey,
        completion: @escaping (Result<ManagedKey, ResourceError>) -> Void
    ) {
        keys.put(address, { [self] _ throws(ResourceError) in try addingMaterial(to: key) }, completion: completion)
    }

    /// Edits a key and adds a version of its material.
    package func rotate<Failure: ResourceFailure>(
        _ address: ResourceKey,
        _ edit: @escaping (inout ManagedKey) throws(Failure) -> Void,
        completion: @escaping (Result<ManagedKey, Failure>) -> Void
    ) {
        keys.put(address) { [self] current throws(Failure) in
            guard var key = current else { throw Failure(.notFound(address)) }
            try edit(&key)
            do throws(ResourceError) { return try addingMaterial(to: key) } catch { throw Failure(error) }
        } completion: {
            completion($0)
        }
    }

    func addingMaterial(to key: ManagedKey) throws(ResourceError) -> ManagedKey {
        guard let bytes = randomBytes(CipherSize.key) else {
            throw .store(StoreError(.failed, "the node cannot generate key material"))
        }
        var key = key
        key.material.append(bytes)
        return key
    }

    private func index(_ name: ResourceKey, _ old: KeyAlias?, _ new: KeyAlias?) {
        let address = { [keys] (alias: KeyAlias) in keys.key(alias.keyID, of: name.account, region: name.region) }
        if let key = old.map(address) {
            aliasesByKey[key]?.remove(name.name)
            if aliasesByKey[key]?.isEmpty == true { aliasesByKey[key] = nil }
        }
        if let key = new.map(address) { aliasesByKey[key, default: []].insert(name.name) }
    }
}
