import AWSWire
import Authorization
import EventModel
import MemoryPorts
import Router
import SansIO
import SigV4
import Testing

/// CloudWatch's operations over a whole router (spec: control §14).
@Suite struct MetricServiceTests {
    private let scene = APIScene()

    /// A rule whose target does not take the event, on the default bus and on another one.
    private func prepare() {
        let deny = #"{\"Effect\":\"Deny\",\"Principal\":\"*\",\"Action\":\"sqs:SendMessage\",\"Resource\":\"*\"}"#
        let policy = #"{\"Version\":\"2012-10-17\",\"Statement\":[\#(deny)]}"#
        let queue = #"{"QueueName":"closed","Attributes":{"Policy":"\#(policy)"}}"#
        #expect(scene.queues("CreateQueue", queue).status == 200)
        scene.events("CreateEventBus", #"{"Name":"orders"}"#)
        for bus in ["default", "orders"] {
            let rule = #""EventBusName":"\#(bus)""#
            scene.events("PutRule", #"{\#(rule),"Name":"my-rule","EventPattern":"{\"source\":[\"shop\"]}"}"#)
            let target = #"{"Id":"t","Arn":"arn:aws:sqs:us-east-1:111122223333:closed"}"#
            scene.events("PutTargets", #"{\#(rule),"Rule":"my-rule","Targets":[\#(target)]}"#)
        }
    }

    private func put(_ count: Int, on bus: String = "default", source: String = "shop") {
        let entry = #"{"Source":"\#(source)","DetailType":"t","Detail":"{}","EventBusName":"\#(bus)"}"#
        for _ in 0..<count { #expect(scene.events("PutEvents", #"{"Entries":[\#(entry)]}"#).status == 200) }
    }

    private func call(_ operation: String, _ input: String, as account: Character = "a") -> APIScene.Answer {
        let target = "GraniteServiceVersion20100801.\(operation)"
        return scene.call(scene.request(target, input, service: "monitoring", as: account))
    }

    /// The members of a question about the last hours.
    private func question(
        _ name: String,
        _ dimensions: [(String, String)],
        period: Int = 60,
        hours: Int64 = 3,
        _ statistics: String = #""Statistics":["Sum"]"#,
        in namespace: String = "AWS/Events"
    ) -> String {
        let now = scene.shard.now.seconds
        let list = dimensions.map { #"{"Name":"\#($0.0)","Value":"\#($0.1)"}"# }.joined(separator: ",")
        return #"{"Namespace":"\#(namespace)","MetricName":"\#(name)","Dimensions":[\#(list)],"Period":\#(period),"#
            + #""StartTime":\#(now - hours * 3_600),"EndTime":\#(now + 60),\#(statistics)}"#
    }

    private func datapoints(_ input: String, as account: Character = "a") -> [JSONObject] {
        let answer = call("GetMetricStatistics", input, as: account)
        #expect(answer.status == 200, "\(answer.text)")
        return (answer.body["Datapoints"]?.array ?? []).compactMap(\.object)
    }

    private func sums(_ name: String, _ dimensions: [(String, String)], period: Int = 60) -> [Double] {
        datapoints(question(name, dimensions, period: period)).compactMap { $0["Sum"]?.double }
    }

    @Test func failedInvocationsAreCountedByRuleAndBus() {
        prepare()
        put(2)
        put(1, on: "orders")
        put(4, source: "other")
        #expect(sums("FailedInvocations", [("RuleName", "my-rule")]) == [2])
        #expect(sums("FailedInvocations", [("RuleName", "my-rule"), ("EventBusName", "orders")]) == [1])
        #expect(sums("FailedInvocations", [("RuleName", "my-rule"), ("EventBusName", "default")]) == [])
        #expect(sums("FailedInvocations", []) == [], "the metric exists for rules only")
        #expect(sums("Invocations", []) == [3])
        #expect(sums("Invocations", [("EventBusName", "default")]) == [2])
        #expect(sums("MatchedEvents", []) == [3])
        #expect(sums("TriggeredRules", [("RuleName", "my-rule")]) == [2])
        #expect(sums("PutEventsApproximateCallCount", []) == [7])
        #expect(sums("SuccessfulInvocationAttempts", []) == [], "there is no datapoint where nothing happened")
        #expect(datapoints(question("Invocations", []), as: "b").isEmpty, "accounts see their own metrics only")
    }

    @Test func aLoopIsCountedAtTheRuleThatEndsIt() {
        for bus in ["one", "two"] { scene.events("CreateEventBus", #"{"Name":"\#(bus)"}"#) }
        for (bus, next) in [("one", "two"), ("two", "one")] {
            let rule = #""EventBusName":"\#(bus)""#
            scene.events("PutRule", #"{\#(rule),"Name":"to-\#(next)","EventPattern":"{\"source\":[\"shop\"]}"}"#)
            let target = #"{"Id":"t","Arn":"arn:aws:events:us-east-1:111122223333:event-bus/\#(next)"}"#
            scene.events("PutTargets", #"{\#(rule),"Rule":"to-\#(next)","Targets":[\#(target)]}"#)
        }
        put(1, on: "one")
        #expect(sums("DeadLetterInvocations", [("RuleName", "to-one"), ("EventBusName", "two")]) == [1])
        #expect(sums("FailedInvocations", [("RuleName", "to-one"), ("EventBusName", "two")]) == [1])
        #expect(sums("DeadLetterInvocations", [("RuleName", "to-two"), ("EventBusName", "one")]) == [])
    }

    @Test func periodsBeginAtMultiplesOfTheirLength() throws {
        prepare()
        // From 12:34:56 on, an event every two minutes.
        for _ in 0..<4 {
            put(1)
            scene.shard.advance(by: .seconds(120))
        }
        let points = datapoints(question("Invocations", [], period: 300, #""Statistics":["Sum","SampleCount"]"#))
        let times = points.compactMap { $0["Timestamp"]?.integer }
        #expect(times.allSatisfy { $0 % 300 == 0 } && times == times.sorted())
        #expect(points.compactMap { $0["Sum"]?.double }.reduce(0, +) == 4)
        #expect(sums("Invocations", []) == [1, 1, 1, 1])
        #expect(points.first?["Unit"]?.string == "Count")
        #expect(datapoints(question("Invocations", [], #""Statistics":["Sum"],"Unit":"Bytes""#)).isEmpty)
    }

    @Test func queuesHaveTheirSizesEveryMinute() {
        let message = #"{"QueueUrl":"http://x/111122223333/q","MessageBody":"12345"}"#
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        scene.queues("SendMessage", message)
        scene.queues("SendMessage", message)
        scene.queues("ReceiveMessage", #"{"QueueUrl":"http://x/111122223333/q"}"#)
        scene.shard.advance(by: .seconds(180))
        func maxima(_ name: String) -> [Double] {
            let input = question(name, [("QueueName", "q")], #""Statistics":["Maximum"]"#, in: "AWS/SQS")
            return datapoints(input).compactMap { $0["Maximum"]?.double }
        }
        #expect(maxima("SentMessageSize") == [5])
        #expect(maxima("NumberOfMessagesReceived") == [1])
        #expect(maxima("ApproximateNumberOfMessagesVisible") == [1, 2, 2])
        #expect(maxima("ApproximateNumberOfMessagesNotVisible") == [1, 0, 0])
        #expect(maxima("ApproximateAgeOfOldestMessage").last ?? 0 > 100)
        #expect(maxima("NumberOfEmptyReceives") == [])
    }

    @Test func percentilesComeWithTheirNames() {
        prepare()
        put(3)
        let statistics = #""ExtendedStatistics":["p50","p99.9"]"#
        let point = datapoints(question("PutEventsRequestSize", [], statistics)).first
        // Source, detail type and detail (spec: patterns §1.4).
        #expect(point?["ExtendedStatistics"]?.object == ["p50": .number("7.0"), "p99.9": .number("7.0")])
    }

    @Test(arguments: [
        (#""Period":61"#, "InvalidParameterValue", "must be 1, 5, 10, 30 or a multiple of 60"),
        (#""StartTime":0"#, "InvalidParameterCombination", "exceeds the limit of 1440"),
        (#""EndTime":5"#, "InvalidParameterValue", "must be earlier"),
        (#""MetricName":null"#, "MissingParameter", "MetricName is required"),
        (#""Statistics":[]"#, "InvalidParameterCombination", "Must specify either Statistics or ExtendedStatistics"),
        (#""Statistics":["Median"]"#, "InvalidParameterValue", "and not Median"),
        (#""ExtendedStatistics":["tm90"]"#, "InvalidParameterValue", "a percentile from p0 to p100"),
        (#""StartTime":"soon""#, "InvalidParameterValue", "must be a time"),
    ])
    func mistakesAreNamed(member: String, code: String, text: String) {
        var input = question("Invocations", [])
        input = "\(input.dropLast()),\(member)}"
        var request = scene.plain("GraniteServiceVersion20100801.GetMetricStatistics", input)
        request.headers.append(HTTPField("x-amzn-query-mode", "true"))
        let answer = scene.call(scene.signed(request, service: "monitoring"))
        #expect(answer.status == 400)
        #expect(answer.message?.contains(text) == true, "\(answer.text)")
        #expect(answer.headers.first { $0.name == "x-amzn-query-error" }?.value == "\(code);Sender")
    }

    @Test func aLongAnswerOfGetMetricDataHasPages() throws {
        prepare()
        for _ in 0..<3 {
            put(1)
            scene.shard.advance(by: .seconds(60))
        }
        let metric = #"{"Metric":{"Namespace":"AWS/Events","MetricName":"Invocations"},"Period":60,"Stat":"Sum"}"#
        let queries = ["a", "b"].map { #"{"Id":"\#($0)","MetricStat":\#(metric)}"# }.joined(separator: ",")
        let now = scene.shard.now.seconds
        var token = ""
        var found: [String] = []
        for _ in 0..<3 {
            let input =
                #"{"MetricDataQueries":[\#(queries)],"StartTime":\#(now - 900),"EndTime":\#(now),"MaxDatapoints":2\#(token)}"#
            let answer = call("GetMetricData", input)
            for result in answer.body["MetricDataResults"]?.array ?? [] {
                let (id, count) = (result.object?["Id"]?.string, result.object?["Values"]?.array?.count)
                found.append("\(id ?? "")\(count ?? 0)")
            }
            token = answer.body["NextToken"]?.string.map { #","NextToken":"\#($0)""# } ?? ""
        }
        #expect(found == ["a2", "a1", "b1", "b2"])
        #expect(token.isEmpty)
        let expression = #"{"MetricDataQueries":[{"Id":"a","Expression":"b*2"}],"StartTime":0,"EndTime":1}"#
        #expect(call("GetMetricData", expression).message?.contains("cannot be evaluated") == true)
    }

    @Test(arguments: [("111122223333", 1), ("444455556666", 0)])
    func onlyTheCallersAccountHasValues(account: String, count: Int) {
        prepare()
        put(1)
        let metric = #"{"Metric":{"Namespace":"AWS/Events","MetricName":"Invocations"},"Period":60,"Stat":"Sum"}"#
        let query = #"{"Id":"a","AccountId":"\#(account)","MetricStat":\#(metric)}"#
        let now = scene.shard.now.seconds
        let input = #"{"MetricDataQueries":[\#(query)],"StartTime":\#(now - 900),"EndTime":\#(now + 60)}"#
        let result = call("GetMetricData", input).body["MetricDataResults"]?.array?.first?.object
        #expect(result?["Values"]?.array?.count == count)
    }

    @Test func listMetricsFiltersByDimension() {
        prepare()
        put(1)
        put(1, on: "orders")
        func count(_ input: String) -> Int { call("ListMetrics", input).body["Metrics"]?.array?.count ?? 0 }
        let rule = #""Dimensions":[{"Name":"RuleName"}]"#
        #expect(count(#"{"MetricName":"FailedInvocations"}"#) == 2)
        #expect(count(#"{"MetricName":"FailedInvocations",\#(rule)}"#) == 2)
        #expect(count(#"{"MetricName":"Invocations",\#(rule)}"#) == 2)
        #expect(count(#"{"MetricName":"Invocations"}"#) == 5)
        #expect(count(#"{"MetricName":"Invocations","Dimensions":[{"Name":"EventBusName","Value":"orders"}]}"#) == 2)
        #expect(count(#"{"Namespace":"AWS/EC2"}"#) == 0)
        scene.shard.advance(by: .seconds(5 * 3_600))
        #expect(count(#"{"MetricName":"FailedInvocations"}"#) == 2)
        #expect(count(#"{"MetricName":"FailedInvocations","RecentlyActive":"PT3H"}"#) == 0)
    }

    @Test func theQueryProtocolWritesTimesAsText() {
        prepare()
        put(2)
        let form =
            "Action=GetMetricStatistics&Version=2010-08-01&Namespace=AWS%2FEvents&MetricName=FailedInvocations"
            + "&Dimensions.member.1.Name=RuleName&Dimensions.member.1.Value=my-rule&Period=60&Statistics.member.1=Sum"
            + "&StartTime=2026-01-15T14%3A00%3A00%2B02%3A00&EndTime=2026-01-15T13%3A00%3A00.5Z"
        let answer = scene.form(form, service: "monitoring")
        let point =
            "<Datapoints><member><Timestamp>2026-01-15T12:34:00Z</Timestamp><Sum>2.0</Sum><Unit>Count</Unit></member>"
        #expect(
            answer.text.contains("<GetMetricStatisticsResult><Label>FailedInvocations</Label>\(point)"),
            "\(answer.text)"
        )
    }

    @Test func usersNeedThePermission() throws {
        let account = try #require(AccountID("111122223333"))
        scene.front.keys["AKIABBBBBBBBBBBBBBBB"] = AccessKeys.Key(
            credential: SigV4Credential(secret: APIScene.secret),
            caller: .user("arn:aws:iam::111122223333:user/alice", name: "alice", of: account)
        )
        var user = PrincipalDeclaration(kind: .user, name: "alice")
        let statement = #"{"Effect":"Allow","Action":"cloudwatch:List*","Resource":"*"}"#
        user.policies = [#"{"Version":"2012-10-17","Statement":[\#(statement)]}"#]
        var declaration = AccountDeclaration(account: account)
        declaration.principals = [user]
        scene.router.decider.directory = IdentityDirectory([declaration])
        #expect(call("ListMetrics", "{}", as: "b").status == 200)
        let refused = call("GetMetricStatistics", question("Invocations", []), as: "b")
        #expect(refused.status == 403)
        #expect(refused.message?.contains("cloudwatch:GetMetricStatistics") == true)
    }
}
