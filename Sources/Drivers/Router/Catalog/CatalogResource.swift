import EventModel

/// The key of a resource that belongs to an account and has no bus, such as a connection.
public struct ResourceKey: Hashable, Sendable {
    /// The kinds of resources, with the name that begins their keys in the store.
    public enum Kind: String, Sendable, CaseIterable {
        /// How API destinations authorize themselves.
        case connection
        /// An HTTP endpoint.
        case apiDestination = "api-destination"
    }

    /// The kind.
    public var kind: Kind
    /// The region.
    public var region: String
    /// The owner.
    public var account: AccountID
    /// The name, without `/`.
    public var name: String

    /// Creates a key.
    public init(_ kind: Kind, region: String, account: AccountID, name: String) {
        self.kind = kind
        self.region = region
        self.account = account
        self.name = name
    }

    /// The key of the entry in the store.
    var text: String { "\(kind.rawValue)/\(region)/\(account)/\(name)" }

    /// Reads the key of an entry; nil if it has no resource.
    init?(text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 4, let kind = Kind(rawValue: parts[0]), let account = AccountID(parts[2]) else {
            return nil
        }
        self.init(kind, region: parts[1], account: account, name: parts[3])
    }

    /// Whether the key of an entry is that of a resource.
    static func isResource(_ text: String) -> Bool {
        Kind.allCases.contains { text.utf8.starts(with: "\($0.rawValue)/".utf8) }
    }
}

/// One version of a resource. Whoever reads it often can keep what they have made of it as long as the object is the same.
final class CatalogResource {
    /// The form in the store. Its member ``secretMember`` is sealed text.
    let object: JSONObject

    /// The member with everything secret of a resource. It is sealed in the store, and open while an account moves.
    static let secretMember = "secret"

    init(_ object: JSONObject) { self.object = object }
}

extension CatalogState {
    /// The resources of an account, by kind, region and name.
    func resourceKeys(of account: AccountID) -> [ResourceKey] {
        resources.keys.filter { $0.account == account }.sorted { $0.text.utf8.lexicographicallyPrecedes($1.text.utf8) }
    }

    /// The names of the resources of a kind that an account has in a region, sorted.
    func resourceNames(_ kind: ResourceKey.Kind, of account: AccountID, region: String) -> [String] {
        resources.keys.filter { $0.kind == kind && $0.account == account && $0.region == region }.map(\.name)
            .sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }
}

/// Encrypts secrets for the store.
public protocol SecretSealer: AnyObject {
    /// Encrypts a secret that belongs to a resource; nil when that fails.
    func seal(_ secret: String, of owner: String) -> String?

    /// Decrypts a secret; nil when it was sealed with another key or for another resource, or is damaged.
    func open(_ sealed: String, of owner: String) -> String?
}

extension RouterContext {
    /// A resource with its secret in readable form, for a move; nil when the secret cannot be opened.
    func opened(_ object: JSONObject, of key: ResourceKey) -> JSONObject? {
        replaced(in: object) { sealer?.open($0, of: key.text) }
    }

    /// A resource with its secret sealed for this store; nil when that fails.
    func sealed(_ object: JSONObject, of key: ResourceKey) -> JSONObject? {
        replaced(in: object) { sealer?.seal($0, of: key.text) }
    }

    private func replaced(in object: JSONObject, _ change: (String) -> String?) -> JSONObject? {
        guard let text = object[CatalogResource.secretMember]?.string else { return object }
        guard let changed = change(text) else { return nil }
        var object = object
        object[CatalogResource.secretMember] = .string(changed)
        return object
    }
}
