import SansIO

/// The name of an escrow: what a recovery kit needs before it can open a store. Its writer has sealed it.
struct EscrowName: Equatable, Sendable {
    static let folder: String = "escrows/"

    var incarnation: Incarnation
    /// Orders those of an incarnation, whatever the clocks say.
    var number: UInt64
    /// A hash of the content.
    var digest: UInt64

    var text: String { Self.folder + ObjectName.text([incarnation.epoch, incarnation.id, number, digest]) }
}

extension Repository {
    /// Earlier ones stand in for a damaged one.
    private static let keptEscrows: Int = 3

    /// The oldest comes first, so no superseded writer displaces its successor's.
    private static func escrowNames(in bucket: any Bucket) throws -> [EscrowName] {
        try bucket.list(prefix: EscrowName.folder)
            .compactMap { ObjectName.fields(of: $0.name, in: EscrowName.folder, count: 4) }
            .map { EscrowName(incarnation: Incarnation(epoch: $0[0], id: $0[1]), number: $0[2], digest: $0[3]) }
    }

    /// Stores an escrow, unless it is the newest one of its incarnation and intact.
    package func put(escrow: [UInt8], of incarnation: Incarnation) throws {
        let digest: UInt64 = Self.digest(escrow)
        let last: EscrowName? = try Self.escrowNames(in: bucket).last { $0.incarnation == incarnation }
        if let last, last.digest == digest, try isIntact(last.text, digest: digest) { return }
        let number: UInt64 = min(last?.number ?? 0, .max - 1) + 1
        try bucket.put(EscrowName(incarnation: incarnation, number: number, digest: digest).text, escrow)
    }

    /// The newest escrow that `open` takes; nil if there is none. It needs no key.
    ///
    /// - Throws: ``RepositoryDamage`` if none opens and one is damaged.
    package static func escrow<Value>(in bucket: any Bucket, open: ([UInt8]) throws -> Value?) throws -> Value? {
        var damage: RepositoryDamage?
        for name in try escrowNames(in: bucket).reversed() {
            switch try attempt({ try fetch(name.text, digest: name.digest, in: bucket) }) {
            case .success(let content): if let value: Value = try open(content) { return value }
            case .failure(let found): damage = damage ?? found
            }
        }
        if let damage { throw damage }
        return nil
    }

    func expiredEscrows(upTo own: Incarnation) throws -> [String] {
        try Self.escrowNames(in: bucket).filter { $0.incarnation <= own }.dropLast(Self.keptEscrows).map(\.text)
    }

    /// The damage of the objects that a restore needs before it has a key.
    func damagedKeyObjects() throws -> [RepositoryDamage] {
        var found: [RepositoryDamage] = []
        for folder in [EnvelopeName.folder, EscrowName.folder] {
            for entry in try bucket.list(prefix: folder) {
                guard
                    let digest: UInt64 = EnvelopeName(entry.name)?.digest
                        ?? ObjectName.fields(of: entry.name, in: EscrowName.folder, count: 4)?.last,
                    case .failure(let damage) = try Self.attempt({
                        try Self.fetch(entry.name, digest: digest, in: bucket)
                    })
                else { continue }
                found.append(damage)
            }
        }
        return found
    }
}
