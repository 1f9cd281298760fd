import EventModel

/// The identities that tenants manage through IAM. The store reports each change with ``PolicyDecider/invalidate(_:)``.
package protocol PrincipalStore: AnyObject {
    /// A user or role by its name in any letter case.
    func principal(_ kind: PrincipalDeclaration.Kind, named name: String, in account: AccountID) -> StoredPrincipal?
    /// A role's trust policy, in which deleted principals match nobody. `remote` is a caller as its own cell identifies it.
    func trustPolicy(ofRole name: String, in account: AccountID, remote: (arn: String, id: String)?) -> String?
    /// The default version of a managed policy of the account or of AWS.
    func managedPolicy(_ arn: String, in account: AccountID) -> String?
    func identityProvider(issuer: String, of account: AccountID) -> IdentityProvider?
    /// Whether services may use a role ARN, given in the partition `aws`, with all rights of the account.
    func acceptsPlaceholder(_ arn: String, in account: AccountID) -> Bool
    /// The tags of a user, role, policy or provider.
    func tags(ofEntity arn: ARN) -> [Tag]
    /// Called after the configuration's identities were replaced.
    func directoryChanged()
}

/// A user or role with the texts of all policies that apply to it, including those of its groups.
package struct StoredPrincipal {
    package var declaration: PrincipalDeclaration
    package var id: String
    package var maximumSessionSeconds: Int = RoleFacts.defaultSessionSeconds
    /// See ``PrincipalAttributes/formerNames``.
    package var formerNames: [String] = []
    /// The name or ARN of each identity policy.
    package var policyNames: [String] = []
    /// Whether one of its groups or policies is missing. That may have had a Deny, so all requests are refused.
    package var isIncomplete: Bool = false

    package init(_ declaration: PrincipalDeclaration, id: String) {
        self.declaration = declaration
        self.id = id
    }
}

/// A role of IAM or of the configuration.
package struct RoleFacts: Sendable, Equatable {
    package static let defaultSessionSeconds: Int = 3_600

    /// The ARN in the partition `aws`.
    package let arn: String
    package let id: String
    package let name: String
    package let account: AccountID
    package let maximumSessionSeconds: Int
    package let tags: [Tag]
}

/// An OpenID Connect provider that an account has registered.
package struct IdentityProvider: Sendable, Equatable {
    package let arn: String
    /// The URL, including `https://`.
    package let issuer: String
    package let clientIDs: [String]
    package let thumbprints: [String]

    package init(arn: String, issuer: String, clientIDs: [String], thumbprints: [String]) {
        self.arn = arn
        self.issuer = issuer
        self.clientIDs = clientIDs
        self.thumbprints = thumbprints
    }
}
