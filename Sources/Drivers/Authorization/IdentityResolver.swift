import AccessPolicy
import EventModel

/// Finds the principal and the compiled policies of a subject, in the configuration or else in the ``PrincipalStore``.
///
/// Results are cached with the generation of their account, so a change costs the same whatever the number of principals.
final class IdentityResolver {
    typealias Identity = IdentityDirectory.Identity
    typealias Role = IdentityDirectory.Role

    var directory: IdentityDirectory {
        didSet {
            cache.removeAll()
            store?.directoryChanged()
        }
    }
    weak var store: (any PrincipalStore)?

    private enum Key: Hashable {
        case user(ExactText)
        case role(ExactText)
        case serviceSession(ExactText, name: ExactText)
        case session(ObjectIdentifier)
        case remote(ExactText, session: ExactText, RemoteOrganization)
    }

    /// A text that is not equal to its other Unicode spellings, as long as one of them is ASCII.
    private struct ExactText: Hashable {
        let text: String
        let bytes: Int

        init(_ text: String) { (self.text, bytes) = (text, text.utf8.count) }
    }

    private final class Entry {
        var generation: UInt64 = 0
        var identity: Identity?
        var role: Role?
        /// Keeps the address in the key from being reused.
        var subject: AccessRequest.Subject?
        var account: AccountID?

        /// An estimate of the memory that the entry keeps alive.
        var bytes: Int {
            guard let identity = identity ?? role?.identity, identity.origin == .tenant else { return 4_096 }
            var all = identity.sessionPolicies + [identity.permissionsBoundary, role?.trust].compactMap { $0 }
            if case .policies(let policies) = identity.policies { all += policies }
            return all.reduce(4_096) { $0 + IdentityResolver.cost(of: $1.document.text) }
        }
    }

    private struct PolicyKey: Hashable {
        let text: [UInt8]
        let attachment: PolicyDocument.Attachment
    }

    private var cache: GenerationCache<Key, Entry>
    private var policies: GenerationCache<PolicyKey, CompiledPolicy>
    private var generations: [AccountID: UInt64] = [:]

    init(_ directory: IdentityDirectory, cacheBytes: Int) {
        self.directory = directory
        (cache, policies) = (GenerationCache(limit: 4 * cacheBytes), GenerationCache(limit: cacheBytes))
    }

    func invalidate(_ account: AccountID) { generations[account, default: 0] += 1 }

    func identity(_ subject: AccessRequest.Subject) -> Identity? {
        switch subject {
        case .principal(let arn, let account):
            let identity = entry(.user(ExactText(arn)), account) { $0.identity = user(arn) }.identity
            return identity?.principal.account == account ? identity : nil
        case .role(let arn, let name, let account):
            return entry(.serviceSession(ExactText(arn), name: ExactText(name)), account) {
                $0.identity = serviceRole(arn, in: account)?.session(name)
            }.identity
        case .session(let arn, let session):
            let key = Key.session(ObjectIdentifier(session))
            let found = entry(key, session.account) {
                ($0.subject, $0.identity) = (subject, identity(of: session, arn))
            }
            if found.subject == subject { return found.identity }
            // The session is used in another partition.
            return identity(of: session, arn)
        case .remote(let arn, let session, let account, let organization):
            return entry(.remote(ExactText(arn), session: ExactText(session), organization), account) {
                $0.identity = remote(arn, session, account, organization).map {
                    Identity(principal: $0, policies: .allowAll)
                }
            }.identity
        case .service(let name, _, _): return Identity(principal: .service(name), policies: .none)
        }
    }

    /// The role that a service gets for an ARN in a resource of an account. It may be a placeholder.
    func serviceRole(_ arn: String, in account: AccountID) -> Role? {
        let found = entry(.role(ExactText(arn)), account) { $0.role = placeholder(arn) ?? role(arn) }.role
        return found?.account == account ? found : nil
    }

    /// A role that exists.
    func role(_ arn: String) -> Role? {
        if let declared = directory.role(arn) { return declared }
        guard let name = PrincipalName(arn), name.kind == .role, let stored = stored(name) else { return nil }
        var role = role(name, identity(of: stored, name), id: stored.id)
        role.trust = stored.declaration.trustPolicy.flatMap { compile($0, .trust) }
        role.maximumSessionSeconds = stored.maximumSessionSeconds
        return role
    }

    func compile(_ text: String, _ attachment: PolicyDocument.Attachment = .identity) -> CompiledPolicy? {
        let key = PolicyKey(text: Array(text.utf8), attachment: attachment)
        if let known = policies.find(key, cost: { _ in Self.cost(of: text) }) { return known }
        guard let policy = try? CompiledPolicy(parsing: text, attachment: attachment) else { return nil }
        policies.insert(key, policy, cost: Self.cost(of: text))
        return policy
    }

    /// The size of a compiled policy. A wildcard compiles to a search table, and a text with variables to a token for each byte.
    /// Each value of a long list takes rows in several tables.
    static func cost(of policy: String) -> Int {
        let text = policy.utf8
        let values = max(0, text.count { $0 == UInt8(ascii: ",") } - 32)
        return 64 * values + text.count * (text.contains(UInt8(ascii: "$")) ? 4 : 1) + 128
            * max(0, text.count { $0 == UInt8(ascii: "*") } - 4)
    }

    private func entry(_ key: Key, _ account: AccountID, fill: (Entry) -> Void) -> Entry {
        let generation = generations[account] ?? 0
        if let known = cache.find(key, cost: \.bytes), known.generation == generation, known.account == account {
            return known
        }
        let entry = Entry()
        (entry.generation, entry.account) = (generation, account)
        fill(entry)
        cache.insert(key, entry, cost: entry.bytes)
        return entry
    }

    private func stored(_ name: PrincipalName) -> StoredPrincipal? {
        guard let stored = store?.principal(name.kind, named: name.name, in: name.account),
            stored.declaration.arn(in: name.account).utf8.elementsEqual(name.arn.utf8)
        else { return nil }
        return stored
    }

    private func user(_ arn: String) -> Identity? {
        if let declared = directory.identity(arn: arn) { return declared }
        guard let name = PrincipalName(arn), name.kind == .user else { return nil }
        return stored(name).map { identity(of: $0, name) }
    }

    private func identity(of stored: StoredPrincipal, _ name: PrincipalName) -> Identity {
        let declaration = stored.declaration
        var attributes = directory.attributes(of: name.account)
        attributes.tags = declaration.tags.map { ($0.key, $0.value) }
        attributes.userID = stored.id
        attributes.formerNames = stored.formerNames
        let compiled = declaration.policies.compactMap { compile($0) }
        let boundary = declaration.permissionsBoundary.flatMap { compile($0) }
        return Identity(
            principal: .user(
                name.name,
                path: name.path,
                of: name.account,
                attributes: attributes,
                partition: name.partition
            ),
            policies: .policies(compiled),
            permissionsBoundary: boundary,
            isClosed: stored.isIncomplete || compiled.count < declaration.policies.count
                || (boundary == nil && declaration.permissionsBoundary != nil),
            origin: .tenant,
            policyNames: stored.policyNames
        )
    }

    private func role(_ name: PrincipalName, _ identity: Identity, id: String) -> Role {
        Role(
            arn: name.arn,
            attributes: identity.principal.attributes,
            name: name.name,
            path: name.path,
            account: name.account,
            identity: identity,
            partition: name.partition,
            id: id
        )
    }

    private func placeholder(_ arn: String) -> Role? {
        guard let name = PrincipalName(arn), name.kind == .role, !directory.declaresRoles(name.account),
            store?.acceptsPlaceholder(name.arn, in: name.account) ?? true
        else { return nil }
        let root = directory.root(name.account).principal
        return role(name, Identity(principal: root, policies: .allowAll, origin: .placeholder), id: "")
    }

    private func identity(of session: RoleSession, _ arn: String) -> Identity? {
        guard var role = role(arn), role.id == session.roleID, role.account == session.account else { return nil }
        let overridden = Set(session.tags.map { $0.key.lowercased() })
        role.attributes.tags.removeAll { overridden.contains($0.key.lowercased()) }
        role.attributes.tags += session.tags.map { ($0.key, $0.value) }
        role.identity.origin = .tenant
        var identity = role.session(session.name)
        var texts = session.policyARNs.map { store?.managedPolicy($0, in: session.account) }
        if let inline = session.policy { texts.insert(inline, at: 0) }
        identity.sessionPolicies = texts.compactMap { $0.flatMap { compile($0) } }
        if identity.sessionPolicies.count < texts.count { identity.isClosed = true }
        let issued: ConditionValues = [("aws:TokenIssueTime", [CivilTime(session.issuedAt).iso8601])]
        identity.principal = identity.principal.adding(issued + session.context)
        return identity
    }

    /// A principal of a remote cell, known by its name only: a principal of this cell with the same name does not count.
    ///
    /// Its organization is the one that its cell proves, unless this cell's configuration declares the account too.
    private func remote(_ arn: String, _ session: String, _ account: AccountID, _ organization: RemoteOrganization)
        -> Principal?
    {
        var attributes = directory.attributes(of: account)
        if !directory.declares(account), case .proven(let place) = organization {
            attributes = PrincipalAttributes(organizationID: place.id, organizationPaths: place.paths)
        }
        if let root = ARN(arn), root.service == "iam", root.resource == "root", AccountID(root.account) == account {
            return .root(of: account, attributes: attributes, partition: root.partition)
        }
        guard let name = PrincipalName(arn), name.account == account else { return nil }
        guard name.kind == .role else {
            attributes.formerNames = FormerNames.read(session)
            return .user(name.name, path: name.path, of: account, attributes: attributes, partition: name.partition)
        }
        guard !session.isEmpty else { return nil }
        return .roleSession(
            role: name.name,
            path: name.path,
            session: session,
            of: account,
            attributes: attributes,
            partition: name.partition
        )
    }
}
