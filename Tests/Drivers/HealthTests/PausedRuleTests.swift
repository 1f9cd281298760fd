import AWSWire
import Delivery
import EventModel
import MemoryPorts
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

    @Test func aValueWithoutEffectIsRefused() {
        #expect(throws: AWSError.self) { try tag("yes") }
    }
}
