import Assembly
import Authorization
import EventModel
import Explain
import PeerProtocol
import Router
import SansIO
import Simulation
import Testing

/// A Deny holds for a bus of another cell, however the sender spells the ARNs.
@Suite struct RemoteDenyTests {
    private let scene = PeerScene()
    private let a = PeerScene.a
    private let b = PeerScene.b
    private static let arn = "arn:aws-cn:events:cn-north-1:\(PeerScene.b):event-bus/default"
    private var bus: BusAddress { scene.bus(b, region: "cn-north-1") }

    init() {
        scene.addCell([a])
        scene.addCell([b])
    }

    /// A policy that allows everything except what the fields deny.
    private func policy(denying fields: String, principal: String = "") -> String {
        let common = "\(principal)'Action':'events:PutEvents'"
        return "{'Statement':[{'Effect':'Allow',\(common),'Resource':'*'},{'Effect':'Deny',\(common),\(fields)}]}"
            .replacing("'", with: "\"")
    }

    @Test(
        arguments: ["aws", "aws-cn"],
        [
            "'Resource':'\(arn)'", "'Resource':'*','Condition':{'StringEquals':{'aws:ResourceTag/env':'prod'}}",
            "'Resource':'*','Condition':{'ArnEquals':{'aws:PrincipalArn':'arn:aws-cn:iam::\(PeerScene.a):root'}}",
        ]
    )
    func theReceiverChecksTheBusThatItUses(partition: String, fields: String) throws {
        let router = scene.cell(1).router
        router.catalog.changeTags(of: .bus(bus), set: [.init(key: "env", value: "prod")], remove: []) { _ in }
        router.putPolicy(policy(denying: fields, principal: "'Principal':'*',"), on: bus) { _ in }
        scene.run(.seconds(1))
        var entry = try #require(scene.entry(1))
        entry.bus = Self.arn.replacing("aws-cn", with: partition)
        #expect("\(scene.offer([entry], to: 1, as: 0))".contains("explicit deny"))
    }

    @Test(
        arguments: ["aws", "aws-cn"],
        ["'Resource':'\(arn)'", "'Resource':'*','Condition':{'StringEquals':{'aws:ResourceTag/env':'prod'}}"]
    )
    func theSenderChecksItsOwnPolicies(partition: String, fields: String) throws {
        var role = PrincipalDeclaration(kind: .role, name: "out")
        var user = PrincipalDeclaration(kind: .user, name: "alice")
        role.policies = [policy(denying: fields)]
        user.policies = role.policies
        role.trustPolicy =
            #"{"Statement":{"Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"Action":"sts:AssumeRole"}}"#
        var declaration = AccountDeclaration(account: a)
        declaration.principals = [role, user]
        let router = scene.cell(0).router
        router.decider.directory = IdentityDirectory([declaration])
        let target = Self.arn.replacing("aws-cn", with: partition)
        scene.putRule(
            "out",
            on: scene.bus(a),
            of: 0,
            to: target,
            ["RoleArn": .string("arn:\(partition):iam::\(a):role/out")]
        )
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(1))
        #expect("\(scene.notices[0])".contains("explicit deny"))
        let text = #"{"source":"s","detail-type":"t","detail":{}}"#
        let event = try HypotheticalEvent(Array(text.utf8), from: a, region: bus.region, now: router.now)
        #expect(scene.cell(0).parts.explainer.simulate(event, by: user.arn(in: a), of: a, to: bus).outcome == .refused)
    }

    /// No entry carries the region, so this holds for senders of every release.
    @Test(arguments: ["StringEquals", "StringNotEquals"])
    func theReceiverDerivesTheRegionForRules(comparison: String) throws {
        let fields = "'Resource':'*','Condition':{'\(comparison)':{'aws:RequestedRegion':'us-east-1'}}"
        scene.cell(1).router.putPolicy(policy(denying: fields, principal: "'Principal':'*',"), on: scene.bus(b)) { _ in
        }
        scene.run(.seconds(1))
        let verdicts = scene.offer([try #require(scene.entry(1))], to: 1, as: 0)
        #expect(comparison == "StringEquals" ? "\(verdicts)".contains("explicit deny") : verdicts == [.accepted])
    }

    /// A rule lacks these keys within a cell too.
    @Test(arguments: ["{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}", "{'Null':{'aws:UserAgent':'false'}}"])
    func aDenyOnAnUnknownKeyRefusesCallersButNotRules(condition: String) throws {
        let text = policy(denying: "'Resource':'*','Condition':\(condition)", principal: "'Principal':'*',")
        scene.cell(1).router.putPolicy(text, on: scene.bus(b)) { _ in }
        scene.run(.seconds(1))
        let forwarded = try #require(scene.entry(1))
        var put = try #require(scene.entry(2))
        (put.rule, put.hops) = ("", [])
        #expect(scene.offer([forwarded], to: 1, as: 0) == [.accepted])
        #expect("\(scene.offer([put], to: 1, as: 0))".contains("unknown across cells"))
    }

    private func deny(_ condition: String) {
        scene.putPolicy(
            policy(denying: "'Resource':'*','Condition':\(condition)", principal: "'Principal':'*',"),
            on: b,
            of: 1
        )
    }

    @Test(arguments: [
        ("AROAEXAMPLEEXAMPLE234:*", true), ("AROA*", true), ("*:s", true), ("*:t", false), ("other:s", false),
    ])
    func aDenyOnAUniqueIDRefusesEveryoneWhoMayHaveIt(value: String, isDenied: Bool) throws {
        deny("{'StringLike':{'aws:userid':'\(value)'}}")
        let root = try #require(scene.entry(1))
        var role = try #require(scene.entry(2))
        (role.principal, role.session) = ("arn:aws:iam::\(a):role/r", "s")
        #expect(scene.offer([root, role], to: 1, as: 0).map(\.kind) == ["accepted", isDenied ? "denied" : "accepted"])
    }

    @Test(arguments: [
        ("PrincipalOrgID", "o-2/", false), ("PrincipalOrgID", "o-1/", true), ("SourceOrgID", "o-2/", false),
        ("SourceOrgID", "o-1/", true), ("PrincipalOrgPaths", "o-1/r/a/", false), ("PrincipalOrgPaths", "o-1/", true),
    ])
    func aDenyHoldsForAnUnprovenOrganization(key: String, covered: String, isAllowed: Bool) {
        deny("{'ForAnyValue:StringLike':{'aws:\(key)':'o-3*'}}")
        let place = OrganizationPlace(id: "o-1", paths: ["o-1/r/a/", "o-1/r/b/"])
        let organization = RemoteOrganization(place, within: OrganizationScope(paths: [covered]), trustDomain: "d")
        let name = key == "SourceOrgID" ? "events.amazonaws.com" : "arn:aws:iam::\(a):root"
        let sender = RemotePrincipal(account: a, name: name, session: "", sourceARN: scene.bus(a).ruleARN("r"))
        let router = scene.cell(1).router
        let resource = router.resources.resource(named: scene.bus(b).arn, caller: a, region: nil)
        let request = sender.request("events:PutEvents", on: resource, organization: organization, host: router.context)
        #expect(router.decider.decide(request, work: WorkBudget()).isAllowed == isAllowed)
    }
}
