import AWSWire
import Assembly
import EventModel
import Explain
import MemoryNode
import MemoryPorts
import SansIO
import Testing

@testable import History

/// Retries, destinations and dead-letter queues of functions.
@Suite struct AsyncInvocationTests {
    private let letters = LetterScene()
    private var scene: DenyScene { letters.base }
    private var function: String { scene.arn("lambda", "function:deployed") }
    private let kept = "kept:function/deployed"
    private static let error = #"'Error':'{\'errorType\':\'KeyError\',\'errorMessage\':\'x\',\'stackTrace\':[\'l\']}'"#

    @discardableResult
    private func call(_ operation: String, _ fields: String = "'Qualifier':null") -> JSONObject {
        scene.root("lambda:\(operation)", "'FunctionName':'deployed',\(fields)")
    }

    private func refusal(_ operation: String, _ fields: String = "'Qualifier':null") -> String {
        scene.error("lambda:\(operation)", "'FunctionName':'deployed',\(fields)")
    }

    private func queue(_ name: String) -> String {
        scene.root("sqs:CreateQueue", "'QueueName':'\(name)'")
        return scene.arn("sqs", name)
    }

    private func sending(_ kind: String, to arn: String) -> String {
        "'DestinationConfig':{'\(kind)':{'Destination':'\(arn)'}}"
    }

    private func invoke(_ qualifier: String = "null") {
        call("Invoke", "'InvocationType':'Event','Payload':'[1.10]','Qualifier':\(qualifier)")
    }

    /// Works for a minute, ends every invocation in the same way, and returns them.
    @discardableResult
    private func work(_ outcome: String = error, on name: String = "deployed") -> [JSONObject] {
        let worker = "'FunctionName':'\(name)','Worker':'w','TimeoutSeconds':60"
        return (0..<30).compactMap { _ in
            defer { letters.keys.pass(seconds: 2) }
            let invocation = scene.root("lambda:ReceiveInvocation", worker)
            guard let id = invocation["RequestId"]?.string else { return nil }
            scene.root("lambda:ReportInvocation", "\(worker),'RequestId':'\(id)',\(outcome)")
            return invocation
        }
    }

    private func record(in queue: String) throws -> JSONObject {
        let bodies = letters.bodies(queue)
        #expect(bodies.count == 1)
        return try #require(try JSONValue(parsing: Array((bodies.first ?? "").utf8)).object)
    }

    @Test func putReplacesAndUpdateMerges() {
        #expect(refusal("GetFunctionEventInvokeConfig").contains("doesn't have an EventInvokeConfig"))
        #expect(refusal("UpdateFunctionEventInvokeConfig").contains("doesn't have an EventInvokeConfig"))
        call("PutFunctionEventInvokeConfig", "'MaximumRetryAttempts':0,\(sending("OnFailure", to: queue("q")))")
        let merged = call("UpdateFunctionEventInvokeConfig", "'MaximumEventAgeInSeconds':60,'Qualifier':'$LATEST'")
        #expect(
            merged == call("GetFunctionEventInvokeConfig") && merged["FunctionArn"]?.string == "\(function):$LATEST"
        )
        #expect(merged["MaximumRetryAttempts"] == 0 && merged["DestinationConfig"]?.text.contains(":q") == true)
        let replaced = call("PutFunctionEventInvokeConfig", "'MaximumRetryAttempts':1")
        #expect(replaced["MaximumEventAgeInSeconds"] == nil)
        #expect(replaced["DestinationConfig"]?.text == #"{"OnSuccess":{},"OnFailure":{}}"#)
        #expect(refusal("PutFunctionEventInvokeConfig", "'Qualifier':'live'").contains("Function not found"))
        call("CreateAlias", "'Name':'live','FunctionVersion':'$LATEST'")
        call("PutFunctionEventInvokeConfig", "'Qualifier':'live'")
        #expect(call("ListFunctionEventInvokeConfigs", "'MaxItems':1")["NextMarker"] == "$LATEST")
        call("DeleteAlias", "'Name':'live'")
        call("DeleteFunctionEventInvokeConfig")
        #expect(call("ListFunctionEventInvokeConfigs")["FunctionEventInvokeConfigs"]?.text == "[]")
    }

    @Test func whatCannotBeServedIsRefused() {
        for (arn, reason) in [
            ("arn:aws:s3:::bucket", "cannot send invocation records"), ("queue", "cannot send invocation records"),
            (scene.destination, "cannot send invocation records"), (scene.arn("sqs", "q.fifo"), "FIFO"),
            (scene.arn("sns", "topic"), "sns"), (function, "itself"),
        ] {
            #expect(refusal("PutFunctionEventInvokeConfig", sending("OnFailure", to: arn)).contains(reason), "\(arn)")
        }
        #expect(refusal("PutFunctionEventInvokeConfig", "'MaximumRetryAttempts':3").contains("less than or equal to 2"))
        let dead = { (arn: String) in "'DeadLetterConfig':{'TargetArn':'\(arn)'}" }
        #expect(refusal("UpdateFunctionConfiguration", dead(function)).contains("SQS queue or SNS topic"))
        #expect(call("UpdateFunctionConfiguration", dead(queue("q")))["DeadLetterConfig"] != nil)
        #expect(call("UpdateFunctionConfiguration", dead(""))["DeadLetterConfig"] == nil)
    }

    @Test func aFailureReachesTheDestinationAndTheDeadLetterQueue() throws {
        call("PutFunctionEventInvokeConfig", "'MaximumRetryAttempts':1,\(sending("OnFailure", to: queue("failed")))")
        call("UpdateFunctionConfiguration", "'DeadLetterConfig':{'TargetArn':'\(scene.arn("sqs", "dead"))'}")
        invoke()
        let runs = work()
        let id = try #require(runs.first?["RequestId"]?.string)
        var record = try record(in: "failed")
        record["timestamp"] = nil
        let expected = """
            'version':'1.0','requestContext':{'requestId':'\(id)','functionArn':'\(function):$LATEST',\
            'condition':'RetriesExhausted','approximateInvokeCount':2},'requestPayload':[1.10],\
            'responseContext':{'statusCode':200,'executedVersion':'$LATEST','functionError':'Unhandled'},\
            'responsePayload':{'errorType':'KeyError','errorMessage':'x','stackTrace':['l']}
            """
        #expect(runs.count == 2 && record == DenyScene.object(expected))
        let letter = scene.receive("dead")
        for part in [#""Body":"[1.10]""#, "RequestID", id, "ErrorCode", #""StringValue":"x""#] {
            #expect(letter.contains(part))
        }
        #expect(letter.ranges(of: #""DataType":"Number""#).count == 1)
        #expect(letters.letters(in: kept) == [])
    }

    @Test func eachQualifierHasItsOwnLimits() throws {
        call("CreateAlias", "'Name':'live','FunctionVersion':'$LATEST'")
        let limit = "'Qualifier':'live','MaximumEventAgeInSeconds':60"
        call("PutFunctionEventInvokeConfig", "\(limit),\(sending("OnFailure", to: queue("failed")))")
        invoke("'live'")
        invoke()
        letters.keys.pass(seconds: 600)
        let record = try record(in: "failed")
        let context = record["requestContext"]?.object
        #expect(context?["condition"] == "EventAgeExceeded" && context?["approximateInvokeCount"] == 0)
        #expect(record["responseContext"] == nil)
        #expect(work().map { $0["FunctionArn"]?.string } == [function, function, function])
        #expect(letters.letters(in: kept).count == 1)
    }

    @Test func theEventsOfRulesAreAsynchronousInvocations() throws {
        scene.putTarget(function, role: nil)
        call("PutFunctionEventInvokeConfig", sending("OnFailure", to: queue("failed")))
        scene.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        #expect(work().count == 3 && scene.receive("dead") == "")
        #expect(try record(in: "failed")["requestPayload"]?.object?["source"] == "s")
        // A sender that the function refuses reaches none of its destinations.
        call("AddPermission", "'StatementId':'s','Action':'lambda:InvokeFunction','Principal':'s3.amazonaws.com'")
        scene.root("sqs:PurgeQueue", "'QueueUrl':'failed'")
        scene.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")
        #expect(work() == [] && scene.receive("dead").contains("NO_PERMISSIONS") && letters.bodies("failed") == [])
    }

    @Test func aSuccessReachesABusAndAFunction() throws {
        let pattern = #"'EventPattern':'{\'source\':[\'lambda\']}'"#
        scene.root("events:PutRule", "'Name':'r','EventBusName':'b',\(pattern)")
        scene.root("events:PutTargets", "'Rule':'r','EventBusName':'b','Targets':[{'Id':'t','Arn':'\(queue("q"))'}]")
        call("PutFunctionEventInvokeConfig", sending("OnSuccess", to: scene.arn("events", "event-bus/b")))
        invoke()
        #expect(work("'Answer':'no JSON'").map { $0["WantsAnswer"] } == [true])
        let event = try record(in: "q")
        #expect(event["detail-type"] == "Lambda Function Invocation Result - Success")
        #expect(event["detail"]?.object?["responsePayload"] == "no JSON")
        call("PutFunctionEventInvokeConfig", sending("OnSuccess", to: scene.arn("lambda", "function:f")))
        invoke()
        work("'Answer':'\(String(repeating: "7", count: 1 << 20))'")
        let payloads = work("'Answer':''", on: "f").compactMap { $0["Payload"]?.string }
        #expect(payloads.map { $0.hasSuffix(#""omittedPayloadBytes":1048576},"responsePayload":null}"#) } == [true])
    }

    @Test(arguments: ["OnSuccess", "OnFailure"]) func aRecordThatTheRoleMayNotSendIsKept(kind: String) throws {
        call("PutFunctionEventInvokeConfig", "'MaximumRetryAttempts':0,\(sending(kind, to: queue("q")))")
        scene.deny("'Action':'sqs:SendMessage','Resource':'*'")
        invoke()
        #expect(work(kind == "OnSuccess" ? "'Answer':'7'" : Self.error).count == 1)
        let letter = try #require(letters.letters(in: kept).first)
        #expect(letter["reason"] == "NO_PERMISSIONS" && letter["message"]?.string?.hasPrefix(kind) == true)
        scene.deny(nil)
        call("DeleteFunctionEventInvokeConfig")
        #expect(letters.refusal("RedriveDeadLetters", on: kept).contains("has no \(kind) now"))
        call("PutFunctionEventInvokeConfig", sending(kind, to: queue("other")))
        scene.deny("'Action':'sqs:SendMessage','Resource':'\(queue("other"))'")
        #expect(letters.refusal("RedriveDeadLetters", on: kept).contains("sqs:SendMessage"))
        scene.deny("'Action':'lambda:InvokeFunction','Resource':'*'")
        #expect(try letters.call("RedriveDeadLetters", on: kept)["done"] == 1 && work() == [])
        #expect(try record(in: "other")["requestPayload"]?.text == "[1.10]")
    }

    @Test(arguments: [false, true]) func aLoopEndsInKeptLetters(isForked: Bool) throws {
        scene.root("events:PutRule", #"'Name':'r','EventBusName':'b','EventPattern':'{\'source\':[\'lambda\']}'"#)
        scene.root("events:PutTargets", "'Rule':'r','EventBusName':'b','Targets':[{'Id':'t','Arn':'\(function)'}]")
        let bus = scene.arn("events", "event-bus/b")
        call("PutFunctionEventInvokeConfig", "'MaximumRetryAttempts':0,\(sending("OnFailure", to: bus))")
        if isForked { call("UpdateFunctionConfiguration", "'DeadLetterConfig':{'TargetArn':'\(queue("own"))'}") }
        invoke()
        let runs = work() + work() + work()
        #expect(runs.count == (isForked ? 6 : 17))
        let reasons = letters.letters(in: kept).compactMap { $0["reason"]?.string }
        #expect(reasons == Array(repeating: "LOOP_DETECTED", count: isForked ? 2 : 1))
        call("PutFunctionEventInvokeConfig", sending("OnFailure", to: queue("failed")))
        #expect(try letters.call("RedriveDeadLetters", on: kept)["done"]?.integer == reasons.count)
        #expect(work() == [] && letters.letters(in: kept) == [] && letters.bodies("failed").count == 1)
    }

    @Test func aStoryNamesTheDestinationsOfTheFunction() throws {
        let scene = DenyScene { $0.history = MemoryHistory(mostFound: 256) { HistoryKey.visit($0, $1) } }
        let (failed, missing) = (scene.arn("sqs", "failed"), scene.arn("sqs", "missing"))
        let name = "'FunctionName':'deployed'"
        scene.root("sqs:CreateQueue", "'QueueName':'failed'")
        scene.putTarget(scene.arn("lambda", "function:deployed"), role: nil)
        let settings = "'MaximumEventAgeInSeconds':60,\(sending("OnFailure", to: missing))"
        scene.root("lambda:PutFunctionEventInvokeConfig", "\(name),\(settings)")
        scene.root("lambda:UpdateFunctionConfiguration", "\(name),'DeadLetterConfig':{'TargetArn':'\(failed)'}")
        let entries = scene.root("events:PutEvents", "'Entries':[{\(DenyScene.event)}]")["Entries"]?.array
        // No worker comes, so the event expires.
        scene.api.shard.advance(by: .seconds(600))
        #expect(scene.receive("failed").contains("RequestID"))
        var found: EventStory?
        scene.parts.explainer.story(of: entries?.first?.object?["EventId"]?.string ?? "") { found = $0 }
        scene.api.shard.advance(by: .seconds(10))
        let story = try #require(found)
        #expect(story.cause.text.contains("handed to the function's destinations \(missing) and \(failed)"))
        #expect(story.cause.advice.contains(kept))
        let text = story.lines.joined(separator: "\n")
        for wrong in ["dead-letter queue", "put the event again", "dlq redrive"] { #expect(!text.contains(wrong)) }
    }

    @Test func theRoleIsNoWayAroundADeny() {
        let (queue, bus) = (queue("q"), scene.arn("events", "event-bus/b"))
        let allow = "{'Effect':'Allow','Action':'lambda:*','Resource':'*'}"
        let deny = "{'Effect':'Deny','Action':['sqs:SendMessage','events:PutEvents'],'Resource':['\(queue)','\(bus)']}"
        scene.permit("\(allow),\(deny)")
        #expect(refusal("PutFunctionEventInvokeConfig", sending("OnSuccess", to: scene.arn("sqs", "dead"))) == "")
        for arn in [queue, bus] {
            #expect(refusal("UpdateFunctionEventInvokeConfig", sending("OnFailure", to: arn)).contains("explicit deny"))
        }
        let dead = "'DeadLetterConfig':{'TargetArn':'\(queue)'}"
        #expect(refusal("UpdateFunctionConfiguration", dead).contains("explicit deny"))
        call("UpdateFunctionConfiguration", dead)
        #expect(refusal("UpdateFunctionCode", "'ZipFile':'AAAA'").contains("explicit deny"))
        scene.permit("\(allow),\(deny),{'Effect':'Allow','Action':'iam:PassRole','Resource':'*'}")
        #expect(refusal("PutFunctionEventInvokeConfig", sending("OnFailure", to: queue)) == "")
    }
}
