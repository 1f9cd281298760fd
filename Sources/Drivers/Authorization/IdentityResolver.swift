import AccessPolicy
import EventModel
import SansIO

/// Finds the principal and the compiled policies of a subject, in the configuration or else in the ``PrincipalStore``.
///
/// Results are cached with the generation of their account, so a change costs the same whatever the number of principals. Only the
/// functions that take a budget compile policies.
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
        case user(TextKey)
        case role(TextKey)
        case serviceSession(TextKey, name: TextKey)
        case session(ObjectIdentifier, arn: TextKey)
        case remote(TextKey, session: TextKey, RemoteOrganization)
    }

    private final class Entry {
        let key: Key
        var generation: UInt64 = 0
        var identity: Identity?
        var role: Role?
        /// Keeps the address in the key from being reused.
        var subject: AccessRequest.Subject?
        var account: AccountID?
        /// An estimate of the memory that the entry keeps alive.
        var bytes: Int = 4_096
        var grants: RecentGrants = RecentGrants()

        init(_ key: Key) { self.key = key }
    }

    private var cache: GenerationCache<Key, Entry>
    private var policies: PolicyCache
    private var generations: [AccountID: UInt64] = [:]

    init(_ directory: IdentityDirectory, cacheBytes: Int) {
        self.directory = directory
        cache = GenerationCache(limit: 4 * cacheBytes)
        policies = PolicyCache(bytes: cacheBytes)
    }

    func invalidate(_ account: AccountID) { generations[account, default: 0] += 1 }

    func generation(of account: AccountID) -> UInt64 { generations[account] ?? 0 }

    var loadingSteps: Int { policies.steps }

    /// Who a subject is. Its policies may be missing, so decisions need ``compiledIdentity(_:ready:work:)``.
    func identity(_ subject: AccessRequest.Subject) -> Identity? {
        if case .service(let name, _, _) = subject { return Identity(principal: .service(name), policies: .none) }
        return entry(of: subject)?.identity
    }

    /// Whether policies know a principal or a session.
    func knows(_ subject: AccessRequest.Subject) -> Bool { entry(of: subject)?.identity != nil }

    /// See ``RecentGrants/candidate(for:)``.
    func grant(for request: AccessRequest) -> RecentGrants.Grant? {
        entry(of: request.subject)?.grants.candidate(for: request)
    }

    /// Keeps a grant that was just decided, for as long as the subject's identity stays as it is.
    func keep(_ grant: RecentGrants.Grant, for subject: AccessRequest.Subject) {
        if let entry = entry(of: subject) { keep(grant, in: entry) }
    }

    /// The grant for a service's request to assume the role that is its resource.
    func grant(toAssume request: AccessRequest) -> RecentGrants.Grant? {
        entry(ofRole: request.resource, in: request.resourceAccount).grants.candidate(for: request)
    }

    /// Keeps such a grant for as long as the role stays as it is.
    func keep(_ grant: RecentGrants.Grant, toAssume request: AccessRequest) {
        keep(grant, in: entry(ofRole: request.resource, in: request.resourceAccount))
    }

    private func keep(_ grant: RecentGrants.Grant, in entry: Entry) {
        let growth: Int = entry.grants.insert(grant)
        if growth > 0 { grow(entry, by: growth) }
    }

    /// A subject as if its own policies allowed everything.
    func identityWithoutPolicies(_ subject: AccessRequest.Subject) -> Identity? {
        identity(subject).map {
            Identity(principal: $0.principal, policies: .allowAll, isClosed: $0.isClosed, origin: $0.origin)
        }
    }

    func uncompiledPolicies(of subject: AccessRequest.Subject) -> IdentityDirectory.PolicyTexts? {
        entry(of: subject)?.identity?.uncompiled
    }

    /// A subject with all its policies. Those in `ready` are not compiled again.
    func compiledIdentity(
        _ subject: AccessRequest.Subject,
        ready: [TextKey: PolicyCache.Entry]? = nil,
        work: WorkBudget
    ) -> Identity? {
        guard let entry = entry(of: subject) else { return identity(subject) }
        guard let texts = entry.identity?.uncompiled, var identity = entry.identity else { return entry.identity }
        var bytes: Int = 0
        var isReadable: Bool = true
        func policy(_ text: String) -> CompiledPolicy? {
            let found: PolicyCache.Entry = ready?[TextKey(text)] ?? compile(text, .identity, work: work)
            bytes += found.bytes - text.utf8.count
            if found.policy == nil { isReadable = false }
            return found.policy
        }
        if let own = texts.identity { identity.policies = .policies(own.compactMap(policy)) }
        if let boundary = texts.boundary { identity.permissionsBoundary = policy(boundary) }
        identity.sessionPolicies = texts.session.compactMap(policy)
        if !isReadable { identity.isClosed = true }
        identity.uncompiled = nil
        entry.identity = identity
        grow(entry, by: bytes)
        return identity
    }

    /// Nil for a service.
    private func entry(of subject: AccessRequest.Subject) -> Entry? {
        switch subject {
        case .principal(let arn, let account):
            return entry(.user(TextKey(arn)), account) {
                if let found = user(arn), found.principal.account == account { $0.identity = found }
            }
        case .role(let arn, let name, let account):
            return entry(.serviceSession(TextKey(arn), name: TextKey(name)), account) {
                $0.identity = serviceRole(arn, in: account)?.session(name)
            }
        case .session(let arn, let session):
            return entry(.session(ObjectIdentifier(session), arn: TextKey(arn)), session.account) {
                ($0.subject, $0.identity) = (subject, identity(of: session, arn))
            }
        case .remote(let arn, let session, let account, let organization):
            return entry(.remote(TextKey(arn), session: TextKey(session), organization), account) {
                $0.identity = remote(arn, session, account, organization).map {
                    Identity(principal: $0, policies: .allowAll)
                }
            }
        case .service: return nil
        }
    }

    /// The role that a service gets for an ARN in a resource of an account. It may be a placeholder.
    func serviceRole(_ arn: String, in account: AccountID) -> Role? { entry(ofRole: arn, in: account).role }

    /// The same with its trust policy.
    func trustingRole(_ arn: String, in account: AccountID, work: WorkBudget) -> Role? {
        let entry: Entry = entry(ofRole: arn, in: account)
        if let text = entry.role?.uncompiledTrust {
            let found: PolicyCache.Entry = compile(text, .trust, work: work)
            entry.role?.trust = found.policy
            entry.role?.uncompiledTrust = nil
            grow(entry, by: found.bytes - text.utf8.count)
        }
        return entry.role
    }

    private func entry(ofRole arn: String, in account: AccountID) -> Entry {
        entry(.role(TextKey(arn)), account) {
            if let found = placeholder(arn) ?? role(arn), found.account == account { $0.role = found }
        }
    }

    /// A role that exists.
    func role(_ arn: String) -> Role? {
        if let declared = directory.role(arn) { return declared }
        guard let name = PrincipalName(arn), name.kind == .role, let stored = stored(name) else { return nil }
        var role = role(name, identity(of: stored, name), id: stored.id)
        role.uncompiledTrust = stored.declaration.trustPolicy
        role.maximumSessionSeconds = stored.maximumSessionSeconds
        return role
    }

    func compile(_ text: String, _ attachment: PolicyDocument.Attachment, work: WorkBudget) -> PolicyCache.Entry {
        policies.entry(PolicyCache.Key(text: text, attachment: attachment), work: work)
    }

    private func grow(_ entry: Entry, by bytes: Int) {
        assert(bytes >= 0, "a compiled policy includes its text")
        entry.bytes += bytes
        cache.insert(entry.key, entry, cost: bytes)
    }

    private func entry(_ key: Key, _ account: AccountID, fill: (Entry) -> Void) -> Entry {
        let generation = generations[account] ?? 0
        if let known = cache.find(key, cost: \.bytes), known.generation == generation, known.account == account {
            return known
        }
        let entry = Entry(key)
        (entry.generation, entry.account) = (generation, account)
        fill(entry)
        entry.bytes += (entry.identity ?? entry.role?.identity)?.uncompiled?.bytes ?? 0
        entry.bytes += entry.role?.uncompiledTrust?.utf8.count ?? 0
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
        return Identity(
            principal: .user(
                name.name,
                path: name.path,
                of: name.account,
                attributes: attributes,
                partition: name.partition
            ),
            policies: .policies([]),
            isClosed: stored.isIncomplete,
            origin: .tenant,
            policyNames: stored.policyNames,
            uncompiled: .init(identity: declaration.policies, boundary: declaration.permissionsBoundary)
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
        let overridden = Set(session.tags.map { TextKey($0.key.lowercased()) })
        role.attributes.tags.removeAll { overridden.contains(TextKey($0.key.lowercased())) }
        role.attributes.tags += session.tags.map { ($0.key, $0.value) }
        role.identity.origin = .tenant
        var identity = role.session(session.name)
        var texts = session.policyARNs.map { store?.managedPolicy($0, in: session.account) }
        if let inline = session.policy { texts.insert(inline, at: 0) }
        let own: IdentityDirectory.PolicyTexts? = identity.uncompiled
        identity.uncompiled = .init(identity: own?.identity, boundary: own?.boundary, session: texts.compactMap { $0 })
        if texts.contains(nil) { identity.isClosed = true }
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
