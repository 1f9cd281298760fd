import SansIO
import StorePorts

/// The recovery kits of a cell, and the work that their changes and a recovery have left.
package struct KitTable: JSONRecord, Equatable, Sendable {
    package struct Kit: Codable, Equatable, Sendable {
        package let recipient: KitRecipient
        /// The certificate of its recovery credential; nil until the issuer has it, and empty if that has revoked it.
        package internal(set) var credential: String?
    }

    /// The latest `busbar kit replace`.
    package struct Replacement: Codable, Equatable, Sendable {
        package let kit: String
        /// When the earlier kits were retired, in milliseconds since 1970; nil before the new backup key is in use.
        package internal(set) var time: Int64?
        /// Whether the root key is one that no earlier kit has, and opens the backup again.
        var isRootKeyReplaced: Bool = false
    }

    package static let row: String = "leader/recovery/kits"
    package static let maximumKits: Int = 16
    private static let maximumRetired: Int = 256

    package internal(set) var kits: [Kit] = []
    /// The IDs of the latest kits that were replaced.
    private var retired: [String] = []
    /// The credentials of the kits that the latest replacement has retired.
    private(set) var withdrawn: [String] = []
    package internal(set) var replacement: Replacement?
    /// When this store was last recovered, in milliseconds since 1970.
    var recovered: Int64?
    /// Whether the nodes from before that recovery must still be revoked.
    package internal(set) var hasLostNodes: Bool = false
    /// The name that this recovery has asked for and does not use. The issuer may have enrolled it, and its response was lost.
    var unusedName: String?
    /// When a rehearsal last passed, in milliseconds since 1970.
    package internal(set) var rehearsed: Int64?

    package init() {}

    var change: ConfigurationChange { ConfigurationChange(key: Self.row, value: jsonBytes) }

    package func has(_ id: String) -> Bool { kits.contains { $0.recipient.id == id } }

    /// Throws unless a kit may be added. `isFromFile` is true of one that no operator vouches for now.
    func checkAdding(_ recipient: KitRecipient, isFromFile: Bool) throws(RecoveryFailure) {
        // A stopped member may have the record of a kit that the cell did not know when it replaced all kits.
        let isEarlier: Bool = isFromFile && replacement?.time.map { recipient.written <= $0 } == true
        guard !retired.contains(recipient.id), !isEarlier else {
            throw RecoveryFailure("the kit \(recipient.id) was replaced")
        }
        guard replacement == nil || replacement?.time != nil else {
            throw RecoveryFailure("`busbar kit replace` was interrupted; run it again first")
        }
        guard kits.count < Self.maximumKits else {
            throw RecoveryFailure("the cell has \(kits.count) kits; `busbar kit replace` retires them")
        }
    }

    mutating func beginReplacement(by recipient: KitRecipient) throws(RecoveryFailure) {
        guard replacement?.kit != recipient.id else { return }
        guard !has(recipient.id), !retired.contains(recipient.id) else {
            throw RecoveryFailure("the kit \(recipient.id) is not new, so it cannot replace the others")
        }
        replacement = Replacement(kit: recipient.id)
    }

    mutating func retireAll(but recipient: KitRecipient, now: Timestamp) {
        precondition(replacement?.kit == recipient.id, "a replacement is begun before it retires kits")
        retired = Array((retired + kits.map(\.recipient.id)).suffix(Self.maximumRetired))
        withdrawn = kits.map(\.recipient.credential)
        kits = [Kit(recipient: recipient)]
        replacement?.time = now.milliseconds
    }
}
