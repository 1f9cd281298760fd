import AccessPolicy
import EventModel
import SansIO

/// The declared accounts, users and roles with their compiled policies. Each reading of the configuration makes a new one.
public struct IdentityDirectory: Sendable {
    /// A principal with its own policies.
    public struct Identity: Sendable {
        /// The principal.
        public var principal: Principal
        /// Its identity policies.
        public var policies: IdentityPolicies
        /// The permissions boundary, if the principal has one.
        public var permissionsBoundary: CompiledPolicy?
        /// Whether a policy of the principal cannot be read. All its requests are then refused.
        public var isClosed = false
        var origin: Origin = .configuration
        /// The name of each identity policy, if they have names.
        var policyNames: [String] = []
        var sessionPolicies: [CompiledPolicy] = []
        /// The policies that are missing above, until a decision needs them.
        var uncompiled: PolicyTexts?
    }

    /// The stored policies of a principal. It is a class to keep identities cheap to copy.
    final class PolicyTexts: Sendable {
        /// Nil if the configuration declares them.
        let identity: [String]?
        let boundary: String?
        let session: [String]

        init(identity: [String]?, boundary: String?, session: [String] = []) {
            self.identity = identity
            self.boundary = boundary
            self.session = session
        }

        var all: [String] { (identity ?? []) + session + (boundary.map { [$0] } ?? []) }
        var bytes: Int { all.reduce(0) { $0 + $1.utf8.count } }
    }

    /// Who made a principal.
    enum Origin {
        case configuration
        /// A tenant, through IAM or STS.
        case tenant
        /// Nobody: it is a role that does not exist, and has the rights of its account.
        case placeholder
    }

    struct Role {
        var arn: String
        var attributes: PrincipalAttributes
        var name: String
        var path: String
        var account: AccountID
        var trust: CompiledPolicy?
        /// The stored trust policy, until a decision needs it.
        var uncompiledTrust: String?
        var identity: Identity
        /// The partition under whose name the role was asked for.
        var partition = "aws"
        var id: String
        var maximumSessionSeconds: Int = RoleFacts.defaultSessionSeconds

        func session(_ name: String) -> Identity {
            var session = identity
            var attributes = attributes
            if identity.origin == .tenant { attributes.userID = "\(id):\(name)" }
            session.principal = .roleSession(
                role: self.name,
                path: path,
                session: name,
                of: account,
                attributes: attributes,
                partition: partition
            )
            return session
        }
    }

    private struct Account {
        var attributes: PrincipalAttributes
        var root: Identity
        var declaresRoles: Bool
        var rootKeyIDs: [String]
        /// In the order of their lower-case names.
        var principals: [PrincipalDeclaration.Kind: [PrincipalDeclaration]]
        var names: [PrincipalKey]
    }

    /// The policies that cannot be read, one line each. All requests of their principals are refused.
    public private(set) var faults: [String] = []
    private var accounts: [AccountID: Account] = [:]
    /// By ARN in the partition `aws`. Strings compare exactly among names, which are ASCII; lookups check the bytes.
    private var users: [String: Identity] = [:]
    private var roles: [String: Role] = [:]

    /// Creates a directory.
    ///
    /// - Parameter declarations: the accounts with their principals; the last declaration of an account counts.
    public init(_ declarations: [AccountDeclaration] = []) {
        for declaration in declarations { add(declaration) }
    }

    /// The principal of an API caller: the root of an account, or a user.
    ///
    /// - Parameter arn: the caller's ARN.
    /// - Returns: nil for an undeclared user and for any other text.
    public func identity(arn: String) -> Identity? {
        if let user = users[arn], user.principal.arn.utf8.elementsEqual(arn.utf8) { return user }
        guard var parsed = ARN(arn), parsed.service == "iam" else { return nil }
        let isElsewhere = parsed.partition != "aws"
        parsed.partition = "aws"
        let own = parsed.resource == "root" ? AccountID(parsed.account).map(root) : users[parsed.description]
        guard isElsewhere, var identity = own else { return parsed.resource == "root" ? own : nil }
        guard let principal = Principal(arn: arn, attributes: identity.principal.attributes) else { return nil }
        identity.principal = principal
        return identity
    }

    /// The root of an account.
    public func root(_ account: AccountID) -> Identity {
        accounts[account]?.root ?? Identity(principal: .root(of: account), policies: .none)
    }

    func attributes(of account: AccountID) -> PrincipalAttributes {
        accounts[account]?.attributes ?? PrincipalAttributes()
    }

    package func rootKeyIDs(of account: AccountID) -> [String] { accounts[account]?.rootKeyIDs ?? [] }

    /// The users or roles of an account, in the order of their lower-case names.
    package func principals(_ kind: PrincipalDeclaration.Kind, of account: AccountID) -> [PrincipalDeclaration] {
        accounts[account]?.principals[kind] ?? []
    }

    /// A user or role by its name in any letter case. Of names that differ only in case, the exact one is preferred.
    package func principal(_ kind: PrincipalDeclaration.Kind, named name: String, in account: AccountID)
        -> PrincipalDeclaration?
    {
        let all = principals(kind, of: account)
        guard !all.isEmpty else { return nil }
        let lowered = name.lowercased()
        let start = all.orderedIndex { $0.name.lowercased() < lowered }
        let matches = all[start...].prefix { $0.name.lowercased() == lowered }
        return matches.first { $0.name == name } ?? matches.first
    }

    /// The names of an account's users and roles; nil if the configuration does not declare the account.
    package func names(of account: AccountID) -> [PrincipalKey]? { accounts[account]?.names }

    /// Whether the configuration declares the account.
    package func declares(_ account: AccountID) -> Bool { accounts[account] != nil }

    func role(_ arn: String) -> Role? {
        if let role = roles[arn] { return role.arn.utf8.elementsEqual(arn.utf8) ? role : nil }
        // Most ARNs are in the partition of the keys, and need not be read.
        guard !arn.utf8.starts(with: "arn:aws:".utf8), var parsed = ARN(arn) else { return nil }
        let partition = parsed.partition
        parsed.partition = "aws"
        guard var role = roles[parsed.description] else { return nil }
        role.partition = partition
        return role
    }

    /// Whether an account declares roles. If not, its rules may use any role of the account, with every right of the account.
    public func declaresRoles(_ account: AccountID) -> Bool {
        accounts[account]?.declaresRoles ?? false
    }

    private mutating func add(_ declaration: AccountDeclaration) {
        let account = declaration.account
        let attributes = PrincipalAttributes(
            organizationID: declaration.organizationID,
            organizationPaths: declaration.organizationPaths
        )
        accounts[account] = Account(
            attributes: attributes,
            root: Identity(principal: .root(of: account, attributes: attributes), policies: .none),
            declaresRoles: declaration.hasRefusedRoles || declaration.principals.contains { $0.kind == .role },
            rootKeyIDs: declaration.accessKeyIDs,
            principals: Dictionary(grouping: declaration.principals, by: \.kind).mapValues { principals in
                principals.map { ($0.name.lowercased(), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
            },
            names: declaration.principals.map { PrincipalKey($0.kind, named: $0.name) }
        )
        for principal in declaration.principals {
            var own = attributes
            own.tags = principal.tags.map { ($0.key, $0.value) }
            add(principal, own, account)
        }
    }

    private mutating func add(
        _ declared: PrincipalDeclaration,
        _ attributes: PrincipalAttributes,
        _ account: AccountID
    ) {
        let arn = declared.arn(in: account)
        var identity = Identity(
            principal: .user(declared.name, path: declared.path, of: account, attributes: attributes),
            policies: .none
        )
        var policies: [CompiledPolicy] = []
        for (index, text) in declared.policies.enumerated() {
            guard let policy = compile(text, .identity, "identity policy \(index + 1) of \(arn)") else {
                identity.isClosed = true
                continue
            }
            policies.append(policy)
        }
        if !policies.isEmpty { identity.policies = .policies(policies) }
        if let boundary = declared.permissionsBoundary {
            identity.permissionsBoundary = compile(boundary, .identity, "the permissions boundary of \(arn)")
            if identity.permissionsBoundary == nil { identity.isClosed = true }
        }
        switch declared.kind {
        case .user: users[arn] = identity
        case .role:
            // A trust policy that cannot be read lets nobody assume the role, like a missing one.
            let trust = declared.trustPolicy.flatMap { compile($0, .trust, "the trust policy of \(arn)") }
            roles[arn] = Role(
                arn: arn,
                attributes: attributes,
                name: declared.name,
                path: declared.path,
                account: account,
                trust: trust,
                identity: identity,
                id: declared.uniqueID(in: account)
            )
        }
    }

    private mutating func compile(
        _ text: String,
        _ attachment: PolicyDocument.Attachment,
        _ place: String
    ) -> CompiledPolicy? {
        do throws(PolicyError) {
            return try CompiledPolicy(parsing: text, attachment: attachment)
        } catch {
            faults.append("\(place) cannot be read: \(error)")
            return nil
        }
    }
}
