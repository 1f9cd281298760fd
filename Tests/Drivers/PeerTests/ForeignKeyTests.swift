import Authorization
import EventModel
import PeerProtocol
import ServiceKit
import Simulation
import StorePorts
import Testing

@testable import Router

/// Deliveries that wait for the key of an account in another cell.
@Suite struct ForeignKeyTests {
    private final class Inbox: TargetInbox {
        let action = "sqs:SendMessage"
        let isLongRunning = false
        var verdict = PeerVerdict(KeyFault("arn:aws:kms:us-east-1:\(PeerScene.b):key/k", .disabled))

        func resource(_ arn: ARN) -> Result<PolicyResource, InboxRefusal> { .failure(InboxRefusal(verdict)) }
        func foresee(_ arn: ARN) -> PeerVerdict { verdict }
        func accept(_ deliveries: [IncomingDelivery], to arn: ARN) {}
    }

    private let scene = PeerScene()
    private let inbox = Inbox()
    private let a = PeerScene.a

    init() {
        scene.addCell([a])
        scene.addCell([PeerScene.b])
        scene.cell(1).router.inboxes["sqs"] = inbox
        let retry: JSONObject = ["MaximumRetryAttempts": 0, "MaximumEventAgeInSeconds": 60]
        let queue = "arn:aws:sqs:us-east-1:\(PeerScene.b):q"
        scene.putRule("out", on: scene.bus(a), of: 0, to: queue, ["RetryPolicy": .object(retry)])
        scene.put("1", by: a, on: 0)
        scene.run(.seconds(200))
    }

    @Test(arguments: [false, true]) func aDeliveryOutlastsItsMaximumAge(restarts: Bool) {
        if restarts {
            scene.crash(0)
            scene.run(.seconds(600))
        }
        inbox.verdict = .accepted
        if restarts { scene.restart(0) }
        scene.run(.seconds(5))
        #expect(scene.book(a, on: 0).delivered == 1)
        scene.run(.seconds(1_300))
        #expect(scene.cell(0).router.targets.keyPauses.table.keys(of: a).isEmpty)
    }

    @Test(arguments: [false, true]) func theAgeRunsAgainAfterThePause(removesTarget: Bool) {
        #expect(scene.book(a, on: 0).waiting == 1)
        if removesTarget {
            scene.cell(0).router.removeTargets(["t"], rule: "out", on: scene.bus(a)) { _ in }
        } else {
            inbox.verdict = .failed("The disk is full.")
        }
        scene.run(.seconds(200))
        #expect(scene.book(a, on: 0).waiting == 0)
    }
}
