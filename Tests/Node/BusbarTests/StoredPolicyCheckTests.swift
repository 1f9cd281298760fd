import Assembly
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import Queues
import Router
import SansIO
import ServiceKit
import Testing

@testable import AdminAPI
@testable import IAM
@testable import KeyManagement

@Suite struct StoredPolicyCheckTests {
    private static func policy(_ fields: String, value: String = "$NOW") -> String {
        #"{"Statement":{"Effect":"Deny","Action":"*",\#(fields),"Condition":{"DateLessThan":{"k:k":"\#(value)"}}}}"#
    }

    @Test func namesStoredPoliciesOfEveryKind() throws {
        let shard = VirtualShard()
        let account = try #require(AccountID("111122223333"))
        let environment = MemoryEnvironment(clock: shard, store: MemoryStore { shard.post($0) }, seed: 1)
        let parts = AssembledNode(hosting: [account], AssemblySettings(), in: environment)
        let router = parts.router
        parts.start { _ in }
        shard.run()
        let (own, resource) = (Self.policy(#""Resource":"*""#), Self.policy(#""Principal":"*","Resource":"*""#))
        var declaration = AccountDeclaration(account: account)
        declaration.principals = [PrincipalDeclaration(kind: .user, name: "declared")]
        declaration.principals[0].permissionsBoundary = own
        declaration.principals[0].policies = Array(repeating: Self.policy(#""Resource":"*""#, value: "1"), count: 40)
        router.decider.directory = IdentityDirectory([declaration])
        parts.iam.change(account) { change throws(IAMError) in
            var role = change.newIdentity(.role, name: "r", path: "/")
            role.inlinePolicies["p"] = own
            role.trust = TrustPolicy(text: Self.policy(#""Principal":"*""#), principalIDs: [:])
            try change.save(role)
            var managed = change.newPolicy(name: "m", path: "/")
            managed.addVersion(own, at: 0)
            try change.save(managed)
        } completion: { _ in
        }
        let queue = QueueKey(region: "us-east-1", account: account, name: "q")
        router.queues.create(queue, attributes: [QueueAttribute("Policy", resource)], tags: []) { _ in }
        var key = ManagedKey(created: router.now)
        key.policy = resource
        key.material = [[UInt8](repeating: 1, count: 32)]
        let keys = router.keys.keys
        keys.put(keys.key("k", of: account, region: "us-east-1")) { [key] _ throws(ResourceError) in
            key
        } completion: { _ in
        }
        shard.run()
        shard.advance(by: .seconds(1))
        var findings: [Finding] = []
        StoredPolicyCheck(parts, cell: "c").run { findings = $0 }
        shard.advance(by: .seconds(1))
        #expect(
            findings.map { "\($0.subject.split(separator: ":").last ?? ""): \($0.problem.prefix { $0 != "," })" } == [
                "policy/m: version v1", "role/r: policy p", "role/r: trust policy",
                "user/declared: permissions boundary",
                "key/k: its policy", "q: its policy",
            ]
        )
        #expect(findings.allSatisfy { $0.check == "policyValue" && $0.problem.hasSuffix("of the Deny always holds") })
    }
}
