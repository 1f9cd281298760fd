import EventModel

/// A user or a role of an account, as the configuration declares it.
public struct PrincipalDeclaration: Sendable, Equatable {
    /// The kinds of principal that the configuration declares.
    public enum Kind: String, Sendable, CaseIterable {
        /// A user signs requests with its own keys.
        case user
        /// Rules assume a role for their deliveries.
        case role
    }

    /// User or role.
    public var kind: Kind
    /// The name, unique among the account's principals of the kind.
    public var name: String
    /// The path, which begins and ends with a slash.
    public var path: String
    /// Tags, for `aws:PrincipalTag/...`.
    public var tags: [Tag] = []
    /// Texts of the identity policies.
    public var policies: [String] = []
    /// The text of the policy that limits what the identity policies can grant; nil for no limit.
    public var permissionsBoundary: String?
    /// The text of a role's trust policy; nobody can assume a role without one.
    public var trustPolicy: String?
    /// The ids of a user's active access keys, which IAM lists.
    package var accessKeyIDs: [String] = []

    /// Creates a principal without policies.
    public init(kind: Kind, name: String, path: String = "/") {
        self.kind = kind
        self.name = name
        self.path = path
    }

    /// The ARN of the user or role.
    public func arn(in account: AccountID) -> String {
        "arn:aws:iam::\(account):\(kind.rawValue)\(path)\(name)"
    }

    /// What is wrong with a name or path, or nil. IAM's characters are allowed, at most 64 in a name and 512 in a path.
    public static func fault(name: String, path: String) -> String? {
        let extra = Set("+=,.@-_".utf8)
        let isName =
            !name.isEmpty && name.utf8.count <= 64 && name.utf8.allSatisfy { isAlphanumeric($0) || extra.contains($0) }
        guard isName else { return "a name has 1 to 64 letters, digits and characters of +=,.@-_" }
        let isPath =
            path.utf8.first == UInt8(ascii: "/") && path.utf8.last == UInt8(ascii: "/") && path.utf8.count <= 512
            && path.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
        return isPath ? nil : "a path begins and ends with a slash and has at most 512 printable characters"
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        (0x30...0x39).contains(byte) || (0x41...0x5A).contains(byte) || (0x61...0x7A).contains(byte)
    }
}

/// What the configuration declares about an account: its place in an organization and its principals.
public struct AccountDeclaration: Sendable, Equatable {
    /// The account.
    public var account: AccountID
    /// The organization; nil when the account is in none.
    public var organizationID: String?
    /// The account's places in the organization, for `aws:PrincipalOrgPaths`.
    public var organizationPaths: [String] = []
    /// Users and roles.
    public var principals: [PrincipalDeclaration] = []
    /// Whether the account declares roles that are not in ``principals`` because they have a mistake. Its rules can then use no
    /// other roles either.
    public var hasRefusedRoles = false
    /// The ids of the root's active access keys, which IAM lists.
    package var accessKeyIDs: [String] = []

    /// Creates an account without declarations.
    public init(account: AccountID) {
        self.account = account
    }
}
