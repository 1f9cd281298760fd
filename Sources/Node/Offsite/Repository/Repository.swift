import NodeSettings
import RootKeys
import SansIO
import TLS

/// The continuous backup of one store in a bucket. docs/internals/store-formats.md describes its objects.
///
/// It has no state of its own, so any thread may call it. Methods block, and can be repeated after a failure. They throw
/// ``BucketFailure``, ``RepositoryDamage``, ``RepositoryFailure``, or what a closure of the caller throws.
package struct Repository: Sendable {
    let bucket: any Bucket
    let sealer: ObjectSealer

    /// For a node, which has the store key. It does not call the bucket.
    package init(bucket: any Bucket, key: StoreKey, cipher: any CipherPort = OpenSSLCipher()) throws {
        (self.bucket, sealer) = (bucket, try ObjectSealer(storeKey: key.bytes, cipher: cipher))
    }

    func write(_ content: [UInt8], as name: String) throws -> Int {
        guard content.count <= ObjectSealer.contentBytes else { throw RepositoryFailure("\(name) would be too large") }
        let object = try sealer.seal(packed: ObjectSealer.pack(content), as: name)
        try bucket.put(name, object)
        return object.count
    }

    func read<Value>(_ name: String, _ parse: ([UInt8]) -> Value?) throws -> Value {
        guard let object = try bucket.get(name) else { throw RepositoryDamage(name, .missing) }
        guard let value = parse(try sealer.open(object, as: name)) else { throw RepositoryDamage(name, .altered) }
        return value
    }

    /// Separates damage, which has other remedies, from a failure of the bucket.
    static func attempt<Value>(_ body: () throws -> Value) throws -> Result<Value, RepositoryDamage> {
        do { return .success(try body()) } catch let damage as RepositoryDamage { return .failure(damage) }
    }
}

extension Repository {
    /// Finds the store key, for a machine that has only root keys. `unwrap` is ``RootKeyRing/unwrap(_:)``.
    package static func storeKey(in bucket: any Bucket, unwrap: (WrappedStoreKey) throws -> StoreKey) throws -> StoreKey
    {
        let names = try keyNames(in: bucket).sorted { $0.time > $1.time }
        var found: [UInt64: StoreKey] = [:]
        var (damage, refusal): (RepositoryDamage?, (any Error)?)
        for name in names where found[name.store] == nil {
            do {
                let key = try unwrap(try wrappedKey(name, in: bucket))
                guard try ObjectSealer(storeKey: key.bytes, cipher: OpenSSLCipher()).store == name.store else {
                    throw RepositoryDamage(name.text, .altered)
                }
                found[name.store] = key
            } catch let error as BucketFailure {
                throw error
            } catch let error as RepositoryDamage {
                damage = damage ?? error
            } catch {
                refusal = refusal ?? error
            }
        }
        guard found.count < 2 else {
            throw RepositoryFailure("\(found.count) stores have written their backups to this URL")
        }
        if let key = found.first?.value { return key }
        if let error = damage ?? refusal { throw error }
        let isEmpty = try bucket.list(prefix: CheckpointName.folder(Incarnation.first)).isEmpty
        guard isEmpty, try bucket.list(prefix: IncarnationRecord.folder).isEmpty else {
            throw RepositoryDamage(KeyName.folder + "*", .missing)
        }
        throw RepositoryFailure("there is no backup at this URL: it has no object in \(KeyName.folder)")
    }

    /// The store key as the latest rotation has wrapped it. A promoted copy may have uploaded an earlier form since.
    package func latestKey() throws -> WrappedStoreKey? {
        try Self.keyNames(in: bucket).filter { $0.store == sealer.store }.sorted { $0.time > $1.time }
            .map { name in try Self.attempt { try Self.wrappedKey(name, in: bucket) } }
            .compactMap { try? $0.get() }.max { $0.time < $1.time }
    }

    static func keyNames(in bucket: any Bucket) throws -> [KeyName] {
        try bucket.list(prefix: KeyName.folder).compactMap { KeyName($0.name) }
    }

    static func digest(_ content: [UInt8]) -> UInt64 { ObjectSealer.number(OpenSSLDigest.sha256(content)) }

    static func wrappedKey(_ name: KeyName, in bucket: any Bucket) throws -> WrappedStoreKey {
        guard let content = try bucket.get(name.text) else { throw RepositoryDamage(name.text, .missing) }
        guard digest(content) == name.digest, let wrapped = try? WrappedStoreKey(decoding: content) else {
            throw RepositoryDamage(name.text, content.contains(UInt8(ascii: "}")) ? .altered : .truncated)
        }
        return wrapped
    }

    /// Stores the wrapped key unless the bucket has it intact. A writer calls this first, after a rotation, and before each checkpoint.
    ///
    /// - Throws: ``RepositoryFailure`` if the bucket has the backup of another store, which this one would displace.
    package func put(_ key: WrappedStoreKey, of incarnation: Incarnation, now: Timestamp) throws {
        let names = try ownKeyNames()
        let digest = Self.digest(key.encoded)
        let present = names.first { $0.incarnation == incarnation && $0.digest == digest }
        if let present, try bucket.get(present.text) == key.encoded { return }
        let name = present ?? KeyName(incarnation: incarnation, store: sealer.store, time: now, digest: digest)
        try bucket.put(name.text, key.encoded)
    }

    /// Whether the bucket has a backup of this store. It throws for that of another one.
    func hasBackup(of incarnation: Incarnation) throws -> Bool {
        try !ownKeyNames().isEmpty || !checkpoints(of: incarnation).isEmpty
    }

    private func ownKeyNames() throws -> [KeyName] {
        let names = try Self.keyNames(in: bucket)
        guard let other = names.first(where: { $0.store != sealer.store }) else { return names }
        throw RepositoryFailure("the URL has the backup of another store (\(other.text)): use another prefix")
    }
}
