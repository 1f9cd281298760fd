import EventModel
import MemoryPorts
import Router
import Testing

/// The operations on replays with the texts of EventBridge (spec: control §4.7, patterns §7.5).
@Suite struct ReplayOperationTests {
    private let scene = APIScene()
    private static let bus = "arn:aws:events:us-east-1:111122223333:event-bus/default"
    private static let archive = "arn:aws:events:us-east-1:111122223333:archive/orders"

    init() {
        scene.events("CreateArchive", #"{"ArchiveName":"orders","EventSourceArn":"\#(Self.bus)"}"#)
    }

    @discardableResult
    private func start(
        _ name: String = "again",
        archive: String = Self.archive,
        bus: String = Self.bus,
        times: (Double, Double) = (1_768_478_400, 1_768_480_000),
        more: String = ""
    ) -> APIScene.Answer {
        scene.events(
            "StartReplay",
            #"{"ReplayName":"\#(name)","EventSourceArn":"\#(archive)","EventStartTime":\#(times.0),"#
                + #""EventEndTime":\#(times.1),"Destination":{"Arn":"\#(bus)"\#(more)}}"#
        )
    }

    private func name(_ name: String) -> String { #"{"ReplayName":"\#(name)"}"# }

    @Test func aReplayIsStartedDescribedAndListed() {
        let rule = "arn:aws:events:us-east-1:111122223333:rule/r"
        let started = start(more: #","FilterArns":["\#(rule)"]"#)
        #expect(started.status == 200 && started.body["State"]?.string == "STARTING")
        #expect(started.body.members.map(\.key) == ["ReplayArn", "State", "ReplayStartTime"])
        #expect(started.body["ReplayArn"]?.string == "arn:aws:events:us-east-1:111122223333:replay/again")
        let described = scene.events("DescribeReplay", name("again")).body
        #expect(described["State"]?.string == "COMPLETED" && described["EventSourceArn"]?.string == Self.archive)
        #expect(described["Destination"]?.text == #"{"Arn":"\#(Self.bus)","FilterArns":["\#(rule)"]}"#)
        #expect(described["EventStartTime"]?.double == 1_768_478_400 && described["ReplayEndTime"] != nil)
        #expect(described["EventLastReplayedTime"] == nil && described["StateReason"] == nil)
        let listed = scene.events("ListReplays", #"{"State":"COMPLETED"}"#).body["Replays"]?.array
        #expect(listed?.count == 1 && listed?[0].object?["ReplayName"]?.string == "again")
        #expect(listed?[0].object?["ReplayArn"] == nil && listed?[0].object?["Destination"] == nil)
        #expect(scene.events("ListReplays", #"{"NamePrefix":"b"}"#).body["Replays"]?.array?.isEmpty == true)
        #expect(scene.events("ListReplays", "{}", as: "b").body["Replays"]?.array?.isEmpty == true)
    }

    @Test func aReplayOfADamagedArchiveTellsThatEventsAreMissing() {
        scene.store.faults.archiveDamage = ["archive 1 lost events of the minute 2026-01-15T12:00:00Z"]
        start()
        let described = scene.events("DescribeReplay", name("again")).body
        #expect(described["State"]?.string == "COMPLETED")
        #expect(described["StateReason"]?.string?.hasPrefix("Events are missing,") == true)
    }

    /// Each request has all later mistakes, too, so that the order of the checks shows.
    @Test func refusalsHaveTheTextsAndTheOrderOfEventBridge() {
        start("used")
        let invalid = "ValidationException"
        let wrong = (2.0, 1.0)
        let otherArchive = Self.archive + "-2"
        let noBus = "arn:aws:events:us-east-1:111122223333:event-bus/none"
        let cases: [(APIScene.Answer, String, String)] = [
            (
                start("used", archive: otherArchive, bus: noBus, times: wrong),
                "ResourceAlreadyExistsException", "Replay used already exists."
            ),
            (
                start(archive: Self.bus, bus: noBus, times: wrong),
                invalid, "Parameter EventSourceArn is not valid. Reason: Must contain an archive ARN."
            ),
            (
                start(archive: otherArchive, bus: noBus, times: wrong),
                invalid, "Parameter EventSourceArn is not valid. Reason: Archive orders-2 does not exist."
            ),
            (
                start(bus: Self.archive, times: wrong),
                invalid, "Parameter Destination.Arn is not valid. Reason: Must contain an event bus ARN."
            ),
            (start(bus: noBus, times: wrong), "ResourceNotFoundException", "Event bus none does not exist."),
            (
                start(times: (1_768_478_400.2, 1_768_478_400.9)),
                invalid, "Parameter EventEndTime is not valid. Reason: EventStartTime must be before EventEndTime."
            ),
            (scene.events("DescribeReplay", name("none")), "ResourceNotFoundException", "Replay none does not exist."),
            (scene.events("CancelReplay", name("none")), "ResourceNotFoundException", "Replay none does not exist."),
            (
                scene.events("CancelReplay", name("used")),
                "IllegalStatusException", "Replay used is not in a valid state for this operation."
            ),
            (
                scene.events("ListReplays", #"{"State":"FAILED","NamePrefix":"a"}"#), invalid,
                "At most one filter is allowed for ListReplays. Use either : State, EventSourceArn, or NamePrefix."
            ),
        ]
        for (answer, code, message) in cases {
            #expect(answer.code == code && answer.message == message)
            #expect(answer.status == 400)
        }
    }

    @Test func missingMembersAreNamedTogether() {
        let answer = scene.events("StartReplay", #"{"ReplayName":"a b","Destination":{}}"#)
        #expect(answer.code == "ValidationException")
        #expect(answer.message?.hasPrefix("5 validation errors detected: Value 'a b' at 'replayName' failed") == true)
        #expect(answer.message?.contains("Value null at 'destination.arn' failed") == true)
    }

    /// Replays wait while the node drains, so all of them stay active.
    @Test func anEleventhReplayIsRefusedWhileTenAreActive() {
        scene.router.isDraining = true
        for number in 1...10 { #expect(start("r\(number)").status == 200) }
        let refused = start("r11")
        #expect(refused.code == "LimitExceededException")
        #expect(refused.message == "The requested resource exceeds the maximum number allowed.")
        let cancelled = scene.events("CancelReplay", name("r1")).body
        #expect(cancelled["State"]?.string == "CANCELLING")
        #expect(scene.events("DescribeReplay", name("r1")).body["State"]?.string == "CANCELLED")
        #expect(start("r11").status == 200)
    }
}
