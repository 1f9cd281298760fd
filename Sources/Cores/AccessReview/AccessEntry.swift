import SansIO

/// One fact about access, such as "the key K works" or "the guardrail G binds the organization O".
///
/// The state of access is a set of entries. Equal entries must mean equal access, so `item` has everything that can differ.
package struct AccessEntry: Hashable, Sendable {
    /// What an entry is about.
    package enum Kind: Hashable, Sendable, CaseIterable {
        /// A working access key or client certificate of the holder.
        case credential
        /// A policy or a privilege of the holder.
        case right
        /// A role of the holder that can be assumed or passed.
        case role
        /// A private network or an outside service that the holder may call.
        case network
        /// The holder's permission to subscribe to a bus.
        case grant
        /// Events or fields that a grant includes.
        case share
        /// Events or fields that are kept from the holder.
        case limit
        /// A guardrail or an organization that binds the holder.
        case attachment

        /// Whether such an entry takes access away, so that its removal is a gain.
        package var restricts: Bool { self == .limit || self == .attachment }
    }

    package let kind: Kind
    /// Who has the access or is bound, as a sentence names it: "account 111122223333", "user deploy of account 111122223333".
    @TextKey package private(set) var holder: String
    /// What the holder has, as a sentence names it: "the key AKIA…", "the guardrail perimeter".
    @TextKey package private(set) var item: String

    package init(_ kind: Kind, holder: String, item: String) {
        self.kind = kind
        self.holder = holder
        self.item = item
    }
}

extension AccessEntry {
    /// A sentence without a final period, for a change that adds this entry.
    package var addition: String {
        kind.restricts ? "\(holder) becomes subject to \(item)" : "\(holder) gets \(item)"
    }

    /// A sentence without a final period, for a change that removes this entry.
    package var removal: String {
        kind.restricts ? "\(holder) is no longer subject to \(item)" : "\(holder) loses \(item)"
    }

    /// A sentence without a final period, for a change that should have removed this entry.
    package var persistence: String {
        kind.restricts ? "\(holder) is still subject to \(item)" : "\(holder) still has \(item)"
    }

    /// A sentence without a final period, for a change that should have added this entry.
    package var absence: String {
        kind.restricts ? "\(holder) is not subject to \(item)" : "\(holder) does not have \(item)"
    }
}
