import SansIO
import StorePorts

/// The random key of a backup in a directory that follows the replacement of a kit, and the rows that a recovery needs before it
/// restores the store. The same kits and root keys get it as get the key of the bucket.
package struct DirectoryKey: Sendable {
    package let key: [UInt8]
    package let rows: [ConfigurationEntry]

    private static let format: [UInt8] = Array("BBD".utf8) + [1]
    private static let purpose: String = "busbar directory backup"

    package init(rows: [ConfigurationEntry], tools: BackupTools) throws(RecoveryFailure) {
        guard let key: [UInt8] = tools.cipher.randomBytes(CipherSize.key) else {
            throw RecoveryFailure("there are no random bytes")
        }
        self.init(key: key, rows: rows)
    }

    private init(key: [UInt8], rows: [ConfigurationEntry]) {
        self.key = key
        self.rows = rows
    }

    /// The format, and then fields with their lengths: the key as the root key has wrapped it, the encrypted rows, and the key for each kit.
    ///
    /// `wrap` returns nil unless the root key is in a file. It is not asked while that is one which a replaced kit has.
    package func envelopes(for readers: BackupKeys, tools: BackupTools, wrap: ([UInt8]) throws -> [UInt8]?) throws
        -> [UInt8]
    {
        let failure: RecoveryFailure = RecoveryFailure("the key of the backup cannot be sealed for a reader")
        var content: [UInt8] = []
        for row in rows {
            content += Self.joined([Array(row.key.utf8), Array(String(row.revision).utf8), row.value])
        }
        guard let body: [UInt8] = tools.cipher.seal(content, key: key, associated: Self.format) else { throw failure }
        let wrapped: [UInt8]? = try readers.isOpenToRootKey ? wrap(key) : nil
        var fields: [[UInt8]] = [wrapped ?? [], body]
        for recipient in readers.recipients {
            guard let envelope: [UInt8] = tools.sealer.seal(key, to: recipient, purpose: Self.purpose) else {
                try tools.sealer.requireAgreement()
                throw failure
            }
            fields.append(envelope)
        }
        return Self.format + Self.joined(fields)
    }

    /// Nil if no envelope is for the kit, and there is none that `unwrap` opens with the root keys.
    package static func open(
        _ envelopes: [UInt8],
        kit: RecipientKey?,
        tools: BackupTools,
        unwrap: ([UInt8]) throws -> [UInt8]?
    ) throws -> DirectoryKey? {
        let corrupt: RecoveryFailure = RecoveryFailure(
            "the backup's envelopes are corrupt, or were written by a later release"
        )
        guard envelopes.starts(with: format), let fields: [[UInt8]] = split(Array(envelopes.dropFirst(format.count))),
            fields.count >= 2
        else { throw corrupt }
        var key: [UInt8]?
        if let kit {
            for envelope in fields.dropFirst(2) where key == nil {
                key = tools.sealer.open(envelope, with: kit, purpose: purpose)
            }
        }
        if key == nil, !fields[0].isEmpty { key = try unwrap(fields[0]) }
        guard let key else { return nil }
        guard let parts: [[UInt8]] = tools.cipher.open(fields[1], key: key, associated: format).flatMap(split),
            parts.count.isMultiple(of: 3)
        else { throw corrupt }
        var rows: [ConfigurationEntry] = []
        for index in stride(from: 0, to: parts.count, by: 3) {
            guard let revision: UInt64 = UInt64(String(decoding: parts[index + 1], as: UTF8.self)) else {
                throw corrupt
            }
            let name: String = String(decoding: parts[index], as: UTF8.self)
            rows.append(ConfigurationEntry(key: name, value: parts[index + 2], revision: revision))
        }
        return DirectoryKey(key: key, rows: rows)
    }

    private static func joined(_ fields: [[UInt8]]) -> [UInt8] {
        var bytes: [UInt8] = []
        for field in fields {
            bytes.appendInteger(UInt32(clamping: field.count))
            bytes += field
        }
        return bytes
    }

    private static func split(_ bytes: [UInt8]) -> [[UInt8]]? {
        var reader: ByteReader = ByteReader(bytes)
        var fields: [[UInt8]] = []
        while reader.remaining > 0 {
            guard let size: UInt32 = reader.integer(UInt32.self), let range: Range<Int> = reader.range(Int(size)) else {
                return nil
            }
            fields.append(Array(bytes[range]))
        }
        return fields
    }
}
