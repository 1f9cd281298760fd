import AWSWire
import Authorization
import EventModel
import MemoryPorts
import SansIO
import Testing

/// Lists of groups, and the ends of pages (spec: logs §1, §3).
@Suite struct LogPagingTests {
    private let scene = LogScene()

    private func listed(_ fields: String) -> [String] {
        LogScene.values("logGroupName", in: scene.call("ListLogGroups", fields), of: "logGroups")
    }

    @Test func groupsAreListedByNameClassAndTags() {
        scene.call("CreateLogGroup", "'logGroupName':'/aws/lambda/f','tags':{'env':'Prod-1','team':'a'}")
        scene.call(
            "CreateLogGroup",
            "'logGroupName':'old/aws/x','tags':{'env':'test'},'logGroupClass':'INFREQUENT_ACCESS'"
        )
        let (function, old) = ("/aws/lambda/f", "old/aws/x")
        let tags = { (values: String) in "'logGroupTags':[{'key':'env','values':[\(values)]}]" }
        for (fields, expected) in [
            ("'x':0", [function, "g", old]), ("'logGroupNamePattern':'/aws'", [function, old]),
            ("'logGroupNamePattern':'^/aws'", [function]), ("'logGroupNamePattern':'^old|lambda'", [function, old]),
            ("'logGroupNamePattern':'AWS'", []), ("'logGroupClass':'INFREQUENT_ACCESS'", [old]),
            (tags(""), [function, old]), (tags("'prod-1'"), []), (tags("'Prod-1','test'"), [function, old]),
            (tags("'prod*'"), [function]), (tags("'*EST'"), [old]), (tags("'*od*'"), [function]), (tags("'od*'"), []),
            (tags("'!test'"), [function]), (tags("'!prod*'"), [old]),
            ("'logGroupTags':[{'key':'env'},{'key':'team'}]", [function]),
        ] {
            #expect(listed(fields) == expected, "\(fields)")
        }
        let summary: JSONObject = ["logGroupName": "g", "logGroupArn": .string(scene.arn), "logGroupClass": "STANDARD"]
        #expect(scene.call("ListLogGroups")["logGroups"]?.array?.contains(.object(summary)) == true)
        for (fields, text) in [
            ("'logGroupNamePattern':'a.*b'", "regular expression"),
            ("'logGroupNamePattern':'abc|d'", "regular expression"),
            ("'logGroupNamePattern':'aaa|bbb|ccc|ddd|eee|fff'", "regular expression"), ("'limit':1001", "1000"),
            ("'fieldIndexNames':['a']", "fieldIndexNames"), ("'dataSources':[{'name':'a'}]", "dataSources"),
        ] {
            #expect(scene.error("ListLogGroups", fields).contains(text), "\(fields)")
        }
    }

    @Test func theLastPageOfAListHasNoToken() throws {
        for number in 0..<51 { scene.call("CreateLogGroup", "'logGroupName':'n\(number)'") }
        for operation in ["ListLogGroups", "DescribeLogGroups"] {
            let first = scene.call(operation)
            let last = scene.call(operation, "'limit':2,'nextToken':'\(try #require(first["nextToken"]?.string))'")
            #expect([first, last].map { $0["logGroups"]?.array?.count } == [50, 2] && last["nextToken"] == nil)
        }
        #expect(listed("'limit':1000").count == 52)
    }

    @Test(arguments: [
        ("DescribeLogStreams", "6162"), ("ListLogGroups", "z"), ("FilterLogEvents", "b/1/1"),
        ("FilterLogEvents", "f/1/0~1"), ("GetLogEvents", "f/1/0~1/0"), ("GetLogEvents", "f/1/0;1/0"),
        ("GetLogEvents", "b/1/0;"),
    ])
    func aTokenOfAnotherKindIsRefused(operation: String, token: String) {
        scene.call("CreateLogStream")
        #expect(scene.error(operation, "'nextToken':'\(token)'").contains("nextToken is invalid"))
    }

    @Test func theEventsOfTwoWritersAreSortedAcrossPages() {
        let start = scene.now / 60_000 * 60_000
        for (stream, times) in [("a", [1, 3]), ("b", [2, 4])] as [(String, [Int64])] {
            scene.call("CreateLogStream", "'logStreamName':'\(stream)'")
            scene.call(
                "PutLogEvents",
                "'logStreamName':'\(stream)',\(LogScene.events(times.map { (start + $0, "\($0)") }))"
            )
        }
        #expect(scene.messages("'limit':2") == ["1", "2", "3", "4"])
    }

    /// Some events are so large that bytes end a page, and some have equal times.
    @Test(arguments: 1...4 as ClosedRange<UInt64>) func pagesOfAnySizeGiveEachEventOnceAndInOrder(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        scene.call("CreateLogStream")
        let start = scene.now / 60_000 * 60_000 - 180_000
        let events = (0..<40).map { (number: Int) -> (time: Int64, message: String) in
            let padding = String(repeating: "x", count: seed == 1 && number % 4 == 0 ? 240_000 : 0)
            let time =
                seed == 2 ? Int64(number) * 4_000 : .random(in: 0..<12, using: &random) * (seed == 1 ? 7_000 : 15_000)
            return (start + time, "\(number) \(number % 3 == 0 ? "drop" : "keep") \(padding)")
        }
        for event in events { scene.call("PutLogEvents", LogScene.events([event])) }
        let expected = events.sorted { $0.time < $1.time }.map { $0.message.prefix(8) }
        for limit in seed == 1 ? [10_000] : [1, 3, 10_000] {
            #expect(scene.messages("'limit':\(limit)").map { $0.prefix(8) } == expected, "limit \(limit)")
            let kept = scene.messages("'limit':\(limit),'filterPattern':'keep'").map { $0.prefix(8) }
            #expect(kept == expected.filter { $0.contains("keep") }, "limit \(limit)")
            let latestFirst = scene.messages("'limit':\(limit),'startFromHead':false").map { $0.prefix(8) }
            #expect(latestFirst == expected.reversed(), "limit \(limit)")
            for isForward in [true, false] {
                #expect(
                    stream(limit: limit, isForward: isForward).messages.map { $0.prefix(8) } == expected,
                    "limit \(limit)"
                )
            }
        }
    }

    /// Reads the stream with GetLogEvents until its token repeats.
    private func stream(limit: Int, isForward: Bool, from given: String? = nil) -> (messages: [String], token: String?)
    {
        var (found, token) = ([String](), given)
        for _ in 0..<100 {
            let page = scene.call(
                "GetLogEvents",
                "'limit':\(limit),'startFromHead':\(isForward)" + (token.map { ",'nextToken':'\($0)'" } ?? "")
            )
            found.insert(contentsOf: LogScene.values("message", in: page), at: isForward ? found.count : 0)
            let next = page[isForward ? "nextForwardToken" : "nextBackwardToken"]?.string
            if next == token { break }
            token = next
        }
        return (found, token)
    }

    @Test(arguments: [true, false]) func aForwardTokenReturnsTheLateEventsOfItsMinute(startsFromHead: Bool) {
        scene.call("CreateLogStream")
        let start = scene.now / 60_000 * 60_000
        for time in [5, 3, 4] as [Int64] { scene.call("PutLogEvents", LogScene.events([(start + time, "\(time)")])) }
        let first = scene.call("GetLogEvents", "'limit':2,'startFromHead':\(startsFromHead)")
        #expect(LogScene.values("message", in: first) == (startsFromHead ? ["3", "4"] : ["4", "5"]))
        for time in [2, 1] as [Int64] { scene.call("PutLogEvents", LogScene.events([(start + time, "\(time)")])) }
        let rest = stream(limit: 1, isForward: true, from: first["nextForwardToken"]?.string).messages
        #expect(rest == (startsFromHead ? ["5", "1", "2"] : ["1", "2"]))
    }

    /// Calls an operation with a budget of the test.
    private func page(_ operation: String, _ fields: String, work: WorkBudget) throws -> JSONObject {
        let api = scene.base.api
        let call = APICall(
            caller: Caller.root(of: api.accounts[0]).named(in: api.region),
            region: api.region,
            requestID: "id",
            now: api.shard.now,
            input: DenyScene.object("'logGroupName':'g','logStreamName':'s'\(fields)"),
            endpoint: "",
            work: work
        )
        var result: APIResult?
        scene.base.operations["logs:\(operation)"]?.run(call) { result = $0 }
        api.shard.advance(by: .milliseconds(20))
        return try #require(try result?.get() ?? nil)
    }

    /// Each call has room for one event only, and later events of a minute arrive first.
    @Test(arguments: [true, false], [2, 10_000]) func minutesThatExceedABudgetAreInOrder(isForward: Bool, limit: Int)
        throws
    {
        scene.call("CreateLogStream")
        let start = scene.now / 60_000 * 60_000 - 180_000
        for number in (0..<9).reversed() {
            scene.call(
                "PutLogEvents",
                LogScene.events([(start + Int64(number) * 15_000, "\(number)" + String(repeating: "x", count: 70_000))])
            )
        }
        var (found, tokens) = ([String](), [String]())
        for _ in 0..<60 {
            let work = WorkBudget()
            work.spend(WorkBudget.lowMark - 100_000)
            let fields =
                ",'limit':\(limit),'startFromHead':\(isForward)" + (tokens.last.map { ",'nextToken':'\($0)'" } ?? "")
            let page = try page("FilterLogEvents", fields, work: work)
            found += LogScene.values("message", in: page)
            guard let token = page["nextToken"]?.string else { break }
            tokens.append(token)
        }
        // Paginators fail when they get the same token twice.
        #expect(Set(tokens).count == tokens.count && tokens.count >= 2)
        #expect(String(found.compactMap(\.first)) == (isForward ? "012345678" : "876543210"))
    }
}
