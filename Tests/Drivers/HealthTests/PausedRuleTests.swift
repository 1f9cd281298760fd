import AWSWire
import Delivery
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import Testing

@testable import RouterTestSupport

@Suite struct PausedRuleTests {
    private let scene = HealthScene()
    private let rule = "'ResourceARN':'arn:aws:events:us-east-1:\(HealthScene.account):rule/r'"

    private func tag(_ value: String) throws {
        try scene.call("events:TagResource", "\(rule),'Tags':[{'Key':'busbar:paused','Value':'\(value)'}]")
    }

    @Test(arguments: [false, true]) func eventsOutlastTheirMaximumAge(isOrdered: Bool) throws {
        let policy: JSONObject = ["MaximumEventAgeInSeconds": 60, "MaximumRetryAttempts": 0]
        scene.route("r", to: HealthScene.hook, ["RetryPolicy": .object(policy)])
        if isOrdered {
            try scene.call("events:TagResource", "\(rule),'Tags':[{'Key':'busbar:order-by','Value':'source'}]")
        }
        var attempts = 0
        scene.script.outcome = { _, _ in
            attempts += 1
            return .delivered
        }
        try tag("true")
        scene.put(3)
        scene.wait(1_500)
        scene.scene.restart()
        scene.wait(1_500)
        #expect(try attempts == 0 && scene.summary() == [] && scene.noticeTypes() == [])
        #expect(scene.scene.router.pausedDeliveries == [scene.scene.bus(): 3])
        #expect(!scene.scene.notices.contains { $0.kind == "heldBack" })
        try tag("false")
        scene.scene.restart()
        scene.wait(5)
        #expect(try attempts == 3 && scene.summary() == [] && scene.scene.router.pausedDeliveries.isEmpty)
    }

    @Test func aPauseEndsAFailureAndHoldsFormerTargetsToo() throws {
        scene.script.always(Script.unavailable)
        scene.put(2)
        scene.wait(40)
        #expect(try scene.noticeTypes() == ["Target Failing"])
        try tag("true")
        scene.script.always(.delivered)
        scene.route("r", to: HealthScene.hook, ["Input": "{}"])
        scene.wait(600)
        #expect(try scene.summary() == [] && scene.noticeTypes() == [])
        #expect(scene.scene.router.pausedDeliveries == [scene.scene.bus(): 2])
    }

    /// Deleting a subscription deletes its rule, and then the webhook and the role that the waiting events need.
    @Test(arguments: ["NO_RESOURCE", "FAILED_TO_ASSUME_ROLE"])
    func theLettersOfADeletedRuleNameTheDeletion(code: String) throws {
        let letters: JSONObject = ["Arn": .string(scene.scene.createQueue("dead"))]
        scene.route("r", to: HealthScene.hook, ["DeadLetterConfig": .object(letters)])
        try tag("true")
        scene.put(2)
        scene.wait(5)
        scene.script.always(.failed(DeliveryFailure(code: code, message: "It is gone.", isRetryable: false)))
        try scene.call("events:RemoveTargets", "'Rule':'r','Ids':['t0']")
        try scene.call("events:DeleteRule", "'Name':'r'")
        scene.wait(30)
        let found = scene.scene.drain("dead")
        let reason = "The rule r was deleted during a pause, before this event was delivered. It is gone."
        #expect(found.map { $0.attribute("ERROR_CODE") } == ["NO_RESOURCE", "NO_RESOURCE"])
        #expect(found.map { $0.attribute("ERROR_MESSAGE") } == [reason, reason])
    }

    @Test func aValueWithoutEffectIsRefused() {
        #expect(throws: AWSError.self) { try tag("yes") }
    }
}
