import Accounting
import EventModel
import MemoryPorts
import Router
import SansIO
import ServiceKit
import Testing

@Suite struct LogOperationTests {
    private let scene = LogScene()

    init() { scene.call("CreateLogStream") }

    @Test func aFilterLeavesOutTheStreamsThatAreDenied() throws {
        let scene = LogScene()
        for name in ["open", "secret"] {
            scene.call("CreateLogStream", "'logStreamName':'\(name)'")
            scene.put(name, to: name)
        }
        scene.base.deny("'Action':'logs:*','Resource':'\(scene.arn):log-stream:secret'")
        let output = try scene.base.call("logs:FilterLogEvents", "'logGroupName':'g'", asRoot: false).get()
        #expect(LogScene.values("message", in: output ?? [:]) == ["open"])
    }

    @Test(arguments: [
        ("", [0, 1, 2, 3]), ("' '", [0, 1, 2, 3]), ("ERROR", [0, 1]), ("error", []), ("ERROR disk", [0]),
        ("ERROR -disk", [1]), ("?WARN ?disk", [0, 2]), ("'is full'", [0]), ("-'is full'", [1, 2, 3]), ("aab", [3]),
        ("größe", [2]),
    ])
    func patternsSelectMessages(pattern: String, expected: [Int]) {
        let messages = ["ERROR disk is full", "ERROR full is", "WARN größe", "aaab"]
        for message in messages { scene.put(message) }
        #expect(scene.messages("'filterPattern':\(PipeScene.quoted(pattern))") == expected.map { messages[$0] })
    }

    @Test(arguments: [
        "{ $.a = %b% }", "[ip, user]", "%a.c%", "a*", "'open", "a'b'", "-", "?a b", "a b c d e f g h i j k",
    ])
    func otherPatternsAreRefused(pattern: String) {
        #expect(
            scene.error("FilterLogEvents", "'filterPattern':\(PipeScene.quoted(pattern))").contains("filter pattern")
        )
    }

    @Test(arguments: [3, 10_000]) func pagesHaveEachEventOnceInBothDirections(limit: Int) {
        scene.call("CreateLogStream", "'logStreamName':'other'")
        var expected: [String] = []
        for batch in 0..<6 {
            // Some minutes have several pages of the store.
            let messages = (0..<4).map { "\(batch).\($0)" + String(repeating: "x", count: batch % 3 == 1 ? 36_000 : 0) }
            scene.call("PutLogEvents", LogScene.events(messages.map { (scene.now, $0) }))
            scene.put("foreign", to: "other")
            expected += messages
            scene.wait(batch % 2 * 4_000)
        }
        #expect(scene.messages("'limit':\(limit),'logStreamNames':['s']") == expected)
        #expect(scene.messages("'limit':\(limit),'logStreamNamePrefix':'o'").count == 6)
        for (field, isForward) in [("nextForwardToken", true), ("nextBackwardToken", false)] {
            var (found, token) = ([String](), String?.none)
            for _ in 0..<40 {
                let given = token.map { ",'nextToken':'\($0)'" } ?? ""
                let page = scene.call("GetLogEvents", "'limit':\(limit),'startFromHead':\(isForward)\(given)")
                if page[field]?.string == token { break }
                found.insert(contentsOf: LogScene.values("message", in: page), at: isForward ? found.count : 0)
                token = page[field]?.string
            }
            #expect(found == expected, "\(field)")
        }
    }

    @Test func aForwardTokenFollowsAStream() throws {
        var token = try #require(scene.call("GetLogEvents")["nextForwardToken"]?.string)
        for (message, seconds) in [("one", 0), ("two", 0), ("three", 90)] {
            scene.wait(seconds)
            scene.put(message)
            let page = scene.call("GetLogEvents", "'nextToken':'\(token)'")
            #expect(LogScene.values("message", in: page) == [message])
            token = try #require(page["nextForwardToken"]?.string)
            #expect(scene.call("GetLogEvents", "'nextToken':'\(token)'")["nextForwardToken"]?.string == token)
        }
        for token in ["x", "f/", "f/1/-1", "f/99999999999999999/0", "b/1/1/2/3/1.1.1"] {
            #expect(scene.error("GetLogEvents", "'nextToken':'\(token)'").contains("nextToken is invalid"))
        }
    }

    @Test func theEndTimeIsExcludedOnlyFromGetLogEvents() {
        let time = scene.now
        scene.call("PutLogEvents", LogScene.events([(time - 1, "a"), (time, "b"), (time + 1, "c"), (time + 2, "d")]))
        let period = "'startTime':\(time),'endTime':\(time + 1)"
        #expect(scene.messages(period) == ["b", "c"])
        #expect(LogScene.values("message", in: scene.call("GetLogEvents", period)) == ["b"])
        #expect(Set(LogScene.values("eventId", in: scene.call("FilterLogEvents"))).count == 4)
        #expect(scene.messages("'startTime':\(Int64.max),'endTime':0").isEmpty)
    }

    @Test func badBatchesAreRefusedAndBadTimesRejected() {
        let (now, day) = (scene.now, Int64(86_400_000))
        let largest = String(repeating: "x", count: (1 << 20) - 26)
        for (events, text) in [
            ([(now, "b"), (now - 1, "a")], "chronological"), ([(now - 2 * day, "a"), (now, "b")], "24 hours"),
            ([(now, "")], "empty"), ([(now, largest + "x")], "too large"),
        ] {
            #expect(scene.error("PutLogEvents", LogScene.events(events)).contains(text))
        }
        #expect(
            scene.error("PutLogEvents", "'logStreamName':'none',\(LogScene.events([(now, "a")]))").contains(
                "stream does not exist"
            )
        )
        scene.call("PutRetentionPolicy", "'retentionInDays':1")
        let events = [(0, "old"), (now - 2 * day, "expired"), (now, "kept"), (Int64.max, "new")]
        #expect(
            scene.call("PutLogEvents", LogScene.events(events))["rejectedLogEventsInfo"]?.object
                == ["tooOldLogEventEndIndex": 1, "expiredLogEventEndIndex": 2, "tooNewLogEventStartIndex": 3]
        )
        scene.put(largest)
        #expect(scene.messages() == ["kept", largest])
    }

    @Test func expiredAndDeletedEventsFreeTheQuota() {
        let usage = scene.base.router.ledger[scene.base.api.accounts[0]]
        scene.base.router.ledger.apply([usage.account: [.archivedMegabytes: 1]])
        let fill = {
            for _ in 0..<2 { scene.put(String(repeating: "x", count: 600_000)) }
            let estimate = usage.archivedBytes
            scene.wait(6)
            #expect(estimate > 1 << 20 && usage.archivedBytes == estimate)
            #expect(scene.error("PutLogEvents", LogScene.events([(scene.now, "m")])).contains("archivedMegabytes"))
        }
        fill()
        scene.call("PutRetentionPolicy", "'retentionInDays':1")
        scene.wait(86_400)
        #expect(scene.messages().isEmpty)
        scene.wait(90_000)
        #expect(usage.archivedBytes == 0)
        fill()
        scene.call("DeleteLogGroup")
        #expect(usage.archivedBytes == 0)
        #expect(scene.base.router.durableServices.inventory(of: usage.account)["log streams"] == nil)
    }

    @Test(arguments: ["DeleteLogStream", "DeleteLogGroup"]) func onlyIfEmptyKeepsEvents(operation: String) {
        scene.call(operation, "'onlyIfEmpty':true")
        if operation == "DeleteLogGroup" { scene.call("CreateLogGroup") }
        scene.call("CreateLogStream")
        scene.put("kept")
        #expect(scene.error(operation, "'onlyIfEmpty':true").contains("is not empty"))
        #expect(scene.error(operation, "'onlyIfEmpty':'yes'") != "")
        #expect(scene.messages() == ["kept"])
    }

    @Test(arguments: ["DeleteLogStream", "DeleteLogGroup"]) func aNameThatIsUsedAgainHasNoEvents(operation: String) {
        scene.put("former")
        #expect(
            scene.error("CreateLogStream").contains("already exists")
                && scene.error("CreateLogGroup").contains("already exists")
        )
        scene.call(operation)
        if operation == "DeleteLogGroup" { scene.call("CreateLogGroup") }
        scene.call("CreateLogStream")
        scene.put("new")
        #expect(scene.messages() == ["new"])
    }

    @Test func streamsAreListedByNameOrByTheirLastEvent() throws {
        for name in ["b", "a"] { scene.call("CreateLogStream", "'logStreamName':'\(name)'") }
        for name in ["b", "s", "a"] { scene.put("m", to: name) }
        let names = { (page: JSONObject) in LogScene.values("logStreamName", in: page, of: "logStreams") }
        #expect(names(scene.call("DescribeLogStreams")) == ["a", "b", "s"])
        #expect(names(scene.call("DescribeLogStreams", "'logStreamNamePrefix':'b'")) == ["b"])
        let order = "'orderBy':'LastEventTime','descending':true,'limit':2"
        let first = scene.call("DescribeLogStreams", order)
        let token = try #require(first["nextToken"]?.string)
        #expect(
            names(first) + names(scene.call("DescribeLogStreams", "\(order),'nextToken':'\(token)'")) == [
                "a", "s", "b",
            ]
        )
    }

    @Test func bothKindsOfOperationsShareTheTags() {
        scene.call("TagLogGroup", "'tags':{'a':'1','b':'2'}")
        scene.call("TagResource", "'resourceArn':'\(scene.arn)','tags':{'c':'3','d':'4'}")
        scene.call("UntagLogGroup", "'tags':['c']")
        scene.call("UntagResource", "'resourceArn':'\(scene.arn)','tagKeys':['a']")
        #expect(scene.call("ListTagsLogGroup") == ["tags": .object(["b": "2", "d": "4"])])
        #expect(scene.call("ListTagsForResource", "'resourceArn':'\(scene.arn)'") == scene.call("ListTagsLogGroup"))
    }

    @Test func noPolicyOpensAGroupToAnotherAccount() {
        scene.call("PutResourcePolicy", "'policyName':'p','policyDocument':\(LogScene.policy("Allow", "'*'", on: "*"))")
        let foreign = scene.base.arn("logs", "log-group:g", of: "444455556666")
        #expect(scene.base.error("logs:FilterLogEvents", "'logGroupIdentifier':'\(foreign)'").contains("this account"))
        #expect(scene.base.error("logs:ListTagsForResource", "'resourceArn':'\(foreign)'").contains("this account"))
        let target = "'Rule':'r','Targets':[{'Id':'t','Arn':'\(foreign)'}]"
        #expect(scene.base.error("events:PutTargets", target).contains("no entry in `services`"))
    }

    @Test(arguments: [
        ("CreateLogGroup", "'logGroupName':'h','deletionProtectionEnabled':true", "deletionProtectionEnabled"),
        ("CreateLogGroup", "'logGroupName':'a:b'", "regular expression"),
        ("PutRetentionPolicy", "'retentionInDays':2", "Valid values"),
        ("PutResourcePolicy", "'policyName':'p','policyDocument':'{'", "not valid"),
        ("PutResourcePolicy", "'resourceArn':'a','policyDocument':'{}'", "policyName"),
        (
            "PutDeliveryDestination",
            "'name':'d','deliveryDestinationConfiguration':{'destinationResourceArn':'arn:aws:s3:::b'}",
            "only to log groups"
        ),
        (
            "PutDeliverySource", "'name':'s','logType':'INFO_LOGS','resourceArn':'arn:aws:s3:::b'",
            "must be an event bus"
        ),
    ])
    func whatIsNotSupportedIsRefused(operation: String, fields: String, text: String) {
        #expect(scene.error(operation, fields).contains(text))
    }
}
