import SansIO
import StorePorts

/// The secret that seals the backup from one replacement of the recovery kit to the next, together with the store key.
package struct BackupGeneration: Equatable, Sendable, CustomStringConvertible {
    static let secretBytes: Int = 32

    /// Above zero, and above that of every earlier one. It follows the clock, so that a restored store does not use one again.
    package let number: UInt64
    let secret: [UInt8]

    package var description: String { "generation \(number)" }

    static func encode(_ generations: [BackupGeneration]) -> [UInt8] {
        var bytes: [UInt8] = []
        for generation in generations {
            bytes.appendInteger(generation.number)
            bytes += generation.secret
        }
        return bytes
    }

    static func decode(_ bytes: [UInt8]) -> [BackupGeneration]? {
        var reader: ByteReader = ByteReader(bytes)
        var found: [BackupGeneration] = []
        while reader.remaining > 0 {
            guard let number: UInt64 = reader.integer(UInt64.self), number > found.last?.number ?? 0,
                let range: Range<Int> = reader.range(secretBytes)
            else { return nil }
            found.append(BackupGeneration(number: number, secret: Array(bytes[range])))
        }
        return found
    }
}

/// Who can read the offsite backup. Until a kit is replaced, that is whoever has the store key.
package struct BackupKeys: Equatable, Sendable {
    /// The store does not encrypt it. Its secrets open nothing without the store key.
    package static let row: String = "leader/backup-keys"
    static let maximumRecipients: Int = 64
    private static let format: UInt8 = 1

    /// The public keys of the recovery kits.
    package internal(set) var recipients: [[UInt8]] = []
    /// The oldest comes first. Generation 0, which has no secret, precedes them.
    package internal(set) var generations: [BackupGeneration] = []
    /// False while the root key is one that a replaced kit has.
    package internal(set) var isOpenToRootKey: Bool = true

    package init() {}

    /// That of new objects.
    package var generation: UInt64 { generations.last?.number ?? 0 }

    package var encoded: [UInt8] {
        assert(recipients.count <= Self.maximumRecipients, "the count fits its byte")
        let header: [UInt8] = [Self.format, isOpenToRootKey ? 1 : 0, UInt8(clamping: recipients.count)]
        return header + recipients.flatMap { $0 } + BackupGeneration.encode(generations)
    }

    package init?(row bytes: [UInt8]) {
        var reader: ByteReader = ByteReader(bytes)
        guard reader.byte() == Self.format, let flag: UInt8 = reader.byte(), flag <= 1,
            let count: UInt8 = reader.byte(), count <= Self.maximumRecipients
        else { return nil }
        isOpenToRootKey = flag == 1
        for _ in 0..<count {
            guard let range: Range<Int> = reader.range(RecipientKey.byteCount) else { return nil }
            recipients.append(Array(bytes[range]))
        }
        guard let found: [BackupGeneration] = BackupGeneration.decode(Array(bytes[reader.position...])) else {
            return nil
        }
        generations = found
    }

    var change: ConfigurationChange { ConfigurationChange(key: Self.row, value: encoded) }
}
