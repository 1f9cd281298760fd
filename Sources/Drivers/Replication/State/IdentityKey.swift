/// The key of an entry that is an account, or something in it.
struct IdentityKey {
    private let components: [Substring]

    /// Nil for any other entry.
    init?(_ key: String) {
        guard FileSource.accounts.contains(key) || FileSource.identities.contains(key) else { return nil }
        components = key.utf8.split(separator: UInt8(ascii: "/")).map(Substring.init)
        guard components.count > 1 else { return nil }
    }

    var account: String { String(components[1]) }
    /// As it stands in the key.
    var name: String { String(components[components.count - 1]) }
    var isAccount: Bool { components.count == 2 }
    var isAccessKey: Bool { kind == "key" }
    var isCertificate: Bool { kind == "certificate" }
    var isCredential: Bool { isAccessKey || isCertificate }
    var isRole: Bool { kind == "role" }
    var isPrincipal: Bool { isRole || kind == "user" }
    /// Whether it comes from the section `accounts`. The value of such an access key is the digest of its secret.
    var isDeclared: Bool { components[0] == "declared" }
    /// The key of its account.
    var root: String { "\(components[0])/\(account)" }
    /// The key of the same account in the other source.
    var otherAccount: String { (isDeclared ? "identity/" : "declared/") + account }
    /// The key of the same entry in the other source.
    var twin: String { ([otherAccount[...]] + components.dropFirst(2)).joined(separator: "/") }
    /// The keys, in both sources, of the user or the role that it is or belongs to. A command keeps the keys of a declared user in its twin.
    var principalKeys: [String] {
        guard components.count > 3, components[2] != "key" else { return [] }
        return [root, otherAccount].map { "\($0)/\(components[2])/\(components[3])" }
    }

    private var kind: Substring { components.count > 3 ? components[components.count - 2] : "account" }
}

/// What the rules about identities need to know of entries and of the node.
package struct IdentityPorts {
    /// The digest of the ID and the secret of an access key, given its entry.
    package var secret: (String, String) -> String
    /// The *bare* digest of an access key, which is that of its secret without its ID; nil if the node does not know the secret.
    package var bareSecret: (String, String) -> String? = { _, _ in nil }
    /// The one text for the value of an entry.
    package var canonical: (String, String) -> String = { $1 }
    /// What reports call an entry.
    package var subject: (String) -> String = { $0 }
    /// Whether a principal or a setting of a state would allow less if it had to agree with another value.
    package var narrows: (CellState, String, String?) -> Bool = { _, _, _ in true }
    /// Whether the cell has resources or events of an account.
    package var hasData: (String) -> Bool = { _ in false }
    /// Why the cell cannot use some of these edits, by key.
    package var errors: ([StateEdit], CellState) -> [String: String] = { _, _ in [:] }

    package init(secret: @escaping (String, String) -> String) { self.secret = secret }
}
