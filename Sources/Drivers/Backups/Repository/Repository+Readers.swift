import SansIO

/// The key of a store in both of its forms.
package struct StoreKeyForms: Equatable, Sendable {
    package var plain: [UInt8]
    /// As the root key has wrapped it.
    package var wrapped: [UInt8]
    /// Whether the root key is in Vault or KMS. No kit opens the backup without it then.
    package var isRootKeyRemote: Bool

    package init(plain: [UInt8], wrapped: [UInt8], isRootKeyRemote: Bool) {
        self.plain = plain
        self.wrapped = wrapped
        self.isRootKeyRemote = isRootKeyRemote
    }
}

/// A repository that a machine without the store has opened.
package struct OpenedRepository: Sendable {
    package let repository: Repository
    package let storeKey: [UInt8]
    /// The newest form of the store key that the root keys open; nil if only the kit has opened the backup.
    package let wrapped: [UInt8]?
}

/// The name of an envelope, which gives one reader the secrets of a generation and of all before it.
struct EnvelopeName: Equatable, Sendable {
    enum Kind: UInt64, Sendable {
        /// For a kit, with the store key.
        case kit = 1
        /// For a kit, which needs the root key for the store key.
        case kitWithRootKey = 2
        case rootKey = 3
    }

    struct Reader: Equatable, Sendable {
        var generation: UInt64
        var kind: Kind
        /// A hash of the kit's public key, or of the store key as the root key has wrapped it.
        var id: UInt64
    }

    static let folder: String = "readers/"

    var reader: Reader
    var time: Timestamp
    /// A hash of the content.
    var digest: UInt64

    var text: String {
        Self.folder + ObjectName.text([reader.generation, reader.kind.rawValue, reader.id, time.field, digest])
    }
}

extension EnvelopeName {
    init?(_ name: String) {
        guard let fields: [UInt64] = ObjectName.fields(of: name, in: Self.folder, count: 5),
            let kind: Kind = Kind(rawValue: fields[1]), let time: Timestamp = Timestamp(field: fields[3])
        else { return nil }
        self.init(reader: Reader(generation: fields[0], kind: kind, id: fields[2]), time: time, digest: fields[4])
    }
}

extension Repository {
    private static let envelopePurpose: String = "busbar offsite reader"

    private static func envelopeNames(in bucket: any Bucket) throws -> [EnvelopeName] {
        try bucket.list(prefix: EnvelopeName.folder).compactMap { EnvelopeName($0.name) }
    }

    /// A replaced kit still has its login to Vault or KMS, so such a root key gets no envelope of its own.
    private static func readers(_ keys: BackupKeys, _ key: StoreKeyForms) -> [EnvelopeName.Reader] {
        guard keys.generation > 0 || !key.isRootKeyRemote else { return [] }
        let kind: EnvelopeName.Kind = key.isRootKeyRemote ? .kitWithRootKey : .kit
        let kits: [EnvelopeName.Reader] = keys.recipients.map {
            EnvelopeName.Reader(generation: keys.generation, kind: kind, id: digest($0))
        }
        guard keys.generation > 0, keys.isOpenToRootKey, !key.isRootKeyRemote else { return kits }
        return kits + [EnvelopeName.Reader(generation: keys.generation, kind: .rootKey, id: digest(key.wrapped))]
    }

    /// Stores the envelopes that the bucket does not have intact. `wrap` encrypts a secret with the root key.
    ///
    /// - Throws: ``RepositoryFailure`` if the bucket has a later generation, whose replaced kits could read what this store writes.
    package func putEnvelopes(
        _ keys: BackupKeys,
        _ key: StoreKeyForms,
        now: Timestamp,
        wrap: ([UInt8]) throws -> [UInt8]
    ) throws {
        let names: [EnvelopeName] = try Self.envelopeNames(in: bucket)
        guard names.allSatisfy({ $0.reader.generation <= keys.generation }) else {
            throw RepositoryFailure("this store is from before its kit was replaced: run `busbar kit replace` again")
        }
        for reader in Self.readers(keys, key) {
            if try names.contains(where: { try $0.reader == reader && isIntact($0.text, digest: $0.digest) }) {
                continue
            }
            let content: [UInt8] = try envelope(for: reader, keys, key, wrap)
            try bucket.put(EnvelopeName(reader: reader, time: now, digest: Self.digest(content)).text, content)
        }
        guard key.isRootKeyRemote else { return }
        // They are from before the root key has moved to its holder, and would make that dispensable.
        for name in names where name.reader.kind == .kit { try deleteUnlessLocked(name.text) }
    }

    private func envelope(
        for reader: EnvelopeName.Reader,
        _ keys: BackupKeys,
        _ key: StoreKeyForms,
        _ wrap: ([UInt8]) throws -> [UInt8]
    ) throws -> [UInt8] {
        let secrets: [UInt8] = BackupGeneration.encode(keys.generations)
        var content: [UInt8]?
        if reader.kind == .rootKey, let newest: [UInt8] = keys.generations.last?.secret {
            let wrapped: [UInt8] = try wrap(newest)
            content = tools.cipher.seal(secrets, key: newest, associated: Array(Self.envelopePurpose.utf8))
                .map { Self.counted(wrapped) + $0 }
        } else if let recipient: [UInt8] = keys.recipients.first(where: { Self.digest($0) == reader.id }) {
            let storeKey: [UInt8] = Self.counted(reader.kind == .kit ? key.plain : [])
            content = tools.sealer.seal(storeKey + secrets, to: recipient, purpose: Self.envelopePurpose)
            if content == nil { try tools.sealer.requireAgreement() }
        }
        guard let content else { throw RepositoryFailure("the keys of the backup cannot be sealed for a reader") }
        return content
    }

    /// The envelopes of former readers, once the present ones are older than the cutoff.
    func expiredEnvelopes(_ keys: BackupKeys, _ key: StoreKeyForms, before cutoff: Timestamp) throws -> [String] {
        let names: [EnvelopeName] = try Self.envelopeNames(in: bucket)
        let readers: [EnvelopeName.Reader] = Self.readers(keys, key)
        guard readers.allSatisfy({ reader in names.contains { $0.reader == reader && $0.time < cutoff } }) else {
            return []
        }
        return names.filter {
            !readers.contains($0.reader) && $0.reader.generation <= keys.generation && $0.time < cutoff
        }
        .map(\.text)
    }

    private static func counted(_ field: [UInt8]) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.appendInteger(UInt32(clamping: field.count))
        return bytes + field
    }

    /// A field with its length, and what follows it.
    private struct Parts {
        let field: [UInt8]
        let rest: [UInt8]

        init?(_ bytes: [UInt8]) {
            var reader: ByteReader = ByteReader(bytes)
            guard let count: UInt32 = reader.integer(UInt32.self), let range: Range<Int> = reader.range(Int(count))
            else { return nil }
            field = Array(bytes[range])
            rest = Array(bytes[range.upperBound...])
        }
    }

    /// Opens the backup with a recovery kit's key, root keys, or both. `unwrap` decrypts with the root keys.
    ///
    /// - Throws: ``RepositoryFailure`` if they were replaced, so that they could restore only an outdated state.
    package static func open(
        _ bucket: any Bucket,
        tools: BackupTools,
        kit: RecipientKey?,
        unwrap: ([UInt8]) throws -> [UInt8]
    ) throws -> OpenedRepository {
        let all: [EnvelopeName] = try envelopeNames(in: bucket)
        let newest: UInt64 = all.map(\.reader.generation).max() ?? 0
        let names: [EnvelopeName] = all.filter { $0.reader.generation == newest }.reversed()
        let ofKit: Parts? = try kit.flatMap { try openEnvelope(among: names, of: $0, in: bucket, tools) }
        var secrets: [UInt8]? = newest == 0 ? [] : ofKit?.rest
        if secrets == nil { secrets = try openEnvelope(among: names, in: bucket, tools, unwrap) }
        guard let generations: [BackupGeneration] = secrets.flatMap(BackupGeneration.decode) else {
            throw lockedOut(since: newest)
        }
        let storeKey: [UInt8]
        var wrapped: [UInt8]?
        do {
            let found: UnwrappedKey = try findStoreKey(in: bucket, tools: tools, unwrap: unwrap)
            storeKey = found.plain
            wrapped = found.wrapped
        } catch {
            guard !(error is BucketFailure), let plain: [UInt8] = ofKit?.field, !plain.isEmpty else { throw error }
            storeKey = plain
        }
        let repository: Repository = try Repository(
            bucket: bucket,
            storeKey: storeKey,
            generations: generations,
            tools: tools
        )
        return OpenedRepository(repository: repository, storeKey: storeKey, wrapped: wrapped)
    }

    private static func lockedOut(since generation: UInt64) -> RepositoryFailure {
        RepositoryFailure(
            "the backup does not open. The kit or root key may be that of another cell or edge, so check it and the URL. "
                + "Otherwise the recovery kit was replaced, and only the new one or a later one opens this backup: give it with --kit. "
                + "If those are lost, move \(EnvelopeName.folder)\(Hexadecimal.text(generation))-* out of the bucket "
                + "to restore a time before the replacement"
        )
    }

    private static func openEnvelope(
        among names: [EnvelopeName],
        of kit: RecipientKey,
        in bucket: any Bucket,
        _ tools: BackupTools
    ) throws -> Parts? {
        let own: [EnvelopeName] = names.filter { $0.reader.kind != .rootKey && $0.reader.id == digest(kit.publicKey) }
        // One with the store key comes first.
        return try firstOpened(
            own.filter { $0.reader.kind == .kit } + own.filter { $0.reader.kind != .kit },
            in: bucket
        ) {
            tools.sealer.open($0, with: kit, purpose: envelopePurpose).flatMap { Parts($0) }
        }
    }

    private static func openEnvelope(
        among names: [EnvelopeName],
        in bucket: any Bucket,
        _ tools: BackupTools,
        _ unwrap: ([UInt8]) throws -> [UInt8]
    ) throws -> [UInt8]? {
        try firstOpened(names.filter { $0.reader.kind == .rootKey }, in: bucket) { content in
            // Most are for other root keys, and the caller reports it if all are.
            guard let parts: Parts = Parts(content),
                case .success(let secret) = Result(catching: { try unwrap(parts.field) })
            else { return nil }
            return tools.cipher.open(parts.rest, key: secret, associated: Array(envelopePurpose.utf8))
        }
    }

    /// Throws the damage of an envelope unless another one opens.
    private static func firstOpened<Value>(
        _ names: [EnvelopeName],
        in bucket: any Bucket,
        _ open: ([UInt8]) -> Value?
    ) throws -> Value? {
        var damage: RepositoryDamage?
        for name in names {
            switch try attempt({ try fetch(name.text, digest: name.digest, in: bucket) }) {
            case .success(let content): if let value: Value = open(content) { return value }
            case .failure(let found): damage = damage ?? found
            }
        }
        if let damage { throw damage }
        return nil
    }
}
