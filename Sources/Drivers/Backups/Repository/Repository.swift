import SansIO

/// The continuous backup of one store in a bucket. docs/internals/store-formats.md describes its objects.
///
/// It has no state of its own, so any thread may call it. Methods block, and can be repeated after a failure. They throw
/// ``BucketFailure``, ``RepositoryDamage``, ``RepositoryFailure``, or what a closure of the caller throws.
package struct Repository: Sendable {
    let bucket: any Bucket
    let sealer: ObjectSealer
    let tools: BackupTools

    /// For a node, which has the keys. It does not call the bucket.
    package init(bucket: any Bucket, storeKey: [UInt8], generations: [BackupGeneration] = [], tools: BackupTools) throws
    {
        self.bucket = bucket
        self.tools = tools
        sealer = try ObjectSealer(storeKey: storeKey, generations: generations, tools: tools)
    }

    func write(_ content: [UInt8], as name: String) throws -> Int {
        guard content.count <= ObjectSealer.contentBytes else { throw RepositoryFailure("\(name) would be too large") }
        let object = try sealer.seal(packed: sealer.pack(content), as: name)
        try bucket.put(name, object)
        return object.count
    }

    func read<Value>(_ name: String, _ parse: ([UInt8]) -> Value?) throws -> Value {
        let object: [UInt8] = try Self.fetch(name, in: bucket)
        guard let value = parse(try sealer.open(object, as: name)) else { throw RepositoryDamage(name, .altered) }
        return value
    }

    /// False also for an object that a replaced kit could have written.
    func isSealedWithNewestKey(_ name: String) throws -> Bool {
        try Self.isUndamaged { try sealer.open(try Self.fetch(name, in: bucket), as: name, onlyNewest: true) }
    }

    static func fetch(_ name: String, in bucket: any Bucket) throws -> [UInt8] {
        let object: [UInt8]?
        do throws(BucketFailure) { object = try bucket.get(name) } catch {
            guard error.cause == .archived else { throw error }
            throw RepositoryDamage(name, .archived)
        }
        guard let object else { throw RepositoryDamage(name, .missing) }
        return object
    }

    /// For the objects that are read without a key, whose names have a hash of their content.
    static func fetch(_ name: String, digest expected: UInt64, in bucket: any Bucket) throws -> [UInt8] {
        let content: [UInt8] = try fetch(name, in: bucket)
        guard digest(content) == expected else { throw RepositoryDamage(name, .altered) }
        return content
    }

    func isIntact(_ name: String, digest: UInt64) throws -> Bool {
        try Self.isUndamaged { try Self.fetch(name, digest: digest, in: bucket) }
    }

    private static func isUndamaged(_ read: () throws -> [UInt8]) throws -> Bool {
        if case .success = try attempt(read) { true } else { false }
    }

    /// Returns false if the bucket keeps the object until its retention ends.
    @discardableResult
    func deleteUnlessLocked(_ name: String) throws(BucketFailure) -> Bool {
        do { try bucket.delete(name) } catch {
            guard error.cause == .locked else { throw error }
            return false
        }
        return true
    }

    /// Separates damage, which has other remedies, from a failure of the bucket.
    package static func attempt<Value>(_ body: () throws -> Value) throws -> Result<Value, RepositoryDamage> {
        do { return .success(try body()) } catch let damage as RepositoryDamage { return .failure(damage) }
    }
}

extension Repository {
    struct UnwrappedKey {
        let plain: [UInt8]
        let wrapped: [UInt8]
    }

    /// Finds the newest form of the store key that `unwrap` opens.
    static func findStoreKey(in bucket: any Bucket, tools: BackupTools, unwrap: ([UInt8]) throws -> [UInt8]) throws
        -> UnwrappedKey
    {
        let names = try keyNames(in: bucket).sorted { $0.time > $1.time }
        var found: [UInt64: UnwrappedKey] = [:]
        var (damage, refusal): (RepositoryDamage?, (any Error)?)
        for name in names where found[name.store] == nil {
            do {
                let wrapped: [UInt8] = try wrappedKey(name, in: bucket)
                let key: [UInt8] = try unwrap(wrapped)
                guard try ObjectSealer(storeKey: key, tools: tools).store == name.store else {
                    throw RepositoryDamage(name.text, .altered)
                }
                found[name.store] = UnwrappedKey(plain: key, wrapped: wrapped)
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

    /// The intact forms of the store key, the last uploaded one first.
    package func wrappedKeys() throws -> [[UInt8]] {
        try Self.keyNames(in: bucket).filter { $0.store == sealer.store }.sorted { $0.time > $1.time }.compactMap {
            name in
            if case .success(let key) = try Self.attempt({ try Self.wrappedKey(name, in: bucket) }) { key } else { nil }
        }
    }

    static func keyNames(in bucket: any Bucket) throws -> [KeyName] {
        try bucket.list(prefix: KeyName.folder).compactMap { KeyName($0.name) }
    }

    static func digest(_ content: [UInt8]) -> UInt64 { ObjectSealer.number(Digest.sha256(content)) }

    static func wrappedKey(_ name: KeyName, in bucket: any Bucket) throws -> [UInt8] {
        let content: [UInt8] = try fetch(name.text, in: bucket)
        guard digest(content) == name.digest else {
            throw RepositoryDamage(name.text, content.contains(UInt8(ascii: "}")) ? .altered : .truncated)
        }
        return content
    }

    /// Stores the wrapped key unless the bucket has it intact. A writer calls this first, after a rotation, and before each checkpoint.
    ///
    /// - Throws: ``RepositoryFailure`` if the bucket has the backup of another store, which this one would displace.
    package func put(wrappedKey key: [UInt8], of incarnation: Incarnation, now: Timestamp) throws {
        let names = try ownKeyNames()
        let digest = Self.digest(key)
        let present = names.first { $0.incarnation == incarnation && $0.digest == digest }
        if let present, try isIntact(present.text, digest: digest) { return }
        let name = present ?? KeyName(incarnation: incarnation, store: sealer.store, time: now, digest: digest)
        try bucket.put(name.text, key)
    }

    /// Whether the bucket has a backup of this store. It throws for that of another one.
    package func hasBackup(of incarnation: Incarnation) throws -> Bool {
        try !ownKeyNames().isEmpty || !checkpoints(of: incarnation).isEmpty
    }

    private func ownKeyNames() throws -> [KeyName] {
        let names = try Self.keyNames(in: bucket)
        guard let other = names.first(where: { $0.store != sealer.store }) else { return names }
        throw RepositoryFailure("the URL has the backup of another store (\(other.text)): use another prefix")
    }
}
