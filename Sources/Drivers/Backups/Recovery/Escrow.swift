import SansIO

/// What a new machine needs besides the store, as the leader has it now. Every backup carries it, sealed to the recovery kits.
package enum Escrow {
    /// An escrow as one kit reads it.
    package struct Opened: Equatable, Sendable {
        /// The configuration and its files, in a form that only the machine's side knows.
        package let content: [UInt8]
        /// The certificate of this kit's recovery credential; nil unless an issuer has registered it.
        package let credential: String?
    }

    /// Not encrypted by the store, because it has the root key.
    package static let row: String = "leader/recovery/escrow"
    package static let maximumBytes: Int = 4 << 20

    private static let format: [UInt8] = Array("BBE".utf8) + [1]
    private static let purpose: String = "busbar escrow"

    /// The format, the number of kits, an envelope with the content's key for each of them, and the content.
    static func seal(_ content: [UInt8], for kits: [KitTable.Kit], tools: BackupTools) throws(RecoveryFailure)
        -> [UInt8]
    {
        guard content.count <= Self.maximumBytes else {
            throw RecoveryFailure("the configuration and its files exceed \(Self.maximumBytes >> 20) MB")
        }
        if !kits.isEmpty { try tools.sealer.requireAgreement() }
        let failure: RecoveryFailure = RecoveryFailure("the escrow cannot be encrypted")
        guard let key: [UInt8] = tools.cipher.randomBytes(CipherSize.key) else { throw failure }
        var head: [UInt8] = Self.format
        head.appendInteger(UInt32(clamping: kits.count))
        for kit in kits {
            let own: [UInt8] = key + Array((kit.credential ?? "").utf8)
            guard let envelope: [UInt8] = tools.sealer.seal(own, to: kit.recipient.keyBytes, purpose: Self.purpose)
            else { throw failure }
            head.appendInteger(UInt32(clamping: envelope.count))
            head += envelope
        }
        guard let body: [UInt8] = tools.cipher.seal(content, key: key, associated: head) else { throw failure }
        return head + body
    }

    /// Nil if it is not sealed to this kit.
    package static func open(_ sealed: [UInt8], with secret: KitSecret, tools: BackupTools) throws(RecoveryFailure)
        -> Opened?
    {
        let key: RecipientKey = try secret.key(for: tools.sealer)
        let corrupt: RecoveryFailure = RecoveryFailure("the escrow is corrupt, or was written by a later release")
        var reader: ByteReader = ByteReader(sealed)
        guard sealed.starts(with: format), reader.range(format.count) != nil,
            let count: UInt32 = reader.integer(UInt32.self), count <= KitTable.maximumKits
        else { throw corrupt }
        var own: [UInt8]?
        for _ in 0..<count {
            guard let size: UInt32 = reader.integer(UInt32.self), let range: Range<Int> = reader.range(Int(size)) else {
                throw corrupt
            }
            own = own ?? tools.sealer.open(Array(sealed[range]), with: key, purpose: purpose)
        }
        guard let own else { return nil }
        let content: [UInt8]? = tools.cipher.open(
            Array(sealed[reader.position...]),
            key: Array(own.prefix(CipherSize.key)),
            associated: Array(sealed[..<reader.position])
        )
        guard let content else { throw corrupt }
        let credential: String = String(decoding: own.dropFirst(CipherSize.key), as: UTF8.self)
        return Opened(content: content, credential: credential.isEmpty ? nil : credential)
    }
}
