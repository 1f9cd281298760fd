import AWSWire
import Authorization
import EventModel
import FunctionsAPI
import MemoryNode
import MemoryPorts
import Router
import SansIO
import SchedulerAPI
import Schedules
import SigV4
import Testing

/// The service `scheduler`, called as its clients do. The time is 2026-01-15T12:34:56Z.
@Suite struct ScheduleServiceTests {
    /// Berlin's clocks skip the hour from 02:00 on 2027-03-28.
    private final class Zones: TimeZones {
        let edition = ""

        func zone(_ name: String) -> ZoneTransitions? {
            guard name == "Europe/Berlin" else { return OnlyUTC().zone(name) }
            return ZoneTransitions(initialOffset: 3_600, transitions: [.init(seconds: 1_806_195_600, offset: 7_200)])
        }
    }

    private let scene = APIScene(prepare: { $0.zones = Zones() })
    private let role = "arn:aws:iam::111122223333:role/scheduler"
    private let queue = "arn:aws:sqs:us-east-1:111122223333:q"
    private let schedules = "arn:aws:scheduler:us-east-1:111122223333:schedule"

    init() {
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
    }

    private func call(
        _ method: String,
        _ target: String,
        _ body: String = "",
        as account: Character = "a"
    ) -> APIScene.Answer {
        var request = scene.plain("", body)
        request.method = method
        request.target = target
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        return scene.call(scene.signed(request, service: "scheduler", as: account))
    }

    /// The body of CreateSchedule with a queue as target.
    private func body(_ expression: String, _ others: String = "", target: String? = nil) -> String {
        let target = target ?? #"{"Arn":"\#(queue)","RoleArn":"\#(role)","Input":"hello"}"#
        return
            #"{"ScheduleExpression":"\#(expression)","FlexibleTimeWindow":{"Mode":"OFF"},"Target":\#(target)\#(others)}"#
    }

    private func fails(_ answer: APIScene.Answer, _ status: Int, _ type: String, _ text: String) {
        #expect(answer.status == status, "\(answer.text)")
        #expect(answer.headers.contains(HTTPField("x-amzn-errortype", type)), "\(answer.headers)")
        let message = answer.body["Message"]?.string ?? ""
        #expect(message.contains(text), "\(answer.text)")
    }

    private func receive() -> String? {
        let answer = scene.queues("ReceiveMessage", #"{"QueueUrl":"http://h/111122223333/q"}"#)
        return answer.body["Messages"]?.array?.first?.object?["Body"]?.string
    }

    private func inspect(_ operation: String, _ fields: String) -> APIScene.Answer {
        scene.call(scene.request("BusbarInspect.\(operation)", fields, service: "inspect", as: "a"))
    }

    /// Seconds from the time of the scene.
    private func times(_ answer: APIScene.Answer) -> [Int]? {
        answer.body["times"]?.array?.compactMap(\.integer).map { $0 / 1_000 - Self.now }
    }

    private static let now = 1_768_480_496

    @Test(arguments: [
        ("cron(0 * * * ? *)", 0, 9_000, [1_504, 5_104, 8_704]),
        ("cron(0 * * * ? *)", 5_104, 8_704, [5_104, 8_704]),
        ("rate(1 minute)", 100, 9_000, [100, 160, 220, 280, 340]),
        ("at(2026-01-15T13:00:00)", 2_000, 3_000, [1_504]),
    ])
    func aDraftHasTheTimesOfItsSchedule(expression: String, start: Int, end: Int, expected: [Int]) {
        let (start, end) = (Self.now + start, Self.now + end)
        let draft = inspect("TestSchedule", #"{"expression":"\#(expression)","start":\#(start),"end":\#(end)}"#)
        #expect(times(draft) == expected, "\(draft.text)")
        let created = call("POST", "/schedules/s", body(expression, #","StartDate":\#(start),"EndDate":\#(end)"#))
        #expect(created.status == 200, "\(created.text)")
        #expect(times(inspect("GetScheduleTimes", #"{"schedule":"s"}"#)) == expected)
    }

    @Test func aDraftRunsAtOnceOrNamesItsProblem() {
        #expect(times(inspect("TestSchedule", #"{"expression":"rate(1 minute)"}"#)) == [0, 60, 120, 180, 240])
        #expect(times(inspect("TestSchedule", #"{"expression":"at(2020-01-01T00:00:00)"}"#)) == [0])
        #expect(times(inspect("TestSchedule", #"{"expression":"cron(0 0 1 1 ? 2020)"}"#)) == [])
        let unix = inspect("TestSchedule", #"{"expression":"cron(0 9 * * * *)"}"#)
        #expect(unix.body["problem"]?.string?.contains("?") == true, "\(unix.text)")
        let zone = inspect("TestSchedule", #"{"expression":"rate(1 day)","zone":"Mars"}"#)
        #expect(zone.body["problem"]?.string?.contains("no time zone 'Mars'") == true, "\(zone.text)")
        #expect(inspect("TestSchedule", #"{"expression":"rate(1 day)","start":1e30}"#).status == 400)
    }

    @Test func aScheduleIsCreatedShownChangedAndDeleted() throws {
        let created = call("POST", "/schedules/s", body("rate(5 minutes)", #","Description":"d""#))
        #expect(created.status == 200, "\(created.text)")
        #expect(created.body["ScheduleArn"]?.string == "\(schedules)/default/s")
        fails(
            call("POST", "/schedules/s", body("rate(6 minutes)")),
            409,
            "ConflictException",
            "Schedule s already exists."
        )
        let found = call("GET", "/schedules/s?groupName=default").body
        let texts = [
            "Arn": "\(schedules)/default/s", "Name": "s", "GroupName": "default", "State": "ENABLED",
            "Description": "d",
            "ScheduleExpression": "rate(5 minutes)", "ScheduleExpressionTimezone": "UTC",
            "ActionAfterCompletion": "NONE",
        ]
        for (name, text) in texts { #expect(found[name]?.string == text, "\(name)") }
        #expect(found["CreationDate"]?.double == 1_768_480_496)
        let retry = found["Target"]?.object?["RetryPolicy"]?.object
        #expect(retry?["MaximumEventAgeInSeconds"]?.integer == 86_400)
        #expect(retry?["MaximumRetryAttempts"]?.integer == 185)

        #expect(call("PUT", "/schedules/s", body("rate(1 hours)", #","State":"DISABLED""#)).status == 200)
        let changed = call("GET", "/schedules/s").body
        #expect(changed["State"]?.string == "DISABLED")
        #expect(changed["Description"] == nil)
        fails(
            call("PUT", "/schedules/t", body("rate(1 hour)")),
            404,
            "ResourceNotFoundException",
            "Schedule t does not exist."
        )

        #expect(call("DELETE", "/schedules/s?groupName=default&clientToken=x").text == "{}")
        fails(call("GET", "/schedules/s"), 404, "ResourceNotFoundException", "Schedule s does not exist.")
    }

    @Test(arguments: [
        ("rate(10)", "", "Invalid Schedule Expression rate(10)."),
        (" rate(10 minutes)", "", "Invalid Schedule Expression  rate(10 minutes)."),
        ("rate(1 day)", #","StartDate":1768480000"#, "The StartDate you specify cannot be earlier than 5 minutes ago."),
        ("rate(1 day)", #","State":"ON""#, "'state' failed to satisfy constraint: Member must satisfy enum value set"),
        ("rate(1 day)", #","Target":{"Arn":"x"}"#, "Value null at 'target.roleArn' failed to satisfy constraint"),
        ("rate(1 day)", #","FlexibleTimeWindow":{"Mode":"FLEXIBLE"}"#, "needs MaximumWindowInMinutes"),
        ("cron(0 9 * * ? *)", #","ScheduleExpressionTimezone":"Mars/Base""#, "Mars/Base"),
    ])
    func badSchedulesAreRefused(expression: String, others: String, text: String) {
        fails(call("POST", "/schedules/s", body(expression, others)), 400, "ValidationException", text)
        #expect(call("GET", "/schedules/s").status == 404)
    }

    @Test func anInputHasALimitOfItsOwn() {
        // Each character takes two in JSON.
        func target(_ length: Int) -> String {
            let input = String(repeating: #"\n"#, count: length)
            return #"{"Arn":"\#(queue)","RoleArn":"\#(role)","Input":"\#(input)"}"#
        }
        #expect(call("POST", "/schedules/s", body("rate(1 day)", target: target(262_144))).status == 200)
        fails(
            call("POST", "/schedules/t", body("rate(1 day)", target: target(262_145))),
            400,
            "ValidationException",
            "The Input has 262145 bytes, and may have 262144."
        )
        let long = String(repeating: "x", count: 262_144)
        let others = #"{"Arn":"\#(queue)","RoleArn":"\#(role)","Other":"\#(long)"}"#
        fails(
            call("POST", "/schedules/t", body("rate(1 day)", target: others)),
            400,
            "ValidationException",
            "The Target"
        )
    }

    /// Lets the second key act as a user of the first account, who may do `actions`.
    private func declareUser(_ actions: String...) throws {
        let account = try #require(AccountID("111122223333"))
        scene.front.keys["AKIABBBBBBBBBBBBBBBB"] = AccessKeys.Key(
            credential: SigV4Credential(secret: APIScene.secret),
            caller: .user("arn:aws:iam::111122223333:user/alice", name: "alice", of: account)
        )
        var user = PrincipalDeclaration(kind: .user, name: "alice")
        let list = actions.map { "\"\($0)\"" }.joined(separator: ",")
        let statement = #"{"Effect":"Allow","Action":[\#(list)],"Resource":"*"}"#
        user.policies = [#"{"Version":"2012-10-17","Statement":\#(statement)}"#]
        var declaration = AccountDeclaration(account: account)
        declaration.principals = [user]
        scene.router.decider.directory = IdentityDirectory([declaration])
    }

    @Test func usersNeedTheRightsOfWhatTheyCause() throws {
        #expect(call("POST", "/schedule-groups/g", "{}").status == 200)
        try declareUser("scheduler:CreateSchedule", "scheduler:DeleteScheduleGroup")
        let created = call("POST", "/schedules/s", body("rate(1 day)"), as: "b")
        fails(created, 403, "AccessDeniedException", "iam:PassRole")
        // The schedules of a group are deleted with it.
        fails(call("DELETE", "/schedule-groups/g", as: "b"), 403, "AccessDeniedException", "schedule/g/*")
        try declareUser("scheduler:*")
        #expect(call("DELETE", "/schedule-groups/g", as: "b").status == 200)
    }

    @Test(arguments: [("01:59:59", true), ("02:00:00", false), ("02:59:59", false), ("03:00:00", true)])
    func aTimeThatTheClocksSkipIsRefused(time: String, exists: Bool) {
        let zone = #","ScheduleExpressionTimezone":"Europe/Berlin""#
        let answer = call("POST", "/schedules/s", body("at(2027-03-28T\(time))", zone))
        if exists {
            #expect(answer.status == 200)
        } else {
            fails(answer, 400, "ValidationException", "would never run")
        }
    }

    @Test func aFaultyExpressionHasAReason() {
        let answer = call("POST", "/schedules/s", body("cron(0 9 * * *)"))
        #expect(answer.body["Message"]?.string == "Invalid Schedule Expression cron(0 9 * * *).")
        #expect(answer.body["Reason"]?.string?.isEmpty == false)
        let rule = scene.events("PutRule", #"{"Name":"r","ScheduleExpression":"rate(1 minutes)"}"#)
        #expect(rule.message == "Parameter ScheduleExpression is not valid.")
        #expect(rule.body["Reason"]?.string?.isEmpty == false)
    }

    @Test func groupsHaveTagsAndSchedules() {
        let tags = #"{"Tags":[{"Key":"team","Value":"shop"}]}"#
        let groups = "arn:aws:scheduler:us-east-1:111122223333:schedule-group"
        #expect(call("POST", "/schedule-groups/g", tags).body["ScheduleGroupArn"]?.string == "\(groups)/g")
        fails(call("POST", "/schedule-groups/g", "{}"), 409, "ConflictException", "Schedule group g already exists.")
        #expect(call("GET", "/schedule-groups/g").body["State"]?.string == "ACTIVE")
        let names = call("GET", "/schedule-groups").body["ScheduleGroups"]?.array?.compactMap {
            $0.object?["Name"]?.string
        }
        #expect(names == ["default", "g"])

        let place = "/tags/arn%3Aaws%3Ascheduler%3Aus-east-1%3A111122223333%3Aschedule-group%2Fg"
        #expect(call("POST", place, #"{"Tags":[{"Key":"a","Value":"b"}]}"#).text == "{}")
        #expect(call("DELETE", place + "?TagKeys=team&TagKeys=none").text == "{}")
        #expect(call("GET", place).text == #"{"Tags":[{"Key":"a","Value":"b"}]}"#)
        fails(call("GET", place, as: "b"), 403, "AccessDeniedException", "scheduler:ListTagsForResource")

        // Another region than [a-z0-9-]+ would lead to an entry of the store that nothing can read.
        let forged = "/tags/arn%3Aaws%3Ascheduler%3Aus%2Feast%3A111122223333%3Aschedule-group%2Fdefault"
        fails(call("POST", forged, #"{"Tags":[{"Key":"a","Value":"b"}]}"#), 400, "ValidationException", "'resourceArn'")

        let missing = body("rate(1 day)", #","GroupName":"none""#)
        fails(
            call("POST", "/schedules/s", missing),
            404,
            "ResourceNotFoundException",
            "Schedule group none does not exist."
        )
        #expect(call("POST", "/schedules/s", body("rate(1 day)", #","GroupName":"g""#)).status == 200)
        fails(call("POST", "/schedule-groups/default", "{}"), 400, "ValidationException", "default")
        fails(call("DELETE", "/schedule-groups/default"), 400, "ValidationException", "default")
        #expect(call("GET", "/schedule-groups/default").body["CreationDate"]?.integer ?? 0 > 0)
        fails(call("GET", "/schedules/s?groupName=none"), 404, "ResourceNotFoundException", "Schedule group none")
        #expect(call("DELETE", "/schedule-groups/g").text == "{}")
        scene.shard.advance(by: .seconds(60))
        fails(call("GET", "/schedule-groups/g"), 404, "ResourceNotFoundException", "Schedule group g does not exist.")
        #expect(call("GET", "/schedules/s?groupName=g").status == 404)
    }

    @Test func listsComeInPages() {
        for name in ["a1", "a2", "a3", "b1"] {
            #expect(call("POST", "/schedules/\(name)", body("rate(1 day)")).status == 200)
        }
        var names: [String] = []
        var token = ""
        for _ in 0..<3 {
            let page = call("GET", "/schedules?NamePrefix=a&MaxResults=2&State=ENABLED&ScheduleGroup=default\(token)")
                .body
            let schedules = page["Schedules"]?.array?.compactMap(\.object) ?? []
            #expect(schedules.allSatisfy { $0["Target"]?.object == ["Arn": .string(queue)] })
            names += schedules.compactMap { $0["Name"]?.string }
            guard let next = page["NextToken"]?.string else { break }
            token = "&NextToken=\(next)"
        }
        #expect(names == ["a1", "a2", "a3"])
        #expect(call("GET", "/schedules?State=DISABLED").text == #"{"Schedules":[]}"#)
        // Tokens that somebody edited: `default/`, and `default/é`, which no name contains.
        for token in ["64656661756c742f", "64656661756c742fc3a9"] {
            fails(call("GET", "/schedules?NextToken=\(token)"), 400, "ValidationException", "NextToken is not valid")
        }
        fails(call("GET", "/schedules?ScheduleGroup=none"), 404, "ResourceNotFoundException", "Schedule group none")
    }

    @Test func aUniversalTargetRunsAnOperation() {
        let arn = "arn:aws:scheduler:::aws-sdk:sqs:sendMessage"
        let input = #"{\"QueueUrl\":\"http://h/111122223333/q\",\"MessageBody\":\"at <aws.scheduler.scheduled-time>\"}"#
        let target = #"{"Arn":"\#(arn)","RoleArn":"\#(role)","Input":"\#(input)"}"#
        let once = body("at(2026-01-15T12:35:10)", #","ActionAfterCompletion":"DELETE""#, target: target)
        let created = call("POST", "/schedules/once", once)
        #expect(created.status == 200, "\(created.text)")
        #expect(receive() == nil)
        scene.shard.advance(by: .seconds(20))
        #expect(receive() == "at 2026-01-15T12:35:10Z")
        #expect(call("GET", "/schedules/once").status == 404)
    }

    @Test(arguments: [
        ("sqs:receiveMessage", "only reads"), ("sqs:listen", "createQueue"), ("ec2:stopInstances", "kms, lambda"),
        ("lambda:leaveFunction", "deleteFunctionEventInvokeConfig, invoke, publishVersion"),
    ])
    func otherOperationsAreRefused(operation: String, text: String) {
        let arn = "arn:aws:scheduler:::aws-sdk:\(operation)"
        let target = #"{"Arn":"\#(arn)","RoleArn":"\#(role)","Input":"{}"}"#
        fails(call("POST", "/schedules/s", body("rate(1 day)", target: target)), 400, "ValidationException", text)
        let put = #"{"Rule":"r","Targets":[{"Id":"t","Arn":"\#(arn)"}]}"#
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"x\"]}"}"#)
        #expect(scene.events("PutTargets", put).message?.contains("Only schedules") == true)
    }

    @Test func rulesShowTheirSchedules() {
        let rule = #"{"Name":"r","ScheduleExpression":"rate(5 minutes)"}"#
        #expect(scene.events("PutRule", rule).status == 200)
        #expect(scene.events("DescribeRule", #"{"Name":"r"}"#).body["ScheduleExpression"]?.string == "rate(5 minutes)")
        let rules = scene.events("ListRules", "{}").body["Rules"]?.array
        #expect(rules?.first?.object?["ScheduleExpression"]?.string == "rate(5 minutes)")
        let state = "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"
        let refused = scene.events(
            "PutRule",
            #"{"Name":"r","ScheduleExpression":"rate(5 minutes)","State":"\#(state)"}"#
        )
        #expect(refused.code == "ValidationException")
    }
}
