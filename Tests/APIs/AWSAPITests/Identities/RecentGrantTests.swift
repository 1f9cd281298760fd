import AccessPolicy
import Authorization
import EventModel
import MemoryPorts
import SansIO
import Testing

/// A decider that remembers grants answers like a new one, whatever has changed in between.
@Suite struct RecentGrantTests {
    /// Each is one difference in the world or in the request.
    private enum Fact: CaseIterable {
        case denyInIdentity, denyInBoundary, denyInSession, denyInResource, denyInGuardrail, denyInConfiguration
        case deleted, recreated, principalTag, declaredOrganization, registeredOrganization, lateTime
        case session, declaredUser, otherAction, otherResource, alias, withoutPolicy, foreign, inRemoteCell
        case address, insecure, userAgent, referer, region, fromService, resourceTag, inheritedTag, attribute
        case key, assumedKey, anyEvent, someEvent, onlyDeny, smallBudget, unknownAliases
    }

    /// What the Deny applies to, and the facts that decide whether it does.
    private static let denials: [(scope: String, facts: [Fact])] = [
        ("'Action':'*','Resource':'*'", [.deleted, .recreated, .foreign, .onlyDeny, .withoutPolicy]),
        ("'Action':'sqs:DeleteMessage','Resource':'*'", [.otherAction]),
        ("'Action':'*','Resource':'arn:aws:sqs:*:*:secret'", [.otherResource, .alias]),
        ("'Action':'*','Resource':'arn:aws:sqs:*:*:${aws:UserAgent}'", [.userAgent]),
        (condition("IpAddress", "aws:SourceIp", "10.0.0.2/32"), [.address]),
        (condition("Bool", "aws:SecureTransport", "false"), [.insecure]),
        (condition("StringEquals", "aws:Referer", "x"), [.referer]),
        (condition("StringEquals", "aws:RequestedRegion", "eu-west-1"), [.region]),
        (condition("ArnLike", "aws:SourceArn", "arn:aws:pipes:*:*:*"), [.fromService]),
        (condition("StringEquals", "aws:ResourceTag/t", "x"), [.resourceTag, .inheritedTag, .inRemoteCell]),
        (condition("ForAnyValue:StringEquals", "kms:ResourceAliases", "alias/x"), [.unknownAliases]),
        (condition("StringEquals", "aws:PrincipalTag/t", "x"), [.principalTag]),
        (condition("StringEquals", "events:source", "\u{E9}"), [.key, .assumedKey, .attribute, .anyEvent]),
        (condition("StringNotEquals", "events:source", "\u{E9}"), [.someEvent]),
        (condition("StringEquals", "aws:PrincipalOrgID", "o-a"), [.declaredOrganization]),
        (condition("StringEquals", "aws:ResourceOrgID", "o-a"), [.registeredOrganization]),
        (condition("ForAnyValue:StringLike", "aws:ResourceOrgPaths", "o-a/*"), [.registeredOrganization]),
        (condition("DateGreaterThan", "aws:CurrentTime", "2030-01-01T00:00:00Z"), [.lateTime]),
        (condition("NumericGreaterThan", "aws:EpochTime", "1893456000"), [.lateTime]),
    ]

    private static func condition(_ comparison: String, _ key: String, _ value: String) -> String {
        "'Action':'*','Resource':'*','Condition':{'\(comparison)':{'\(key)':'\(value)'}}"
    }

    private final class World: PrincipalStore, AccountPlaces {
        let account: AccountID
        let other: AccountID
        let scope: String
        let session: RoleSession
        let shard = VirtualShard()
        var facts: Set<Fact> = []
        var directory = IdentityDirectory()

        init(scope: String) throws {
            account = try #require(AccountID("111122223333"))
            other = try #require(AccountID("444455556666"))
            self.scope = scope
            session = RoleSession(
                roleARN: "arn:aws:iam::\(account):role/r",
                roleID: "ID1",
                name: "s",
                account: account,
                issuedAt: Timestamp(milliseconds: 0),
                policyARNs: ["arn:aws:iam::\(account):policy/p"]
            )
            declare()
        }

        private func policy(denying fact: Fact, principal: String = "") -> String {
            let deny = facts.contains(fact) ? ",{'Effect':'Deny',\(principal)\(scope)}" : ""
            return Self.document("{'Effect':'Allow',\(principal)'Action':'*','Resource':'*'}\(deny)")
        }

        private static func document(_ statements: String) -> String {
            "{'Version':'2012-10-17','Statement':[\(statements)]}".replacing("'", with: "\"")
        }

        private func declare() {
            var user = PrincipalDeclaration(kind: .user, name: "declared")
            user.policies = [policy(denying: .denyInConfiguration)]
            var declaration = AccountDeclaration(account: account)
            declaration.principals = [user]
            declaration.organizationID = facts.contains(.declaredOrganization) ? "o-a" : nil
            directory = IdentityDirectory([declaration])
        }

        private var guardrails: GuardrailSet {
            guard facts.contains(.denyInGuardrail) else { return GuardrailSet() }
            let document = Self.document("{'Effect':'Deny',\(scope)}")
            return GuardrailSet([Guardrail(name: "g", attachments: [.account(account)], document: document)])
        }

        func newDecider() -> PolicyDecider {
            let decider = PolicyDecider(clock: shard, directory: directory)
            decider.store = self
            decider.enforce(guardrails, places: self)
            return decider
        }

        /// Tells the decider no more than the owner of the fact does. It is not told about the time or the registry.
        func toggle(_ fact: Fact, in decider: PolicyDecider) {
            facts.formSymmetricDifference([fact])
            switch fact {
            case .denyInIdentity, .denyInBoundary, .denyInSession, .deleted, .recreated, .principalTag:
                decider.invalidate(account)
            case .denyInConfiguration, .declaredOrganization:
                declare()
                decider.directory = directory
            case .denyInGuardrail: decider.enforce(guardrails, places: self)
            case .lateTime: shard.setClock(forwardBy: .seconds(facts.contains(fact) ? 315_360_000 : -315_360_000))
            default: break
            }
        }

        private var resource: PolicyResource {
            let owner = facts.contains(.foreign) ? other : account
            var resource = PolicyResource(
                arn: "arn:aws:sqs:us-east-1:\(other):\(facts.contains(.otherResource) ? "secret" : "orders")",
                account: owner,
                region: facts.contains(.region) ? "eu-west-1" : "us-east-1",
                tags: [EventModel.Tag(key: "t", value: facts.contains(.resourceTag) ? "x" : "y")],
                policy: facts.contains(.withoutPolicy)
                    ? nil : policy(denying: .denyInResource, principal: "'Principal':'*',"),
                aliases: facts.contains(.alias) ? ["arn:aws:sqs:us-east-1:\(other):secret"] : [],
                inheritedTags: facts.contains(.inheritedTag) ? [EventModel.Tag(key: "t", value: "x")] : [],
                attributes: facts.contains(.attribute) ? [("events:source", ["\u{E9}"])] : []
            )
            resource.isInRemoteCell = facts.contains(.inRemoteCell)
            resource.hasUnknownAliases = facts.contains(.unknownAliases)
            return resource
        }

        private var request: AccessRequest {
            let user = "arn:aws:iam::\(account):user/\(facts.contains(.declaredUser) ? "declared" : "stored")"
            let client = RequestOrigin.Connection(
                address: facts.contains(.address) ? "10.0.0.2" : "10.0.0.1",
                isSecure: !facts.contains(.insecure),
                userAgent: facts.contains(.userAgent) ? "orders" : "client",
                referer: facts.contains(.referer) ? "x" : "y",
                region: "us-east-1"
            )
            let pipe = RequestOrigin.service(sourceARN: "arn:aws:pipes:us-east-1:\(account):pipe/p", account: account)
            var request = AccessRequest(
                subject: facts.contains(.session) ? session.subject : .principal(arn: user, account: account),
                action: facts.contains(.otherAction) ? "sqs:DeleteMessage" : "sqs:SendMessage",
                resource: resource,
                origin: facts.contains(.fromService) ? pipe : .client(client),
                // `String` takes these two texts for equal, and policies do not.
                keys: [("events:source", [facts.contains(.key) ? "\u{E9}" : "e\u{301}"])]
            )
            if facts.contains(.assumedKey) { request.assumedKeys = [("events:source", ["\u{E9}"])] }
            request.isForAnyEvent = facts.contains(.anyEvent)
            request.isForSomeEvent = facts.contains(.someEvent)
            request.needsAllow = !facts.contains(.onlyDeny)
            return request
        }

        func ask(_ decider: PolicyDecider) -> (verdict: AccessVerdict, steps: Int) {
            let work = WorkBudget(limit: facts.contains(.smallBudget) ? 1_000 : WorkBudget.standardLimit)
            return (decider.decide(request, work: work), work.spent)
        }

        func principal(_ kind: PrincipalDeclaration.Kind, named name: String, in: AccountID) -> StoredPrincipal? {
            guard !facts.contains(.deleted) else { return nil }
            var declaration = PrincipalDeclaration(kind: kind, name: name)
            declaration.policies = [policy(denying: .denyInIdentity)]
            declaration.permissionsBoundary = facts.contains(.denyInBoundary) ? policy(denying: .denyInBoundary) : nil
            declaration.tags = [EventModel.Tag(key: "t", value: facts.contains(.principalTag) ? "x" : "y")]
            return StoredPrincipal(declaration, id: facts.contains(.recreated) ? "ID2" : "ID1")
        }

        func place(of account: AccountID) -> AccountPlace {
            facts.contains(.registeredOrganization)
                ? .member(OrganizationPlace(id: "o-a", paths: ["o-a/r-1/"])) : .outside
        }

        func managedPolicy(_ arn: String, in account: AccountID) -> String? { policy(denying: .denyInSession) }
        func trustPolicy(ofRole name: String, in: AccountID, remote: (arn: String, id: String)?) -> String? { nil }
        func identityProvider(issuer: String, of account: AccountID) -> IdentityProvider? { nil }
        func acceptsPlaceholder(_ arn: String, in account: AccountID) -> Bool { false }
        func tags(ofEntity arn: ARN) -> [EventModel.Tag] { [] }
        func directoryChanged() {}
    }

    @Test func everyChangeTakesEffectWithTheNextRequest() throws {
        let places: [[Fact]] = [
            [.denyInIdentity], [.denyInBoundary], [.session, .denyInSession], [.denyInResource], [.denyInGuardrail],
            [.declaredUser, .denyInConfiguration],
        ]
        var generator = SeededGenerator(seed: 91)
        var repeated = 0
        for (scope, deciding) in Self.denials {
            let world = try World(scope: scope)
            let decider = world.newDecider()
            var verdicts: Set<Bool> = []
            func toggle(_ fact: Fact) {
                world.toggle(fact, in: decider)
                let expected = world.ask(world.newDecider())
                for _ in 0..<2 { #expect(world.ask(decider) == expected, "\(scope) with \(world.facts)") }
                verdicts.insert(expected.verdict.isAllowed)
            }
            for place in places {
                place.forEach(toggle)
                for fact in deciding { [fact, fact].forEach(toggle) }
                let drawn = (0..<4).map { _ in Fact.allCases[Int.random(in: Fact.allCases.indices, using: &generator)] }
                (drawn + drawn.shuffled(using: &generator)).forEach(toggle)
                place.reversed().forEach(toggle)
            }
            #expect(verdicts == [true, false], "\(scope)")
            repeated += decider.repeatedGrants
        }
        #expect(repeated > 500)
    }

    @Test func aRequestThatManagesIdentitiesOrIsLargeIsDecidedAnew() throws {
        let world = try World(scope: "")
        let decider = world.newDecider()
        func repetitions(of action: String, value: String) -> Int {
            let before = decider.repeatedGrants
            let request = AccessRequest(
                subject: world.session.subject,
                action: action,
                resource: .all(of: world.account, in: nil),
                origin: .node(in: "us-east-1"),
                keys: [("events:source", [value])]
            )
            for _ in 0..<3 { #expect(decider.decide(request, work: WorkBudget()) == .allowed) }
            return decider.repeatedGrants - before
        }
        #expect(repetitions(of: "events:PutEvents", value: String(repeating: "x", count: 5_000)) == 0)
        #expect(repetitions(of: "events:PutEvents", value: "x") == 2)
        #expect(repetitions(of: "iam:PassRole", value: "x") == 0)
    }

    /// A new property of a request must join `hasSameAim` or `hasSameContext`, and the facts above.
    @Test func aRequestHasOnlyPropertiesThatAreCompared() throws {
        let account = try #require(AccountID("111122223333"))
        let request = AccessRequest(
            subject: .principal(arn: "", account: account),
            action: "",
            resource: .all(of: account, in: nil),
            origin: .simulation
        )
        let compared = """
            subject action resource resourceAccount policy origin keys assumedKeys sourceOrganization region resourceTags \
            resourceKeys resourceAliases contextAliases needsAllow isInRemoteCell hasUnknownAliases isForAnyEvent \
            isForSomeEvent isFromPoller rule
            """
        #expect(Mirror(reflecting: request).children.compactMap(\.label).joined(separator: " ") == compared)
        let client = RequestOrigin.Connection(address: "", isSecure: true, userAgent: "", referer: "", region: "")
        #expect(Mirror(reflecting: client).children.count == 6)
    }
}
