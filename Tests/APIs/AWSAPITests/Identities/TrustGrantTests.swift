import AccessPolicy
import Authorization
import EventModel
import MemoryPorts
import SansIO
import Testing

/// A decider that remembers who may assume a role answers like a new one, whatever has changed in between.
@Suite struct TrustGrantTests {
    /// Each is one difference in the world or in the request.
    private enum Fact: CaseIterable {
        case deny, deleted, roleTag, declaredOrganization, statedOrganization, lateTime
        case otherService, otherRule, otherSourceAccount, smallBudget
    }

    /// What the Deny of the trust policy applies to, and the fact that decides whether it does.
    private static let denials: [(scope: String, fact: Fact)] = [
        ("'Principal':'*'", .deleted),
        ("'Principal':{'Service':'pipes.amazonaws.com'}", .otherService),
        (condition("ArnLike", "aws:SourceArn", "arn:aws:events:*:*:rule/other"), .otherRule),
        (condition("StringEquals", "aws:SourceAccount", "777788889999"), .otherSourceAccount),
        (condition("StringEquals", "aws:SourceOrgID", "o-a"), .declaredOrganization),
        (condition("StringEquals", "aws:SourceOrgID", "o-b"), .statedOrganization),
        (condition("StringEquals", "aws:ResourceTag/t", "x"), .roleTag),
        (condition("DateGreaterThan", "aws:CurrentTime", "2030-01-01T00:00:00Z"), .lateTime),
    ]

    private static func condition(_ comparison: String, _ key: String, _ value: String) -> String {
        "'Principal':'*','Condition':{'\(comparison)':{'\(key)':'\(value)'}}"
    }

    private final class World: PrincipalStore {
        let account: AccountID
        let owner: AccountID
        let stranger: AccountID
        let scope: String
        let shard = VirtualShard()
        var facts: Set<Fact> = []

        init(scope: String) throws {
            account = try #require(AccountID("111122223333"))
            owner = try #require(AccountID("444455556666"))
            stranger = try #require(AccountID("777788889999"))
            self.scope = scope
        }

        private var directory: IdentityDirectory {
            var declaration = AccountDeclaration(account: owner)
            declaration.organizationID = "o-a"
            let others = facts.contains(.declaredOrganization) ? [declaration] : []
            return IdentityDirectory([AccountDeclaration(account: account)] + others)
        }

        func newDecider() -> PolicyDecider {
            let decider = PolicyDecider(clock: shard, directory: directory)
            decider.store = self
            return decider
        }

        /// Tells the decider no more than the owner of the fact does.
        func toggle(_ fact: Fact, in decider: PolicyDecider) {
            facts.formSymmetricDifference([fact])
            switch fact {
            case .deny, .deleted, .roleTag: decider.invalidate(account)
            case .declaredOrganization: decider.directory = directory
            case .lateTime: shard.setClock(forwardBy: .seconds(facts.contains(fact) ? 315_360_000 : -315_360_000))
            default: break
            }
        }

        func ask(_ decider: PolicyDecider) -> AccessVerdict {
            let source = RoleSource(
                arn: "arn:aws:events:us-east-1:\(owner):rule/\(facts.contains(.otherRule) ? "other" : "own")",
                account: facts.contains(.otherSourceAccount) ? stranger : owner,
                organization: facts.contains(.statedOrganization)
                    ? .proven(OrganizationPlace(id: "o-b", paths: [])) : .unstated
            )
            return decider.assume(
                boundRole: "arn:aws:iam::\(account):role/r",
                of: account,
                by: facts.contains(.otherService) ? "pipes.amazonaws.com" : "events.amazonaws.com",
                for: source,
                work: WorkBudget(limit: facts.contains(.smallBudget) ? 1 : WorkBudget.standardLimit)
            )
        }

        func principal(_ kind: PrincipalDeclaration.Kind, named name: String, in: AccountID) -> StoredPrincipal? {
            guard !facts.contains(.deleted) else { return nil }
            let allow =
                "{'Effect':'Allow','Action':'sts:AssumeRole','Principal':{'Service':['events.amazonaws.com','pipes.amazonaws.com']}}"
            let deny = facts.contains(.deny) ? ",{'Effect':'Deny','Action':'sts:AssumeRole',\(scope)}" : ""
            var declaration = PrincipalDeclaration(kind: kind, name: name)
            declaration.trustPolicy = "{'Version':'2012-10-17','Statement':[\(allow)\(deny)]}".replacing(
                "'",
                with: "\""
            )
            declaration.tags = [EventModel.Tag(key: "t", value: facts.contains(.roleTag) ? "x" : "y")]
            return StoredPrincipal(declaration, id: "ID1")
        }

        func managedPolicy(_ arn: String, in account: AccountID) -> String? { nil }
        func trustPolicy(ofRole name: String, in: AccountID, remote: (arn: String, id: String)?) -> String? { nil }
        func identityProvider(issuer: String, of account: AccountID) -> IdentityProvider? { nil }
        func acceptsPlaceholder(_ arn: String, in account: AccountID) -> Bool { false }
        func tags(ofEntity arn: ARN) -> [EventModel.Tag] { [] }
        func directoryChanged() {}
    }

    @Test func everyChangeTakesEffectWithTheNextDelivery() throws {
        var generator = SeededGenerator(seed: 104)
        var repeated = 0
        for (scope, deciding) in Self.denials {
            let world = try World(scope: scope)
            let decider = world.newDecider()
            @discardableResult func toggle(_ fact: Fact) -> Bool {
                world.toggle(fact, in: decider)
                let expected = world.ask(world.newDecider())
                for _ in 0..<2 { #expect(world.ask(decider) == expected, "\(scope) with \(world.facts)") }
                return expected.isAllowed
            }
            #expect(toggle(.deny) == (deciding != .deleted), "\(scope)")
            #expect(!toggle(deciding), "\(scope)")
            toggle(deciding)
            for _ in 0..<20 {
                let drawn = (0..<3).map { _ in Fact.allCases[Int.random(in: Fact.allCases.indices, using: &generator)] }
                for fact in drawn + drawn.shuffled(using: &generator) { toggle(fact) }
            }
            repeated += decider.repeatedGrants
        }
        #expect(repeated > 200)
    }
}
