import AccessPolicy
import Authorization
import EventModel
import KeyManagement
import MemoryPorts
import Router
import ServiceKit
import Testing

/// Condition values that cannot be read, and warnings about policies, through the APIs.
@Suite struct PolicyValueTests {
    private static let principal = "'Principal':{'AWS':'\(DenyScene.account)'}"
    private static let fault = #"DateLessThan on aws:CurrentTime cannot read "$NOW""#

    private static func denial(_ fields: String, before time: String = "$NOW") -> String {
        "{'Statement':[{'Effect':'Deny',\(fields),'Condition':{'DateLessThan':{'aws:CurrentTime':'\(time)'}}}]}"
    }

    private static func quoted(_ policy: String) -> String { "'\(policy.replacing("'", with: #"\'"#))'" }

    @Test func everyKindOfNewPolicyIsRefused() {
        let scene = DenyScene()
        let own = Self.quoted(Self.denial("'Action':'*','Resource':'*'"))
        let resource = Self.quoted(Self.denial("\(Self.principal),'Action':'*','Resource':'*'"))
        let trust = Self.quoted(Self.denial("\(Self.principal),'Action':'sts:*'"))
        scene.root("iam:CreateUser", "'UserName':'u'")
        let calls = [
            ("events:PutPermission", "'Policy':\(resource)"),
            ("sqs:CreateQueue", "'QueueName':'new','Attributes':{'Policy':\(resource)}"),
            ("sqs:SetQueueAttributes", "'QueueUrl':'K','Attributes':{'Policy':\(resource)}"),
            ("kms:CreateKey", "'Policy':\(resource)"), ("iam:CreatePolicy", "'PolicyName':'p','PolicyDocument':\(own)"),
            ("iam:PutUserPolicy", "'UserName':'u','PolicyName':'p','PolicyDocument':\(own)"),
            ("iam:CreateRole", "'RoleName':'r','AssumeRolePolicyDocument':\(trust)"),
            ("sts:AssumeRole", "'RoleArn':'\(scene.role)','RoleSessionName':'job','Policy':\(own)"),
        ]
        for (name, fields) in calls {
            let message = scene.error(name, fields)
            #expect(message.contains(Self.fault), "\(name): \(message)")
        }
    }

    @Test(arguments: ["$NOW", "2999-12-30 15:57:05+00:00"])
    func aStoredBusPolicyDeniesAndCanBeEdited(time: String) {
        let scene = DenyScene()
        let bus = BusAddress(region: scene.region, account: scene.api.accounts[0], name: "default")
        let text = Self.denial("'Principal':'*','Action':'events:PutEvents','Resource':'*'", before: time)
        scene.router.catalog.updateBus(bus) { bus in
            var bus = bus
            bus.policy = text.replacing("'", with: "\"")
            return bus
        } completion: { _ in
        }
        scene.api.shard.run()
        scene.root("events:PutPermission", "'StatementId':'s','Action':'events:PutEvents','Principal':'*'")
        scene.root("events:RemovePermission", "'StatementId':'s'")
        #expect(scene.error("events:PutEvents", "'Entries':[{\(DenyScene.event)}]").contains("explicit deny"))
    }

    @Test(arguments: [("$NOW", true), ("2999-01-01", false)])
    func theRootCanRepairOnlyAKeyPolicyThatFailsClosed(time: String, isRepairable: Bool) throws {
        let scene = DenyScene()
        scene.api.encrypt()
        let arn = try #require(scene.root("kms:CreateKey", "")["KeyMetadata"]?.object?["Arn"]?.string)
        let address = try #require(scene.router.keys.allKeys.first { $0.kmsARN == arn })
        var key = try #require(scene.router.keys[address])
        key.policy = Self.denial("'Principal':'*','Action':'*','Resource':'*'", before: time).replacing("'", with: "\"")
        scene.router.keys.keys.put(address) { [key] _ throws(ResourceError) in
            key
        } completion: { _ in
        }
        scene.api.shard.run()
        let root = "arn:aws:iam::\(DenyScene.account):root"
        #expect(try scene.explain("kms:PutKeyPolicy", arn, as: root) == isRepairable)
        #expect(try !scene.explain("kms:Decrypt", arn, as: root) && !scene.explain("kms:PutKeyPolicy", arn))
    }

    @Test func aDeclaredPolicyLoadsAndDenies() {
        let scene = DenyScene()
        scene.deny("'Action':'sqs:PurgeQueue','Resource':'*','Condition':{'DateLessThan':{'aws:CurrentTime':'$NOW'}}")
        #expect(scene.error("sqs:PurgeQueue", "'QueueUrl':'K'").contains("explicit deny"))
        #expect(scene.error("sqs:ListQueueTags", "'QueueUrl':'K'") == "")
    }

    @Test func storingAPolicyOfIAMLogsItsMistakesOnce() {
        let scene = DenyScene()
        scene.router.decider.vocabulary = PolicyVocabulary(
            actions: ["kms:Decrypt": [], "sts:AssumeRole": []],
            globalKeys: [],
            identityClaims: []
        )
        var warnings: [String] = []
        scene.api.onNotice = {
            if case .doubtfulPolicy(let arn, let warning) = $0 { warnings.append("\(arn.dropFirst(26)): \(warning)") }
        }
        let own = Self.quoted("{'Statement':{'Effect':'Deny','Action':'kms:Decrpyt','Resource':'*'}}")
        let trust = Self.quoted("{'Statement':{'Effect':'Allow','Action':'sts:AsumeRole',\(Self.principal)}}")
        scene.root("iam:CreateRole", "'RoleName':'r','AssumeRolePolicyDocument':\(trust)")
        scene.root("iam:PutRolePolicy", "'RoleName':'r','PolicyName':'p','PolicyDocument':\(own)")
        scene.root("iam:TagRole", "'RoleName':'r','Tags':[{'Key':'a','Value':'b'}]")
        scene.root("iam:CreatePolicy", "'PolicyName':'m','PolicyDocument':\(own)")
        let decrypt = "statement 1: there is no action kms:Decrpyt; did you mean kms:Decrypt?"
        #expect(
            warnings == [
                "role/r: trust policy: statement 1: there is no action sts:AsumeRole; did you mean sts:AssumeRole?",
                "role/r: policy p: \(decrypt)", "policy/m: version v1: \(decrypt)",
            ]
        )
    }
}
