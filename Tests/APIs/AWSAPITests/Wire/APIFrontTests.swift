import EventModel
import SansIO
import Testing

/// Routing, authentication and protocols (spec: control §1, §2.7).
@Suite struct APIFrontTests {
    @Test func aWrongSecretIsAWrongSignature() {
        let scene = APIScene()
        let request = scene.signed(
            scene.plain("AWSEvents.ListEventBuses", "{}"),
            service: "events",
            secret: "another/Secret/Key0123456789abcdefghij"
        )
        let answer = scene.call(request)
        #expect(answer.status == 400)
        #expect(answer.code == "InvalidSignatureException")
        #expect(answer.message?.hasPrefix("The request signature we calculated does not match") ?? false)
    }

    @Test func aSkewedClockIsToldBothTimes() {
        let scene = APIScene()
        let request = scene.signed(
            scene.plain("AWSEvents.ListEventBuses", "{}"),
            service: "events",
            offset: .seconds(-3_600)
        )
        let answer = scene.call(request)
        #expect(answer.code == "InvalidSignatureException")
        #expect(
            answer.message
                == "Signature expired: 20260115T113456Z is now earlier than 20260115T121956Z "
                + "(20260115T123456Z - 15 min.)"
        )
    }

    @Test func noSignatureAtAllIsMissing() {
        let scene = APIScene()
        let answer = scene.call(scene.plain("AWSEvents.ListEventBuses", "{}"))
        #expect(answer.status == 400)
        #expect(answer.code == "MissingAuthenticationTokenException")
        #expect(answer.message == "Missing Authentication Token")
        let queue = scene.call(scene.plain("AmazonSQS.ListQueues", "{}"))
        #expect(queue.status == 403)
    }

    @Test func whatThereIsNotIsNamed() {
        let scene = APIScene()
        let operation = scene.events("CreateEndpoint", "{}")
        #expect(operation.code == "UnknownOperationException")
        #expect(operation.message == "Busbar does not have the operation CreateEndpoint of events.")
        let prefix = scene.call(scene.request("Nonsense.Do", "{}", service: "events"))
        #expect(prefix.message == "Busbar does not have the operation Nonsense.Do.")
    }

    @Test func aScopeOfAnotherServiceIsRefused() {
        let scene = APIScene()
        let answer = scene.call(scene.request("AWSEvents.ListEventBuses", "{}", service: "sqs"))
        #expect(answer.message == "Credential should be scoped to correct service: 'events'.")
        let letters = scene.form("Action=ListQueues", service: "SQS")
        #expect(letters.status == 403)
        #expect(letters.text.contains("<Code>SignatureDoesNotMatch</Code>"))
        #expect(letters.text.contains("<Message>Credential should be scoped to correct service: 'sqs'.</Message>"))
    }

    @Test func bodiesThatAreNotJSONObjectsAreRefused() {
        let scene = APIScene()
        for body in ["", "[]", "{", "nonsense", "{\"a\":01}"] where !body.isEmpty {
            let answer = scene.events("ListEventBuses", body)
            #expect(answer.status == 400)
            #expect(answer.code == "SerializationException", "\(body)")
        }
        let deep = String(repeating: "[", count: 100_000)
        #expect(scene.events("ListEventBuses", "{\"a\":\(deep)").code == "SerializationException")
        var request = scene.plain("AWSEvents.ListEventBuses", "")
        request.body = [0x7B, 0x22, 0xFF, 0x22, 0x3A, 0x31, 0x7D]
        #expect(scene.call(scene.signed(request, service: "events")).code == "SerializationException")
    }

    @Test func anOversizeBodyIsAnswered() {
        let scene = APIScene()
        var request = scene.plain("AWSEvents.PutEvents", "")
        request.fault = .bodyTooLarge(limit: 4_194_304)
        let answer = scene.call(request)
        #expect(answer.status == 413)
        #expect(answer.message == "The request body is longer than the limit of 4194304 bytes.")
    }

    @Test func theQueryProtocolAnswersInXML() {
        let scene = APIScene()
        var request = scene.plain("", "Action=GetCallerIdentity&Version=2011-06-15")
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        request.headers.append(HTTPField("content-type", "application/x-www-form-urlencoded; charset=utf-8"))
        let answer = scene.call(scene.signed(request, service: "sts"))
        #expect(answer.status == 200)
        #expect(answer.text.contains("<Arn>arn:aws:iam::111122223333:root</Arn>"))
        #expect(answer.text.contains("<Account>111122223333</Account>"))
        let unknown = scene.call(scene.plain("", "").with(query: "Action=AssumeRoot", scene))
        #expect(unknown.text.contains("<Code>InvalidAction</Code>"))
    }

    @Test func aMissingServiceIsRefusedInTheCallersProtocol() {
        let scene = APIScene()
        let text = "Busbar does not have the service"
        let rds = scene.form("Action=DescribeDBInstances&Version=2014-10-31", service: "rds")
        #expect(rds.status == 400)
        #expect(rds.text.contains("<Code>InvalidAction</Code><Message>\(text) rds.</Message>"))
        let topics = scene.form("Action=ListTopics&Version=2010-03-31", service: "sns", method: "GET")
        #expect(topics.text.hasPrefix("<ErrorResponse><Error><Type>Sender</Type>"))
        var request = scene.plain("", "")
        request.method = "GET"
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        #expect(scene.call(scene.signed(request, service: "s3")).text.contains("<Message>\(text) s3.</Message>"))
        let rest = scene.call(scene.signed(request, service: "apigateway"))
        #expect(rest.message == "\(text) apigateway.")
        #expect(rest.headers.contains(HTTPField("x-amzn-errortype", "UnknownOperationException")))
        var table = scene.plain("DynamoDB_20120810.ListTables", "{}")
        table.headers[1].value = "application/x-amz-json-1.0"
        let answer = scene.call(scene.signed(table, service: "dynamodb"))
        #expect(answer.message == "\(text) dynamodb.")
        #expect(answer.headers.contains(HTTPField("content-type", "application/x-amz-json-1.0")))
        let form = scene.form("Action=ListRules", service: "events")
        #expect(form.text.contains("<Message>The service events does not speak the query protocol.</Message>"))
    }

    /// Clients that Terraform uses read these errors only in exactly this form.
    @Test func servicesWithErrorsOfTheirOwnAreRefusedInTheirForm() throws {
        let scene = APIScene()
        let text = "Busbar does not have the service"
        var request = scene.plain("", "")
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        request.method = "PUT"
        request.target = "/bucket"
        let bucket = scene.call(scene.signed(request, service: "s3"))
        #expect(bucket.text.hasPrefix("<Error><Code>InvalidAction</Code><Message>\(text) s3.</Message><RequestId>"))
        request.method = "HEAD"
        let head = scene.call(scene.signed(request, service: "s3"))
        #expect(head.status == 400 && head.text.isEmpty)
        request.method = "POST"
        request.target = "/v20180820/jobs"
        #expect(scene.call(scene.signed(request, service: "s3")).text.hasPrefix("<ErrorResponse><Error><Type>"))
        let machine = scene.form("Action=DescribeVpcs&Version=2016-11-15", service: "ec2")
        let error = "<Error><Code>InvalidAction</Code><Message>\(text) ec2.</Message></Error>"
        #expect(machine.text.hasPrefix("<Response><Errors>\(error)</Errors><RequestID>"))
        request.target = "/service/AWSIESnowballJobManagementService/operation/ListJobs"
        request.headers.append(HTTPField("smithy-protocol", "rpc-v2-cbor"))
        let jobs = scene.call(scene.signed(request, service: "snowball"))
        #expect(jobs.headers.contains(HTTPField("smithy-protocol", "rpc-v2-cbor")))
        #expect(jobs.text.contains("\(text) snowball."))
    }

    @Test func unsignedFormsAreRefusedInXML() {
        let scene = APIScene()
        var request = scene.plain("", "Action=ListQueues")
        request.headers = [HTTPField("content-type", "application/x-www-form-urlencoded")]
        let answer = scene.call(request)
        #expect(answer.status == 403)
        #expect(answer.text.contains("<Code>MissingAuthenticationToken</Code>"))
    }

    @Test func queueErrorsCarryTheirLegacyCode() {
        let scene = APIScene()
        let answer = scene.queues("GetQueueUrl", #"{"QueueName":"none"}"#)
        #expect(answer.code == "com.amazonaws.sqs#QueueDoesNotExist")
        #expect(answer.headers.contains(HTTPField("x-amzn-errortype", "com.amazonaws.sqs#QueueDoesNotExist")))
        #expect(
            answer.headers.contains(
                HTTPField("x-amzn-query-error", "AWS.SimpleQueueService.NonExistentQueue;Sender")
            )
        )
    }

    @Test func putEventsAnswersEntryByEntry() {
        let scene = APIScene()
        let answer = scene.events(
            "PutEvents",
            #"{"Entries":[{"Source":"s","DetailType":"t","Detail":"{}"},{"Source":"s"}]}"#
        )
        #expect(answer.body["FailedEntryCount"]?.integer == 1)
        let entries = answer.body["Entries"]?.array ?? []
        #expect(entries.count == 2)
        #expect(entries.first?.object?["EventId"]?.string?.utf8.count == 36)
        #expect(entries.last?.object?["ErrorCode"]?.string == "InvalidArgument")
    }

    @Test func putEventsLimitsAreTheServices() {
        let scene = APIScene()
        let entry = #"{"Source":"s","DetailType":"d","Detail":"{}","EventBusName":"b"}"#
        let eleven = scene.events(
            "PutEvents",
            #"{"Entries":[\#(Array(repeating: entry, count: 11).joined(separator: ","))]}"#
        )
        let printed =
            "PutEventsRequestEntry(time=null, source=s, resources=null, detailType=d, detail={}, "
            + "eventBusName=b, traceHeader=null, kmsKeyIdentifier=null, internalMetadata=null)"
        #expect(
            eleven.message == "1 validation error detected: Value '["
                + Array(repeating: printed, count: 11).joined(separator: ", ")
                + "]' at 'entries' failed to satisfy constraint: Member must have length less than or equal to 10"
        )
        let big = String(repeating: "x", count: 1_048_576)
        #expect(
            scene.events("PutEvents", #"{"Entries":[{"Source":"s","DetailType":"d","Detail":"\#(big)"}]}"#).message
                == "Total size of the entries in the request is over the limit."
        )
    }

    @Test func patternsAreTested() {
        let scene = APIScene()
        let event =
            #"{\"id\":\"1\",\"account\":\"1\",\"source\":\"s\",\"time\":\"2026-01-15T12:34:56Z\","#
            + #"\"region\":\"r\",\"detail-type\":\"t\",\"detail\":{\"a\":1}}"#
        #expect(
            scene.events("TestEventPattern", #"{"EventPattern":"{\"detail\":{\"a\":[1]}}","Event":"\#(event)"}"#).text
                == #"{"Result":true}"#
        )
        func test(_ event: String, _ scene: APIScene) -> APIScene.Answer {
            scene.events("TestEventPattern", #"{"EventPattern":"{\"source\":[\"my-app\"]}","Event":"\#(event)"}"#)
        }
        let part = #"{\"source\":\"my-app\",\"detail-type\":\"Test\"}"#
        #expect(test(part, scene).text == #"{"Result":true}"#, "a part of an event is matched as it is")
        #expect(test("{}", scene).text == #"{"Result":false}"#)
        #expect(test("[]", scene).message == "Parameter Event is not valid.")
        let strict = APIScene(isStrict: true)
        #expect(test(event, strict).text == #"{"Result":false}"#)
        let refused = test(part, strict)
        #expect(refused.code == "ValidationException")
        let text = "Parameter Event is not valid. Reason: The event has no id, account, time, region."
        #expect(refused.message == text)
    }
}

extension HTTPRequest {
    fileprivate func with(query: String, _ scene: APIScene) -> HTTPRequest {
        var request = self
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        request.headers.append(HTTPField("content-type", "application/x-www-form-urlencoded"))
        request.body = Array(query.utf8)
        return scene.signed(request, service: "sts")
    }
}
