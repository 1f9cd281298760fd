import Assembly
import EventModel
import Explain
import MemoryNode
import MemoryPorts
import Queues
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import AWSWire
@testable import History
@testable import IAM
@testable import Router

extension APIScene {
    fileprivate static let reason = "Invoice 4711 is overdue"

    @discardableResult
    fileprivate func suspend(_ index: Int = 0, reason: String = reason) -> Result<Bool, SuspensionFault>? {
        var outcome: Result<Bool, SuspensionFault>?
        router.suspend(accounts[index], reason: reason) { outcome = $0 }
        shard.run()
        return outcome
    }

    @discardableResult
    fileprivate func resume(_ index: Int = 0) -> Result<Bool, SuspensionFault>? {
        var outcome: Result<Bool, SuspensionFault>?
        router.resume(accounts[index]) { outcome = $0 }
        shard.run()
        return outcome
    }

    fileprivate func wait(_ seconds: Int) { shard.advance(by: .seconds(seconds)) }

    /// A call of an operation in one protocol; nil if the protocol does not have it.
    fileprivate func request(_ name: String, of model: ServiceModel, in wire: WireProtocol) -> HTTPRequest? {
        var request = plain("", "{}")
        request.headers.removeAll { $0.name != "host" }
        switch wire {
        case .json(let version, let prefix, _):
            request.headers.append(HTTPField("content-type", "application/x-amz-json-\(version)"))
            request.headers.append(HTTPField("x-amz-target", "\(prefix).\(name)"))
        case .query:
            request.headers.append(HTTPField("content-type", "application/x-www-form-urlencoded"))
            request.body = Array("Action=\(name)&RoleArn=arn:aws:iam::\(accounts[0]):role/r".utf8)
        case .restJSON:
            guard let rest = model.operations[name]?.rest else { return nil }
            request.method = rest.method
            request.target =
                "/" + rest.path.split(separator: "/").map { $0.first == "{" ? "x" : $0 }.joined(separator: "/")
        case .cbor:
            request.headers.append(HTTPField("content-type", "application/cbor"))
            request.headers.append(HTTPField("smithy-protocol", "rpc-v2-cbor"))
            request.target = "/service/\(model.pathName ?? "GraniteServiceVersion20100801")/operation/\(name)"
            request.body = [0xA0]
        case .foreign: return nil
        }
        return signed(request, service: model.signingName)
    }
}

/// docs/operations/suspension.md
@Suite struct SuspensionTests {
    private let a = DenyScene.account
    private let b = "444455556666"

    @Test func everyOperationIsRefusedWithTheReason() {
        let scene = APIScene()
        scene.suspend()
        var count = 0
        for model in scene.front.services.all.map(\.model) {
            for (name, operation) in model.operations {
                let requests = model.protocols.compactMap { scene.request(name, of: model, in: $0) }
                #expect(!requests.isEmpty, "\(model.name):\(name)")
                for request in requests {
                    let answer = scene.call(request)
                    // Anybody can make a call that needs no signature.
                    let ending = operation.runUnsigned == nil ? ": \(APIScene.reason)" : "."
                    let whole = answer.text + answer.headers.map(\.value).joined()
                    #expect(answer.text.contains("Account \(a) is suspended\(ending)"), "\(name): \(answer.text)")
                    #expect([400, 403].contains(answer.status) && whole.contains("AccessDenied"), "\(name): \(whole)")
                    count += 1
                }
            }
        }
        #expect(count > 250)
        #expect(scene.events("ListRules", "{}", as: "b").status == 200)
        scene.resume()
        #expect(scene.events("ListRules", "{}").status == 200)
    }

    @Test func onlyTheAccountLearnsTheReason() {
        let scene = APIScene()
        scene.suspend()
        let request = scene.plain("AWSEvents.ListRules", "{}")
        let forged = scene.call(scene.signed(request, service: "events", secret: "wrong"))
        #expect(forged.status >= 400 && !forged.text.contains("suspended"))
        var event = scene.plain("", #"{"specversion":"1.0","id":"1","source":"/shop","type":"order"}"#)
        let token = BearerToken.make(accessKeyID: "AKIAAAAAAAAAAAAAAAAA", secret: APIScene.secret, digest: WeakDigest())
        event.target = "/cloudevents/default"
        event.headers = [
            HTTPField("content-type", "application/cloudevents+json"), HTTPField("authorization", "Bearer \(token)"),
        ]
        let answer = scene.call(event)
        #expect(answer.status == 403 && answer.message == "Account \(a) is suspended: \(APIScene.reason)")
    }

    @Test func changesAreIdempotentAndChecked() {
        let scene = APIScene()
        #expect(scene.resume() == .success(false))
        #expect(scene.router.durableServices.inventory(of: scene.accounts[0])["records of suspensions"] == nil)
        for reason in ["", "  ", "a\nb", "a\u{1B}[2J", "\u{FFFF}", String(repeating: "x", count: 257)] {
            #expect(scene.suspend(reason: reason) == .failure(.invalidReason))
        }
        #expect(scene.suspend() == .success(true) && scene.suspend() == .success(false))
        let since = scene.router.now
        scene.wait(5)
        #expect(scene.suspend(reason: "<ü> & \"x\"") == .success(true))
        #expect(scene.router.suspension(of: scene.accounts[0]) == Suspension(reason: "<ü> & \"x\"", since: since))
        #expect(scene.resume() == .success(true) && scene.resume() == .success(false))
        scene.router.note(.purge, of: scene.accounts[1]) { _ in }
        scene.shard.run()
        #expect(scene.suspend(1) == .failure(.notHosted(scene.accounts[1])))
        #expect(SuspensionRecord.restoration == .staysLatestUnlessPurged)
    }

    @Test func aLongPollEndsAndOperatorsCanStillChangeIdentities() {
        let scene = APIScene()
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        let reply = CapturedReply()
        let poll = #"{"QueueUrl":"q","WaitTimeSeconds":20}"#
        scene.front.handle(scene.request("AmazonSQS.ReceiveMessage", poll, service: "sqs"), reply)
        scene.wait(1)
        #expect(reply.response == nil)
        scene.suspend()
        #expect(reply.response?.status == 200)
        var isChanged = false
        scene.parts.iam.change(scene.accounts[0]) { change throws(IAMError) in
            try change.save(change.newIdentity(.user, name: "u", path: "/"))
        } completion: {
            if case .success = $0 { isChanged = true }
        }
        scene.shard.run()
        #expect(isChanged)
    }

    @Test func messagesDoNotAgeDuringASuspension() {
        let scene = APIScene()
        let receive = { scene.queues("ReceiveMessage", #"{"QueueUrl":"q","VisibilityTimeout":0}"#).text }
        scene.queues("CreateQueue", #"{"QueueName":"q","Attributes":{"MessageRetentionPeriod":"100"}}"#)
        scene.queues("SendMessage", #"{"QueueUrl":"q","MessageBody":"hello"}"#)
        for _ in 0..<2 {
            scene.wait(40)
            scene.suspend()
            scene.wait(500)
            scene.resume()
        }
        scene.wait(15)
        #expect(receive().contains("hello"))
        scene.wait(10)
        #expect(!receive().contains("hello"))
    }

    @Test(arguments: [false, true]) func waitingEventsOutlastTheirMaximumAge(isOrdered: Bool) {
        let scene = DenyScene()
        let limits = "'RetryPolicy':{'MaximumEventAgeInSeconds':60}"
        let letters = "'DeadLetterConfig':{'Arn':'\(scene.arn("sqs", "dead"))'}"
        let target = "{'Id':'t','Arn':'\(scene.arn("lambda", "function:f"))',\(limits),\(letters)}"
        scene.root("events:PutTargets", "'Rule':'r','Targets':[\(target)]")
        if isOrdered {
            let tags = "'Tags':[{'Key':'busbar:order-by','Value':'source'}]"
            scene.root("events:TagResource", "'ResourceARN':'\(scene.arn("events", "rule/r"))',\(tags)")
        }
        scene.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        scene.api.suspend()
        scene.api.wait(600)
        scene.api.resume()
        var invocations = 0
        for _ in 0..<20 {
            if let id = scene.root("lambda:ReceiveInvocation", DenyScene.worker)["RequestId"]?.string {
                scene.root("lambda:ReportInvocation", "\(DenyScene.worker),'RequestId':'\(id)','Answer':'[]'")
                invocations += 1
            }
            scene.api.wait(1)
        }
        #expect(invocations == 1)
        #expect(scene.receive("dead") == "")
    }

    @Test func schedulesAndPipesStandStill() {
        let scene = PipeScene()
        let base = scene.base
        scene.create()
        base.root("sqs:SendMessage", "'QueueUrl':'in','MessageBody':'piped','DelaySeconds':30")
        let target = "'Target':{'Arn':'\(base.arn("sqs", "dead"))','RoleArn':'\(base.role)','Input':'tick'}"
        base.root("scheduler:CreateSchedule", "'Name':'s',\(DenyScene.timing),\(target)")
        base.api.wait(5)
        base.api.suspend()
        base.api.wait(1)
        let before = base.router.queues.statistics
        base.api.wait(200)
        #expect(base.router.queues.statistics == before)
        base.api.resume()
        let earlier = base.router.books.values.reduce(0) { $0 + $1.delivered }
        base.api.wait(70)
        #expect(base.receive("out").contains("piped"))
        #expect(base.router.books.values.reduce(0) { $0 + $1.delivered } > earlier)
    }

    @Test(arguments: ["sqs", "events"]) func otherAccountsWaitAndAreToldWhy(service: String) {
        let scene = APIScene { $0.history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) } }
        let (queue, bus) = ("arn:aws:sqs:us-east-1:\(b):q", "arn:aws:events:us-east-1:\(b):event-bus/default")
        let open = #"{\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Action\":\"*\",\"Resource\":\"*\"}]}"#
        scene.queues("CreateQueue", #"{"QueueName":"q","Attributes":{"Policy":"\#(open)"}}"#, as: "b")
        scene.events("PutPermission", #"{"Action":"events:PutEvents","Principal":"\#(a)","StatementId":"s"}"#, as: "b")
        for (account, arn) in [(Character("a"), service == "sqs" ? queue : bus), ("b", queue)] {
            scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"s\"]}"}"#, as: account)
            let retries = arn == queue ? #","RetryPolicy":{"MaximumRetryAttempts":0}"# : ""
            let target = #"{"Id":"t","Arn":"\#(arn)"\#(retries)}"#
            #expect(scene.events("PutTargets", #"{"Rule":"r","Targets":[\#(target)]}"#, as: account).status == 200)
        }
        scene.suspend(1)
        let entry = #""Source":"s","DetailType":"t","Detail":"{}""#
        let id = scene.events("PutEvents", #"{"Entries":[{\#(entry)}]}"#).body["Entries"]?.array?.first?.object?[
            "EventId"
        ]
        scene.wait(120)
        var story: EventStory?
        scene.parts.explainer.story(of: id?.string ?? "") { story = $0 }
        scene.wait(1)
        let notice = "Account \(b) is suspended."
        #expect(story?.cause.text.contains(notice) == true && story?.cause.advice.contains("tenant resume") == true)
        let url = "http://localhost/\(b)/q"
        for answer in [
            scene.events("PutEvents", #"{"Entries":[{\#(entry),"EventBusName":"\#(bus)"}]}"#),
            scene.queues("SendMessage", #"{"QueueUrl":"\#(url)","MessageBody":"x"}"#),
            scene.queues("GetQueueAttributes", #"{"QueueUrl":"\#(url)"}"#),
            scene.form("Action=AssumeRole&RoleArn=arn:aws:iam::\(b):role/r&RoleSessionName=ab", service: "sts"),
        ] {
            #expect(answer.text.contains(notice) && !answer.text.contains(APIScene.reason), "\(answer.text)")
        }
        scene.resume(1)
        scene.wait(3)
        let received = scene.queues("ReceiveMessage", #"{"QueueUrl":"q","MaxNumberOfMessages":10}"#, as: "b")
        #expect(received.body["Messages"]?.array?.count == 1)
    }

    @Test func aLetterWaitsForItsSuspendedQueue() {
        let scene = APIScene { $0.history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) } }
        let open = #"{\"Statement\":[{\"Effect\":\"Allow\",\"Principal\":\"*\",\"Action\":\"*\",\"Resource\":\"*\"}]}"#
        scene.queues("CreateQueue", #"{"QueueName":"q","Attributes":{"Policy":"\#(open)"}}"#, as: "b")
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"source\":[\"s\"]}"}"#)
        let letters = #""DeadLetterConfig":{"Arn":"arn:aws:sqs:us-east-1:\#(b):q"}"#
        let target = #"{"Id":"t","Arn":"arn:aws:sqs:us-east-1:\#(a):missing",\#(letters)}"#
        #expect(scene.events("PutTargets", #"{"Rule":"r","Targets":[\#(target)]}"#).status == 200)
        scene.suspend(1)
        let put = scene.events("PutEvents", #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}"}]}"#)
        scene.wait(5)
        var story: EventStory?
        let id = put.body["Entries"]?.array?.first?.object?["EventId"]?.string
        scene.parts.explainer.story(of: id ?? "") { story = $0 }
        scene.wait(1)
        #expect(story?.cause.text.contains("Account \(b) is suspended.") == true, "\(story?.cause.text ?? "")")
        scene.resume(1)
        scene.wait(120)
        #expect(scene.queues("ReceiveMessage", #"{"QueueUrl":"q"}"#, as: "b").body["Messages"]?.array?.count == 1)
    }

    @Test func archivesAndLogsKeepTheirDays() {
        let scene = APIScene()
        let logs = { (name: String, fields: String) in
            let input = #"{"logGroupName":"g","logStreamName":"s"\#(fields)}"#
            return scene.call(scene.request("Logs_20140328.\(name)", input, service: "logs"), waiting: .seconds(1)).text
        }
        let archived = { scene.events("DescribeArchive", #"{"ArchiveName":"a"}"#).body["EventCount"]?.integer }
        let bus = "arn:aws:events:us-east-1:\(a):event-bus/default"
        scene.events("CreateArchive", #"{"ArchiveName":"a","EventSourceArn":"\#(bus)","RetentionDays":1}"#)
        scene.events("PutEvents", #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}"}]}"#)
        _ =
            logs("CreateLogGroup", "") + logs("CreateLogStream", "")
            + logs("PutRetentionPolicy", #","retentionInDays":1"#)
        _ = logs("PutLogEvents", #","logEvents":[{"timestamp":\#(scene.router.now.milliseconds),"message":"kept"}]"#)
        scene.wait(20)
        scene.suspend()
        scene.wait(2 * 86_400 + 7_200)
        scene.resume()
        scene.wait(7_200)
        #expect(archived() == 1 && logs("FilterLogEvents", "").contains("kept"))
        scene.wait(2 * 86_400 + 7_200)
        #expect(archived() == 0 && !logs("FilterLogEvents", "").contains("kept"))
    }

    /// A model counts the seconds outside of suspensions one by one.
    @Test(arguments: UInt64(1)...2) func agesLeaveOutEverySuspension(seed: UInt64) {
        var generator = SeededGenerator(seed: seed)
        var (record, isActive) = (SuspensionRecord(), [Bool](repeating: true, count: 500))
        var periods = 0
        while periods < 2 * SuspensionRecord.maximumPeriods {
            let now = Timestamp(milliseconds: Int64(isActive.count) * 1_000)
            if generator.next() % 3 == 0 {
                if record.current == nil {
                    record.current = .init(reason: "r", start: now)
                } else {
                    record.resume(at: now)
                    periods += 1
                }
            }
            let limit = Int(generator.next() % 300) + 1
            let oldest = isActive.indices.filter { isActive[$0] }.suffix(limit)[...].first ?? 0
            let (age, exact) = (record.extending(.seconds(limit), at: now), Duration.seconds(isActive.count - oldest))
            #expect(periods > SuspensionRecord.maximumPeriods ? age >= exact : age == exact)
            #expect(SuspensionRecord(record.object) == record)
            isActive.append(record.current == nil)
        }
    }
}
