import SansIO

/// The accounts that a node may host and represent, from the DNS names of its certificate:
/// `<account>.account.<trust domain>` for each one, or `*.account.<trust domain>` for all (architecture §6).
/// Many accounts may share a packed name, and a name may be below an ``AccountRange``. The scope also contains the organizations
/// that the certificate covers.
public struct AccountScope: Hashable, Sendable {
    /// True if the certificate names every account of the trust domain.
    public let isEverything: Bool
    /// The accounts that are named individually, in order and without duplicates.
    public let accounts: [AccountID]
    /// The organizations of which the node may say that its accounts belong to them.
    public let organizations: OrganizationScope

    /// Creates a scope.
    public init(
        isEverything: Bool = false,
        accounts: [AccountID] = [],
        organizations: OrganizationScope = OrganizationScope()
    ) {
        self.isEverything = isEverything
        self.accounts = Array(Set(accounts)).sorted()
        self.organizations = organizations
    }

    /// Reads the scope from the names of a certificate. Names of another form are ignored.
    ///
    /// - Parameters:
    ///   - identity: the names of a verified certificate.
    ///   - trustDomain: the trust domain, in lower case; empty for none, which gives an empty scope.
    public init(_ identity: CertificateIdentity, trustDomain: String) {
        let suffix = ".account.\(trustDomain)"
        var everything = false
        var accounts: [AccountID] = []
        var paths: [String] = []
        for name in identity.dnsNames.map({ $0.lowercased() }) where !trustDomain.isEmpty {
            guard name.hasSuffix(suffix) else {
                if let path = OrganizationScope.path(name, trustDomain: trustDomain) { paths.append(path) }
                continue
            }
            let label = String(name.dropLast(suffix.count))
            if label == "*" {
                everything = true
            } else if let account = AccountID(label) ?? AccountRange.account(named: label) {
                accounts.append(account)
            } else {
                accounts += Self.unpack(label)
            }
        }
        let isAny = paths.contains("*")
        let organizations = OrganizationScope(isEverything: isAny, paths: paths.filter { $0 != "*" })
        self.init(isEverything: everything, accounts: accounts, organizations: organizations)
    }

    /// Whether the certificate covers an account.
    public func covers(_ account: AccountID) -> Bool {
        isEverything || accounts.containsInOrder(account)
    }
}
