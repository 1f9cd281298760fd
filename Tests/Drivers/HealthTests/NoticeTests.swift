import Accounting
import Delivery
import EventModel
import Router
import SansIO
import Testing
import Webhooks

@testable import RouterTestSupport

@Suite struct NoticeTests {
    @Test func aFailureAndItsEndAreAnnouncedOnceAndQuoteNothing() throws {
        let health = HealthScene()
        health.script.always(Script.unavailable)
        health.put(40)
        health.wait(19)
        #expect(try health.notices() == [])
        health.wait(11)
        let notices = try health.notices()
        let detail = try #require(notices.first?["detail"]?.object)
        #expect(notices.map { $0["detail-type"] } == ["Target Failing"] && notices[0]["source"] == "aws.busbar")
        #expect(notices[0]["resources"] == .array([.string(health.scene.bus().ruleARN("r"))]))
        #expect(detail["waiting"]?.integer == 40 && detail["event"]?.object?["detailType"] == "T")
        #expect(detail["message"]?.string?.contains("503") == true && !JSONValue.object(detail).text.contains("secret"))

        health.scene.restart()
        health.wait(600)
        #expect(try health.notices() == [])
        health.script.always(.delivered)
        health.wait(700)
        #expect(try health.noticeTypes() == ["Target Recovered"])
    }

    @Test(arguments: [
        #"{"account":["111122223333"]}"#, #"{"source":[{"prefix":"aws."}]}"#, #"{"source":[{"anything-but":"shop"}]}"#,
        #"{"detail-type":["Target Failing","Letters Kept"]}"#,
    ])
    func aRuleThatDoesNotNameTheSourceGetsNone(pattern: String) throws {
        let health = HealthScene()
        health.route("other", pattern, to: health.scene.createQueue("other"))
        health.script.always(Script.refused)
        health.put()
        health.wait(30)
        #expect(try health.noticeTypes() == ["Letters Kept", "Target Failing"])
        #expect(!health.scene.bodies("other").joined().contains("aws.busbar"))
    }

    @Test func theFirstRuleHearsOfWhatIsWrongAlready() throws {
        let health = HealthScene(listens: false)
        health.script.always(Script.refused)
        health.put()
        health.wait(600)
        #expect(try health.targets().first?["pendingNotices"] == .array([]))
        health.listen()
        health.wait(61)
        #expect(try health.noticeTypes() == ["Target Failing", "Letters Kept"])
    }

    @Test(arguments: [Script.refused, Script.unavailable]) func aNoticeThatFailsCausesNoOther(outcome: DeliveryOutcome)
        throws
    {
        let health = HealthScene()
        health.route("mixed", #"{"source":["aws.busbar","news"]}"#, to: HealthScene.hook + "2")
        health.script.outcome = { arn, _ in arn == HealthScene.hook ? Script.refused : outcome }
        health.put()
        health.wait(2 * 86_400)
        let rules = try health.notices().map { $0["detail"]?.object?["rule"]?.string }
        #expect(rules == Array(repeating: health.scene.bus().ruleARN("r"), count: 2))
        #expect(try health.summary() == ["failing 0 [1]", "failing 0 [2]"], "its failure is shown all the same")
        health.put(source: "news")
        health.wait(60)
        #expect(try health.noticeTypes().contains("Target Failing"))
    }

    @Test func aTargetThatFlapsIsAnnouncedEveryFiveMinutes() throws {
        let health = HealthScene()
        let retries: JSONObject = ["RetryPolicy": .object(["MaximumRetryAttempts": .integer(0)])]
        health.route("r", to: HealthScene.hook, retries)
        for _ in 0..<20 {
            for outcome in [Script.refused, .delivered] {
                health.script.always(outcome)
                health.put()
                health.wait(30)
            }
        }
        let types = try health.noticeTypes()
        #expect(types.count { $0 == "Letters Kept" } == 1)
        let changes = types.filter { $0 != "Letters Kept" }
        #expect(changes == (0..<4).flatMap { _ in ["Target Failing", "Target Recovered"] })
    }

    @Test func anAccountGetsAHundredNoticesAMinuteAndLosesNone() throws {
        let health = HealthScene()
        for number in 1..<120 { health.route("r\(number)", to: HealthScene.hook) }
        health.script.always(Script.unavailable)
        health.put()
        health.wait(60)
        #expect(try health.notices().count == 100)
        health.wait(60)
        #expect(try health.notices().count == 20)
    }

    @Test func aNoticeWaitsInTheRecordForRoom() throws {
        let health = HealthScene()
        health.script.always(Script.unavailable)
        health.put()
        health.scene.router.ledger.apply([HealthScene.account: [.storedMegabytes: 0]])
        health.wait(120)
        #expect(try health.targets().first?["pendingNotices"] == .array(["Target Failing"]) && health.notices() == [])
        health.scene.restart()
        health.wait(10)
        #expect(try health.noticeTypes() == ["Target Failing"])
    }

    @Test func lettersAreAnnouncedBeforeAndWhenTheyExpire() throws {
        var settings = RouterSettings()
        settings.keptLetters.retention = .seconds(4 * 3_600)
        let health = HealthScene(settings: settings)
        health.script.always(Script.refused)
        health.put(3)
        health.wait(3 * 3_600 - 60)
        #expect(try health.noticeTypes() == ["Letters Kept", "Target Failing"])
        health.wait(180)
        #expect(try health.noticeTypes() == ["Letters Expiring"])
        health.wait(3_600)
        let notices = try health.notices()
        #expect(notices.map { $0["detail-type"] } == ["Events Discarded"])
        #expect(notices.first?["detail"]?.object?["discarded"]?.integer == 3)
    }

    @Test func eventsThatNothingKeepsAreAnnounced() throws {
        let health = HealthScene()
        try health.call("inspect:SetLetterKeeping", "'enabled':false")
        health.script.always(Script.refused)
        health.put(2)
        health.script.always(.delivered)
        health.put()
        health.wait(10)
        #expect(try health.noticeTypes() == ["Events Discarded"] && health.targets().first?["discarded"]?.integer == 2)
    }

    @Test func nobodyElseCanUseTheSource() throws {
        let health = HealthScene()
        health.put(source: "aws.busbar")
        #expect(try health.notices() == [])
        #expect(!ServiceEventGrant.canGrant("aws.busbar") && ServiceEventGrant.canGrant("aws.s3"))
    }
}
