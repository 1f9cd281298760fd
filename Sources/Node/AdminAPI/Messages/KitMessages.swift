import NodeSupport

package struct KitInput: AdminBody {
    package static let usage: String = usage("what `busbar kit write` sends")
    package static let isClosed: Bool = true
    /// Another node of the machine may listen at the same address, with the same token.
    package var cell: String
    package var publicKey, credential: String
    /// In milliseconds since 1970.
    package var written: Int
    /// Whether it locks all other kits out.
    package var replace: Bool?

    /// Whoever has the public key can write an escrow.
    mutating func hideKeys() {
        publicKey = ""
        credential = ""
    }
}

package struct RehearsalInput: AdminBody {
    package static let usage: String = usage(#"{} or {"time": "2026-12-22T10:04:00Z", "cell": NAME}"#)
    package static let isClosed: Bool = true
    package var time, cell: String?
}

package struct KitsView: AdminView {
    package struct Kit: JSONFields {
        package var id, written: String
        /// Whether an issuing cell has registered its recovery credential.
        package var hasCredential: Bool
        /// True if the issuing cell has revoked that, so that the kit enrolls no machine; otherwise nil.
        package var revoked: Bool?
    }

    package struct Pending: JSONFields {
        package var task: String
        package var problem: String?
    }

    package var cell: String
    package var kits: [Kit]
    /// Empty when the kits are in full effect.
    package var pending: [Pending]
    /// When a rehearsal last passed.
    package var rehearsal: String?
}

package struct HandoverView: AdminView {
    /// A `BackupHandover`, which only the cell's sealing key opens.
    package var sealed: String
}
