import AWSWire
import AccountMigration
import Arrivals
import Assembly
import Authorization
import Cluster
import Delivery
import EventModel
import Explain
import PeerProtocol
import SansIO
import ServiceKit
import Simulation
import StorePorts
import Testing

@testable import Router
@testable import RuleCatalog

/// Rules on another account's bus that deliver with the subscriber's role (decision 77).
@Suite struct SubscriptionTests {
    typealias Placement = SubscriptionScene.Placement

    private static let oneAndTwo: [Placement] = [.oneCell, .twoCells]
    private let void = "NO_PERMISSIONS: The role binding is void"
    private let missing = "NO_PERMISSIONS: The role binding is missing"
    private let withdrawn = "NO_PERMISSIONS: The permission to subscribe is withdrawn"

    private func simulation(_ scene: SubscriptionScene) throws -> String {
        let parts = scene.peers.cell(scene.cell(of: scene.owner)).parts
        let text = Array(#"{"source":"shop","detail-type":"t","detail":{}}"#.utf8)
        let event = try HypotheticalEvent(text, from: scene.owner, region: "us-east-1", now: parts.router.now)
        let (root, bus) = (Caller.root(of: scene.owner).arn, scene.peers.bus(scene.owner, "central"))
        return parts.explainer.simulate(event, by: root, of: scene.owner, to: bus).lines.joined(separator: "\n")
    }

    @Test(arguments: Placement.allCases) func eachDeliveryChecksTheRoleAsItIsThen(placement: Placement) {
        let scene = SubscriptionScene(placement)
        #expect(scene.outcome() == "delivered")
        scene.peers.restartAll()
        scene.peers.run(.seconds(700))
        #expect(scene.outcome() == "delivered")
        scene.permitRole(scene.inbox + "x")
        #expect(scene.outcome().contains("no identity-based policy allows"))
        scene.permitRole(scene.inbox)
        scene.must(
            "iam:UpdateAssumeRolePolicy",
            "'RoleName':'receive','PolicyDocument':\(scene.trust(scene.rule + "x"))"
        )
        #expect(scene.outcome().hasPrefix("NO_PERMISSIONS: Provided role"))
        scene.must("iam:UpdateAssumeRolePolicy", "'RoleName':'receive','PolicyDocument':\(scene.trust(scene.rule))")
        #expect(scene.outcome() == "delivered")
        #expect(scene.text("inspect:DeleteRoleBindings", "'rule':'\(scene.rule)'") == "{'deleted':1}")
        #expect(scene.outcome().hasPrefix(missing))
        #expect(scene.text("inspect:DescribeSubscription", "'rule':'\(scene.rule)'").contains("'state':'unbound'"))
        #expect(scene.text("inspect:ListSubscribers", "'bus':'central'", by: scene.owner).contains("'state':'unbound'"))
        scene.must("events:PutTargets", scene.target())
        #expect(scene.outcome() == "delivered")
        #expect(scene.text("inspect:ListSubscribers", "'bus':'central'", by: scene.owner).contains("'state':'active'"))
    }

    @Test(arguments: oneAndTwo) func theOwnerGainsNoUseOfTheRole(placement: Placement) throws {
        let scene = SubscriptionScene(placement)
        let (owner, name) = (scene.owner, "'Name':'r',\(scene.onBus)")
        #expect(scene.text("events:PutTargets", scene.target(), by: owner).contains("Exception"))
        scene.must("events:PutRule", scene.ruleFields("shop") + ",'Description':'the same events'", by: owner)
        scene.must("events:DisableRule", name, by: owner)
        scene.must("events:EnableRule", name)
        scene.must("events:PutRule", scene.ruleFields("other") + ",'RoleArn':'\(scene.role)'")
        #expect(scene.outcome(source: "other") == "delivered")

        scene.must("events:PutRule", scene.ruleFields("shop"), by: owner)
        #expect(scene.outcome().hasPrefix(void))
        #expect(try simulation(scene).contains(void))
        scene.must("events:PutTargets", scene.target())
        let redrive = scene.text("inspect:RedriveDeadLetters", "'queue':'kept:bus/central'", by: owner)
        #expect(redrive.contains("only that account can redrive") && scene.received == [])
        #expect(scene.outcome() == "delivered")

        scene.must("events:DisableRule", name)
        scene.must("events:EnableRule", name, by: owner)
        #expect(scene.outcome().hasPrefix(void))
    }

    @Test(arguments: oneAndTwo) func aNewRuleInheritsNothing(placement: Placement) {
        let scene = SubscriptionScene(placement)
        scene.must("events:RemoveTargets", "'Rule':'r',\(scene.onBus),'Ids':['t']", by: scene.owner)
        scene.must("events:DeleteRule", "'Name':'r',\(scene.onBus)", by: scene.owner)
        scene.must("events:PutRule", scene.ruleFields("shop"), by: scene.owner)
        #expect(scene.bindings == 1)
        #expect(scene.text("events:PutTargets", scene.target(), by: scene.owner).contains("Exception"))
        // A stored target of an earlier release can name any role.
        let central = scene.peers.bus(scene.owner, "central")
        scene.peers.putRule(
            "r",
            on: central,
            of: scene.cell(of: scene.owner),
            to: scene.inbox,
            ["RoleArn": .string(scene.role)]
        )
        #expect(scene.outcome().hasPrefix("FAILED_TO_ASSUME_ROLE"))
        scene.peers.run(.seconds(3_700))
        #expect(scene.bindings == 0)
    }

    @Test(arguments: oneAndTwo) func onlyARealRoleIsBoundToAnOwnBus(placement: Placement) {
        let scene = SubscriptionScene(placement)
        let refusals = [
            scene.target(role: scene.role + "x"): "There is no such role",
            scene.target(scene.peers.bus(scene.owner).arn): "bus of your own account",
            scene.target(scene.peers.bus(PeerScene.c).arn): "bus of your own account",
            scene.target("arn:aws:sqs:us-east-1:\(scene.subscriber):received"): "Only EventBus targets",
            scene.target(role: "arn:aws:iam::\(scene.owner):role/any"): "iam:PassRole",
        ]
        for (fields, expected) in refusals.sorted(by: <) {
            #expect(scene.text("events:PutTargets", fields).contains(expected), "\(fields)")
        }
        // The owner has no roles, so each of its role ARNs is a placeholder.
        let reverse = "'Rule':'all','EventBusName':'\(scene.inbox)','Targets':[{'Id':'x','Arn':'\(scene.central)',"
        let placeholder = "\(reverse)'RoleArn':'arn:aws:iam::\(scene.owner):role/any'}]"
        let grant = SubscriptionScene.policy(
            "'Effect':'Allow','Principal':{'AWS':'\(scene.owner)'},'Action':'events:*',"
                + "'Resource':'\(scene.peers.bus(scene.subscriber, "inbox").ruleARN("*"))'"
        )
        scene.must("events:PutPermission", "'EventBusName':'inbox','Policy':\(grant)")
        #expect(scene.text("events:PutTargets", placeholder, by: scene.owner).contains("placeholder"))
        scene.allow("events:*", condition: ",'Null':{'aws:PrincipalTag/team':'false'}")
        scene.denyAnn("'Action':'sqs:*','Resource':'*'")
        scene.must("iam:TagUser", "'UserName':'ann','Tags':[{'Key':'team','Value':'shop'}]")
        let tagged = scene.text("events:PutTargets", scene.target(scene.inbox + "2"), user: "ann")
        #expect(tagged.hasPrefix("AccessDenied"), "\(tagged)")
        // Another cell does not know the tag even during the call.
        #expect(tagged.contains("Each delivery checks this permission again") == (placement == .oneCell))
        #expect(scene.bindings == 1)
    }

    @Test(arguments: oneAndTwo) func theCallersDeniesHold(placement: Placement) {
        let scene = SubscriptionScene(placement)
        let rule = "'rule':'\(scene.rule)'"
        let changes = [
            ("events:PutTargets", scene.target()), ("events:PutRule", scene.ruleFields("other")),
            ("events:EnableRule", "'Name':'r',\(scene.onBus)"),
        ]
        scene.denyAnn("'Action':'iam:PassRole','Resource':'\(scene.role)'")
        for (name, fields) in changes {
            #expect(scene.text(name, fields, user: "ann").contains("explicit deny"), "\(name)")
        }
        scene.must("events:DisableRule", "'Name':'r',\(scene.onBus)", user: "ann")
        scene.denyAnn("'Action':'events:PutEvents','Resource':'\(scene.inbox)'")
        #expect(scene.text("inspect:RedriveSubscriptionLetters", rule, user: "ann").contains("explicit deny"))
        for (name, fields) in changes { scene.must(name, fields, user: "ann") }
        scene.denyAnn(
            "'Action':'busbar:TailEvents','Resource':'*','Condition':{'StringLike':{'busbar:Member':'detail.*'}}"
        )
        #expect(scene.text("inspect:PeekSubscriptionLetters", rule, user: "ann").contains("hides fields"))
        scene.must("iam:DeleteUserPolicy", "'UserName':'ann','PolicyName':'p'")
        scene.must("iam:DeleteUser", "'UserName':'ann'")
        #expect(scene.outcome(source: "other") == "delivered")
    }

    @Test(arguments: Placement.allCases) func aWithdrawalStopsDeliveriesAndHidesLetters(placement: Placement) {
        let scene = SubscriptionScene(placement)
        let rule = "'rule':'\(scene.rule)'"
        let central = scene.peers.bus(scene.owner, "central")
        scene.peers.putRule(
            "own",
            on: central,
            of: scene.cell(of: scene.owner),
            to: "arn:aws:sqs:us-east-1:\(scene.owner):gone"
        )
        scene.allow("events:DescribeRule")
        scene.publish("1")
        #expect(scene.received == [])
        for name in ["PeekSubscriptionLetters", "GetSubscriptionLetterCauses", "RedriveSubscriptionLetters"] {
            #expect(scene.text("inspect:\(name)", rule).hasPrefix("AccessDeniedException: The permission to subscribe"))
        }
        let subscribers = scene.text("inspect:ListSubscribers", "'bus':'central'", by: scene.owner)
        #expect(subscribers.contains("'state':'withdrawn'") && !subscribers.contains("/own"))

        scene.allow("events:*")
        let letters = scene.text("inspect:PeekSubscriptionLetters", rule)
        #expect(letters.contains("subscribe is withdrawn") && letters.contains(#"\'n\':\'1\'"#))
        #expect(!letters.contains("gone") && letters.contains("'others':0"))
        #expect(scene.text("inspect:DescribeSubscription", rule).contains("'reason':'NO_PERMISSIONS'"))
        #expect(
            scene.text("inspect:PeekSubscriptionLetters", "'rule':'\(central.ruleARN("own"))'").hasPrefix(
                "AccessDenied"
            )
        )
        #expect(scene.text("inspect:RedriveSubscriptionLetters", rule).contains("'done':1"))
        #expect(scene.received == ["1"])

        scene.must("events:RemoveTargets", "'Rule':'own',\(scene.onBus),'Ids':['t']", by: scene.owner)
        scene.must("events:RemovePermission", "'EventBusName':'central','RemoveAllPermissions':true", by: scene.owner)
        #expect(scene.outcome().hasPrefix(withdrawn))
    }

    @Test(arguments: oneAndTwo) func thePolicyOfTheBusHidesFieldsOfLetters(placement: Placement) {
        let scene = SubscriptionScene(placement)
        scene.permitRole(scene.inbox + "x")
        scene.publish("secret")
        let who = "'Principal':{'AWS':'\(scene.subscriber)'}"
        let policy = SubscriptionScene.policy(
            "'Effect':'Allow',\(who),'Action':'events:*','Resource':'\(scene.rule)'",
            "'Effect':'Deny',\(who),'Action':'busbar:TailEvents','Resource':'\(scene.central)',"
                + "'Condition':{'StringLike':{'busbar:Member':'detail.*'}}"
        )
        for isHidden in [false, true] {
            if isHidden {
                scene.must("events:PutPermission", "'EventBusName':'central','Policy':\(policy)", by: scene.owner)
            }
            for name in ["PeekSubscriptionLetters", "ExportSubscriptionLetters"] {
                let text = scene.text("inspect:\(name)", "'rule':'\(scene.rule)'")
                #expect(text.contains("secret") != isHidden && text.contains("isLast"), "\(text)")
            }
        }
    }

    @Test func theBusOfANewAccountNeedsNoPolicy() {
        let peers = PeerScene()
        peers.addCell([PeerScene.b])
        peers.host([PeerScene.a, PeerScene.b], on: 0)
        #expect(SubscriptionScene(peers, owner: PeerScene.b, subscriber: PeerScene.a).outcome() == "delivered")
    }

    @Test func aBindingLastsWhileDeliveriesWait() {
        let scene = SubscriptionScene(.twoCells)
        // Otherwise the retries of the removed target would become letters.
        scene.must("inspect:SetLetterKeeping", "'enabled':false", by: scene.owner)
        let cell = scene.cell(of: scene.subscriber)
        #expect(scene.outcome() == "delivered")
        scene.peers.directory.routes[scene.subscriber] = nil
        scene.publish("1")
        scene.must("events:RemoveTargets", "'Rule':'r',\(scene.onBus),'Ids':['t']")
        #expect(scene.received == [] && scene.bindings == 1)
        scene.peers.crash(cell)
        scene.peers.claim([scene.subscriber], by: cell)
        scene.peers.restart(cell)
        scene.peers.run(.seconds(3_700))
        // The crash can make the first message visible again.
        #expect(scene.received.filter { $0 != "probe" } == ["1"])
        #expect(scene.bindings == 0)
        scene.must("events:PutTargets", scene.target())
        scene.must("events:PutTargets", scene.target(scene.inbox + "2"))
        #expect(scene.bindings == 1)
        scene.must("events:RemoveTargets", "'Rule':'r',\(scene.onBus),'Ids':['t']")
        #expect(scene.bindings == 0)
    }

    @Test func anAbsentOwnerCostsNoBindingAndTheQuotaHolds() {
        let scene = SubscriptionScene(.twoCells)
        let cell = scene.cell(of: scene.owner)
        let rules = (1..<RoleBindings.perAccount).map { scene.rule + "\($0)" }
        let others = rules.map { RoleBinding(rule: $0, role: scene.role, bus: scene.inbox) }
        scene.router(of: scene.subscriber).bindings.bind(others, of: scene.subscriber) {
            $0()
        } failure: {
            Issue.record("\($0)")
        }
        scene.peers.run(.seconds(1))
        scene.must("events:PutTargets", scene.target())
        let keeper = scene.router(of: scene.subscriber)
        scene.peers.crash(cell)
        scene.peers.run(.seconds(3_700))
        #expect(keeper.context.roleBindings.all(of: scene.subscriber).count == RoleBindings.perAccount)
        scene.peers.restart(cell)
        scene.peers.run(.seconds(60))
        #expect(scene.text("events:PutTargets", scene.target(scene.inbox + "2")).hasPrefix("LimitExceededException"))
        scene.peers.run(.seconds(5))
        #expect(scene.bindings == 1 && scene.outcome() == "delivered")
    }

    /// Account a moves to the cell of b, and c has a third cell.
    @Test(arguments: [[0, 1], [1, 0], [0, 2], [2, 0]]) func aSubscriptionFollowsAMove(roles: [Int]) throws {
        let move = AccountMoveScene()
        let accounts = [move.a, move.b, move.c]
        let scene = SubscriptionScene(move.peers, owner: accounts[roles[0]], subscriber: accounts[roles[1]])
        try move.begin()
        move.peers.run(.seconds(60))
        try #require(move.hosts == [1])
        #expect(scene.outcome() == "delivered")
        scene.must("events:PutRule", scene.ruleFields("other"), by: scene.owner)
        #expect(scene.outcome(source: "other").hasPrefix(void))
        scene.must("events:PutTargets", scene.target())
        #expect(scene.outcome(source: "other") == "delivered" && scene.bindings == 1)
    }

    /// The owner's new cell delivers as soon as it has committed, and the former one may not know that yet.
    @Test func aDeliveryFromTheOwnersNewCellWaitsForTheEndOfTheMove() throws {
        let move = AccountMoveScene()
        let scene = SubscriptionScene(move.peers, owner: move.a, subscriber: move.b)
        try move.begin()
        move.peers.run(.seconds(60))
        try #require(move.hosts == [1])
        let context = move.peers.cell(1).router.context
        func isRefusedForGood() throws -> Bool {
            let use = EventSender.BoundUse(by: move.a, subscription: nil, organization: .unstated)
            let sender = EventSender(rule: scene.rule, role: scene.role, of: move.b, use)
            let path = IntakePath(
                from: move.peers.bus(move.a, "central"),
                to: move.peers.bus(move.b, "inbox"),
                by: sender
            )
            let failure = IntakeRules(context: context).denial(
                of: path,
                sources: ["s"],
                detailTypes: ["t"],
                policy: nil
            )
            return try !#require(failure).isRetryable
        }
        #expect(try isRefusedForGood())

        try move.peers.cell(1).parts.moves.move(move.a, to: "c0")
        for _ in 0..<10_000 where move.hosts != [0] { move.peers.run(.microseconds(200)) }
        try #require(move.hosts == [0] && context.hosts(move.a))
        #expect(try !isRefusedForGood())
        move.peers.run(.seconds(60))
        #expect(scene.outcome() == "delivered")
    }
}
