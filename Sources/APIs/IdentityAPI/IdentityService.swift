import AWSWire
import Authorization
import EventModel
import Router
import Sessions
import SigV4

/// The `sts` service: it issues sessions of roles, and recognizes them in later requests.
public final class IdentityService: APIService, SessionAuthority {
    private final class Verified {
        let credentials: SessionCredentials
        let key: AccessKeys.Key
        /// An estimate of the memory.
        var bytes: Int { 1_024 + 4 * credentials.token.utf8.count }

        init(_ credentials: SessionCredentials) {
            self.credentials = credentials
            let session = SigV4Session(token: credentials.token, expiresAt: credentials.expiresAt)
            let credential = SigV4Credential(secret: credentials.secret, session: session)
            key = AccessKeys.Key(credential: credential, caller: Caller(credentials.session))
        }
    }

    package weak var front: APIFront?
    private let router: EventRouter
    private let issuer: SessionIssuer
    private let grant: SessionGrant
    private let signIn: SignInRoute
    /// By access key id. Only genuine tokens enter, and one that is missing is verified again.
    private var cache: GenerationCache<String, Verified> = GenerationCache(limit: 16 << 20)

    /// Creates the service for a router in which sessions are installed.
    package init(
        router: EventRouter,
        issuer: SessionIssuer,
        webIdentities: WebIdentityVerifier,
        teams: TeamFinder,
        digest: any SigV4Digest
    ) {
        signIn = SignInRoute(provider: ConsoleProvider(webIdentities), teams: teams)
        self.router = router
        self.issuer = issuer
        grant = SessionGrant(router: router, issuer: issuer, webIdentities: webIdentities, digest: digest)
        router.calls.register(RemoteAssumeRole.method) { [weak self, grant] call, respond in
            RemoteAssumeRole(grant: grant).receive(call, front: self?.front, respond: respond)
        }
    }

    private static let protocols: [WireProtocol] = [
        .query(QueryProtocol(namespace: "https://sts.amazonaws.com/doc/2011-06-15/"))
    ]
    private static let audit: AuditRule = AuditRule(
        .change,
        """
        RoleArn RoleSessionName DurationSeconds Policy PolicyArns Tags TransitiveTagKeys SourceIdentity -ExternalId \
        -WebIdentityToken -Credentials.SecretAccessKey -Credentials.SessionToken
        """
    )

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        var model: ServiceModel = ServiceModel(name: "sts", protocols: protocols)
        model.customRoutes = [SignInRoute.route(to: nil)]
        return model
    }

    /// The service as data.
    public var model: ServiceModel {
        var webIdentity = Self.assuming(
            "AssumeRoleWithWebIdentity",
            keys: ["sts:RoleAuthorizedByIdp"],
            because: "The role's trust policy decides."
        )
        // Anyone could fill the line of an account, so `WebIdentityVerifier` counts by address.
        .limited(
            by: "64 calls of an address for an account, 256 for an account, and 1,024 for a node, or 4 for each account"
        )
        .returning { _ throws(AWSError) in
            throw .invalid("AssumeRoleWithWebIdentity takes a form of at most 64 KB and 64 fields.")
        }
        webIdentity.operation.runUnsigned = WebIdentityOperation(grant: grant).run
        let operations = [
            Self.assuming(
                "AssumeRole",
                keys: ["sts:ExternalId"],
                because: "The role's trust policy decides, together with the caller's policies."
            )
            // A call for a role of another cell waits for that cell.
            .limited(calls: 1_024, bytes: 16 << 10)
            .run { [unowned self] request, respond throws(AWSError) in try assumeRole(request.call, respond: respond) },
            webIdentity,
            AWSOperation<AccountID, Void>(
                "GetCallerIdentity",
                on: .exempt([], because: "No policy can deny it, as on AWS."),
                audit: .read
            ).returning {
                let caller = $0.call.caller
                return [
                    "Arn": .string(caller.arn), "UserId": .string(caller.userID),
                    "Account": .string(caller.account.description),
                ]
            },
        ]
        var model: ServiceModel = Self.outline.serving(operations, decider: router.decider)
        model.customRoutes = [SignInRoute.route(to: signIn)]
        return model
    }

    /// An operation that issues a session. ``SessionGrant`` asks about its actions, all with the same condition keys.
    private static func assuming(_ name: String, keys own: [String], because reason: String) -> AWSOperation<
        AccountID, Void
    > {
        let keys = SessionRequest.conditionKeys + own
        return AWSOperation(
            name,
            on: .exempt(["role"], keys: keys, because: reason),
            audit: audit,
            input: SessionRequest.shapes,
            output: ["Credentials", "AssumedRoleUser"].map { WireMember($0, .structure([])) }
        )
        .checking(
            DeclaredAction("sts:TagSession", on: ["role"], keys: keys),
            DeclaredAction("sts:SetSourceIdentity", on: ["role"], keys: keys)
        )
    }

    package func key(_ id: String, token: String) -> AccessKeys.Key? {
        if let known = cache.find(id, cost: \.bytes), known.credentials.token == token,
            issuer.isCurrent(known.credentials)
        {
            return known.key
        }
        guard let credentials = issuer.verify(token, digest: grant.digest), credentials.accessKeyID == id else {
            return nil
        }
        let verified = Verified(credentials)
        cache.insert(id, verified, cost: verified.bytes)
        return verified.key
    }

    package func account(claimedBy id: String) -> AccountID? {
        cache.find(id, cost: \.bytes)?.key.caller.account
    }

    private func assumeRole(_ call: APICall, respond: @escaping (APIResult) -> Void) throws(AWSError) {
        let subject = call.caller.subject
        var request = try SessionRequest(call.input, assumedBy: call.caller.arn)
        try grant.refuseRootIfStrict(call.caller)
        request.isChained = subject.roleSession != nil
        if case .session(_, let session) = subject { try request.inherit(from: session) }
        if let notice = router.context.suspensionNotice(of: request.account) { throw AWSError(.throttling, notice) }
        guard !router.catalog.state.paused.contains(request.account) else {
            throw AWSError(.throttling, "Account \(request.account) is moving to another cell. Try again in a moment.")
        }
        if router.context.accounts[request.account] == .removed, !router.decider.isHostedElsewhere(request.account) {
            throw AWSError(.throttling, PolicyDecider.removalText(request.account))
        }
        if let forwarder = router.forwarder, !router.catalog.state.accounts.contains(request.account) {
            return try RemoteAssumeRole(grant: grant).send(request, of: call, by: forwarder, respond: respond)
        }
        try grant.run(request, action: "sts:AssumeRole", by: .local(subject), in: call, respond: respond)
    }
}
