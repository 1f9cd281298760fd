import AccessPolicy
import Accounting
import Assembly
import Authorization
import EventModel
import PeerProtocol
import Queues
import Router
import SansIO
import Simulation
import StorePorts
import Testing

@testable import RuleCatalog

/// A subscriber's own dead-letter queue (decision 97).
@Suite struct SubscriberQueueTests {
    typealias Placement = SubscriptionScene.Placement

    enum Barrier: CaseIterable {
        case withdrawal, voidBinding, cancelledBinding, lostTrust, denyOfRole, denyOfBus, guardrailOfOwner
        case guardrailOfSubscriber
    }

    private final class Outside: AccountPlaces {
        func place(of account: AccountID) -> AccountPlace { .outside }
    }

    private static let oneAndTwo: [Placement] = [.oneCell, .twoCells]

    private func queue(of account: AccountID) -> String { "arn:aws:sqs:us-east-1:\(account):dead" }

    private func configuration(_ queue: String) -> String { ",'DeadLetterConfig':{'Arn':'\(queue)'}" }

    /// A subscription with the queue and the policy of AWS's reference design.
    private func make(_ placement: Placement) -> SubscriptionScene {
        let scene = SubscriptionScene(placement)
        let arn = queue(of: scene.subscriber)
        let policy = SubscriptionScene.policy(
            "'Effect':'Allow','Principal':{'Service':'events.amazonaws.com'},'Action':'sqs:SendMessage',"
                + "'Resource':'\(arn)','Condition':{'ArnEquals':{'aws:SourceArn':'\(scene.rule)'}}"
        )
        scene.must("sqs:CreateQueue", "'QueueName':'dead','Attributes':{'Policy':\(policy)}")
        scene.must("events:PutTargets", scene.target(nil, configuration(arn)))
        return scene
    }

    private func queued(_ scene: SubscriptionScene) -> Int {
        scene.peers.run(.seconds(2))
        let key = QueueKey(region: "us-east-1", account: scene.subscriber, name: "dead")
        return Int(scene.router(of: scene.subscriber).queues.size(of: key)?.count ?? 0)
    }

    private func raise(_ barrier: Barrier, in scene: SubscriptionScene) {
        let onType = "'Action':'events:PutEvents','Condition':{'StringEquals':{'events:detail-type':'t'}}"
        switch barrier {
        case .withdrawal: scene.allow("events:DescribeRule")
        case .voidBinding:
            let wider = SubscriptionScene.quoted("{'source':['shop','payroll']}")
            scene.must("events:PutRule", "'Name':'r',\(scene.onBus),'EventPattern':\(wider)", by: scene.owner)
        case .cancelledBinding: scene.must("inspect:DeleteRoleBindings", "'rule':'\(scene.rule)'")
        case .lostTrust:
            scene.must("iam:UpdateAssumeRolePolicy", "'RoleName':'receive','PolicyDocument':\(scene.trust("other"))")
        case .denyOfRole:
            let policy = SubscriptionScene.policy("'Effect':'Deny','Resource':'*',\(onType)")
            scene.must("iam:PutRolePolicy", "'RoleName':'receive','PolicyName':'deny','PolicyDocument':\(policy)")
        case .denyOfBus:
            let policy = SubscriptionScene.policy(
                "'Effect':'Deny','Principal':'*','Resource':'\(scene.inbox)',\(onType)"
            )
            scene.must("events:PutPermission", "'EventBusName':'inbox','Policy':\(policy)")
        case .guardrailOfOwner, .guardrailOfSubscriber:
            let account = barrier == .guardrailOfOwner ? scene.owner : scene.subscriber
            let ofRules = onType.replacing("'t'}", with: "'t','events:eventBusInvocation':'true'}")
            let text = "{'Statement':[{'Effect':'Deny','Resource':'*',\(ofRules)}]}".replacing("'", with: "\"")
            let guardrails = GuardrailSet([Guardrail(name: "g", attachments: [.account(account)], document: text)])
            scene.router(of: account).decider.enforce(guardrails, places: Outside())
        }
    }

    @Test(arguments: Placement.allCases) func aFailedEventArrivesThereAndReturnsFromThere(placement: Placement) throws {
        let scene = make(placement)
        scene.permitRole(scene.inbox + "x")
        Publisher(scene).put(kilobytes: 1_000)
        #expect(queued(scene) == 1 && scene.keptCount() == 0)
        #expect(scene.text("inspect:ListDeadLetterQueues", "").contains(":dead"))
        #expect(scene.text("inspect:PeekDeadLetters", "'queue':'dead'").contains("no identity-based policy allows"))
        #expect(scene.text("inspect:RedriveDeadLetters", "'queue':'dead'").contains("'obstacle':"))
        scene.permitRole(scene.inbox)
        scene.denyAnn("'Action':'events:PutEvents','Resource':'\(scene.inbox)'")
        #expect(scene.text("inspect:RedriveDeadLetters", "'queue':'dead'", user: "ann").contains("explicit deny"))
        #expect(scene.received == [] && queued(scene) == 1)
        scene.peers.run(.seconds(40))
        #expect(try scene.health().first?["state"] == "failing")
        #expect(scene.text("inspect:RedriveDeadLetters", "'queue':'dead'").contains("'done':1"))
        #expect(scene.received == ["1"] && queued(scene) == 0)
        scene.peers.run(.seconds(120))
        #expect(try scene.health().first?["state"] != "failing")
    }

    @Test(arguments: oneAndTwo, Barrier.allCases) func aStoppedEventStaysWithTheOwner(
        placement: Placement,
        barrier: Barrier
    ) {
        let scene = make(placement)
        raise(barrier, in: scene)
        scene.publish("1")
        #expect(queued(scene) == 0 && scene.keptCount() == 1 && scene.received == [])
    }

    /// The delivery fails for another reason, so only the checks of the letter itself can find the barrier.
    @Test(arguments: oneAndTwo, Barrier.allCases.filter { $0 != .denyOfBus })
    func bothCellsCheckALetterAgain(placement: Placement, barrier: Barrier) {
        let scene = make(placement)
        scene.must("events:PutTargets", scene.target(scene.inbox + "-gone", configuration(queue(of: scene.subscriber))))
        scene.publish("1")
        #expect(queued(scene) == 1)
        raise(barrier, in: scene)
        scene.publish("2")
        #expect(queued(scene) == 1 && scene.keptCount() == 1)
    }

    @Test(arguments: oneAndTwo) func aPermittedRedriveHandsOverTheOwnersLetters(placement: Placement) throws {
        let scene = make(placement)
        raise(.withdrawal, in: scene)
        scene.publish("1")
        scene.allow("events:*")
        scene.peers.run(.seconds(120))
        #expect(queued(scene) == 0)
        #expect(try scene.redrive() == 1 && scene.received == ["1"])
    }

    @Test(arguments: oneAndTwo, ["full", "missing", "closed"])
    func whatTheQueueCannotTakeIsKeptAtOnce(placement: Placement, state: String) {
        let scene = make(placement)
        scene.permitRole(scene.inbox + "x")
        switch state {
        case "full": scene.router(of: scene.subscriber).ledger.apply([scene.subscriber: [.storedMegabytes: 0]])
        case "missing": scene.must("sqs:DeleteQueue", "'QueueUrl':'dead'")
        default: scene.must("sqs:SetQueueAttributes", "'QueueUrl':'dead','Attributes':{'Policy':''}")
        }
        scene.publish("1")
        #expect(queued(scene) == 0 && scene.ownerRouter.ledger[scene.owner].storedBytes == 0)
        #expect(
            scene.text("inspect:PeekSubscriptionLetters", "'rule':'\(scene.rule)'").contains("deadLetterQueueError")
        )
    }

    @Test(arguments: oneAndTwo) func theQueueIsTheSubscribersAndNeedsARole(placement: Placement) {
        let scene = make(placement)
        for account in [scene.owner, PeerScene.c] {
            let text = scene.text("events:PutTargets", scene.target(nil, configuration(queue(of: account))))
            #expect(text.contains("must belong to your own account"), "\(text)")
        }
        let fields = scene.target(nil, configuration(queue(of: scene.subscriber)))
        let withoutRole = fields.replacing(",'RoleArn':'\(scene.role)'", with: "")
        #expect(scene.text("events:PutTargets", withoutRole).contains("needs a RoleArn"))
    }

    @Test func aLetterOfASubscriberIsMarkedBetweenCells() throws {
        var message = TargetMessage(payload: [])
        message.isSubscriberLetter = true
        #expect(try TargetMessage(decoding: message.encoded) == message)
        #expect(message.encoded.first == 7, "a field below 128 is refused by a release that does not know it")
    }
}
