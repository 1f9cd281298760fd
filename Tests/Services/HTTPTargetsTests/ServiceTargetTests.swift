import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

/// AWS's services at an endpoint of the configuration, with a script in place of the services.
@Suite struct ServiceTargetTests {
    /// A target, and the request that an event causes. In the body, `ID` stands for each id, and `TIME` for the event's time.
    struct Example: CustomTestStringConvertible, Sendable {
        var testDescription: String
        var arn: String
        var definition: JSONObject
        var url: String
        var headers: [HTTPField]
        var body: String

        init(
            _ service: String,
            _ resource: String,
            _ members: JSONObject = [:],
            input: String? = #"{"n":1}"#,
            path: String = "/",
            headers: [HTTPField],
            body: String
        ) {
            testDescription = "\(service) \(resource)"
            arn = ServiceScene.arn(service, resource)
            definition = members
            definition["Input"] = input.map(JSONValue.string)
            url = "https://\(service).us-east-1.example.com\(path)"
            self.headers = headers + [HTTPField("authorization", "\(service)/us-east-1")]
            self.body = body
        }

        static func json(_ version: String, _ target: String) -> [HTTPField] {
            [HTTPField("content-type", "application/x-amz-json-\(version)"), HTTPField("x-amz-target", target)]
        }
    }

    private static let role: JSONValue = .string("arn:aws:iam::\(RouterScene.a):role/r")
    private static let record = Base64.encode(Array(#"{"n":1}"#.utf8))
    private static let logTemplate = #"{"timestamp": 1500, "message": <m>}"#

    static let examples: [Example] = [
        Example(
            "sns",
            "orders",
            headers: [HTTPField("content-type", "application/x-www-form-urlencoded; charset=utf-8")],
            body: "Action=Publish&Version=2010-03-31&TopicArn=arn%3Aaws%3Asns%3Aus-east-1%3A111122223333%3Aorders"
                + "&Message=%7B%22n%22%3A1%7D"
        ),
        Example(
            "sqs",
            "orders.fifo",
            ["SqsParameters": .object(["MessageGroupId": "$.detail.shop"])],
            headers: Example.json("1.0", "AmazonSQS.SendMessage"),
            body: #"{"QueueUrl":"https://sqs.us-east-1.example.com/111122223333/orders.fifo","#
                + #""MessageBody":"{\"n\":1}","MessageGroupId":"east"}"#
        ),
        Example(
            "states",
            "stateMachine:ship",
            ["RoleArn": role],
            headers: Example.json("1.0", "AWSStepFunctions.StartExecution"),
            body: #"{"stateMachineArn":"arn:aws:states:us-east-1:111122223333:stateMachine:ship","name":"ID_ID","#
                + #""input":"{\"n\":1}"}"#
        ),
        Example(
            "kinesis",
            "stream/clicks",
            ["RoleArn": role, "KinesisParameters": .object(["PartitionKeyPath": "$.detail.shop"])],
            headers: Example.json("1.1", "Kinesis_20131202.PutRecord"),
            body: #"{"StreamName":"clicks","StreamARN":"arn:aws:kinesis:us-east-1:111122223333:stream/clicks","#
                + #""Data":"\#(record)","PartitionKey":"\"east\""}"#
        ),
        Example(
            "kinesis",
            "stream/plain",
            ["RoleArn": role],
            headers: Example.json("1.1", "Kinesis_20131202.PutRecord"),
            body: #"{"StreamName":"plain","StreamARN":"arn:aws:kinesis:us-east-1:111122223333:stream/plain","#
                + #""Data":"\#(record)","PartitionKey":"ID_ID"}"#
        ),
        Example(
            "firehose",
            "deliverystream/lake",
            ["RoleArn": role],
            headers: Example.json("1.1", "Firehose_20150804.PutRecord"),
            body: #"{"DeliveryStreamName":"lake","Record":{"Data":"\#(record)"}}"#
        ),
        Example(
            "logs",
            "log-group:/aws/events/shop:*",
            [
                "InputTransformer": .object([
                    "InputPathsMap": .object(["m": "$.detail.shop"]), "InputTemplate": .string(logTemplate),
                ])
            ],
            input: nil,
            headers: Example.json("1.1", "Logs_20140328.PutLogEvents"),
            body: #"{"logGroupName":"/aws/events/shop","logStreamName":"default/r/t0","#
                + #""logEvents":[{"timestamp":1500,"message":"east"}]}"#
        ),
        Example(
            "events",
            "event-bus/default",
            input: nil,
            headers: Example.json("1.1", "AWSEvents.PutEvents"),
            body: #"{"Entries":[{"EventBusName":"arn:aws:events:us-east-1:111122223333:event-bus/default","#
                + #""Detail":"{\"shop\":\"east\"}","Source":"shop","DetailType":"T","Resources":[],"Time":TIME}]}"#
        ),
        Example(
            "lambda",
            "function:Ship:live",
            path: "/2015-03-31/functions/arn%3Aaws%3Alambda%3Aus-east-1%3A111122223333%3Afunction%3AShip"
                + "/invocations?Qualifier=live",
            headers: [HTTPField("x-amz-invocation-type", "Event"), HTTPField("content-type", "application/json")],
            body: #"{"n":1}"#
        ),
    ]

    private final class RenewedSigner: ServiceSigner {
        var secrets = ["first"]

        func sign(_ request: inout HTTPClientRequest, service: String, region: String, at time: Timestamp) {}
    }

    @Test func renewedSecretsAreHiddenToo() {
        let signer = RenewedSigner()
        let endpoint = ServiceEndpoint(
            account: RouterScene.a,
            services: ["sns"],
            url: "http://127.0.0.1:5000",
            users: [],
            signer: signer
        )
        #expect(endpoint.secrets.hide(in: "first second") == "*** second")
        signer.secrets = ["second"]
        #expect(endpoint.secrets.hide(in: "first second") == "first ***")
    }

    @Test(arguments: examples) func aServiceGetsTheCallThatEventBridgeMakes(_ example: Example) throws {
        let bench = ServiceScene()
        let fault = bench.check(example.arn, example.definition)
        #expect(fault == nil)
        bench.putRule(example.arn, example.definition)
        let time = bench.scene.shard.now.seconds
        bench.scene.put("shop", detail: #"{"shop":"east"}"#)
        let request = try #require(bench.requests.first)
        #expect(bench.requests.count == 1 && request.method == "POST")
        #expect("https://\(request.authority)\(request.target)" == example.url)
        #expect(request.headers == example.headers)
        let id = /[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}/
        let body = String(decoding: request.body, as: UTF8.self).replacing(id, with: "ID")
        #expect(body == example.body.replacing("TIME", with: "\(time)"))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 1)
    }

    /// An answer, and what it means: the code and text of the dead letter, or a retry.
    struct Refusal: CustomTestStringConvertible, Sendable {
        var testDescription: String
        var response: HTTPResponse
        var isRetried: Bool
        var letter: [String] = []

        static func json(_ status: Int, _ body: String, header: String? = nil, letter: [String]? = nil) -> Refusal {
            let headers = header.map { [HTTPField("x-amzn-errortype", $0)] } ?? []
            let response = HTTPResponse(status: status, headers: headers, body: Array(body.utf8))
            return Refusal(
                testDescription: "\(status) \(header ?? "")\(body)",
                response: response,
                isRetried: letter == nil,
                letter: letter ?? []
            )
        }

        static func text(_ said: String, _ status: Int, _ code: String) -> String {
            "\(said) (Service: AmazonSNS; Status Code: \(status); Error Code: \(code))"
        }
    }

    static let refusals: [Refusal] = [
        .json(400, #"{"__type":"com.amazonaws.x#ThrottlingException","message":"Rate exceeded"}"#),
        .json(400, #"{"__type":"ProvisionedThroughputExceededException","message":"slow"}"#),
        .json(400, #"{"__type":"ExpiredTokenException","message":"expired"}"#),
        .json(403, #"{"__type":"InvalidSignatureException","message":"Signature expired: 1 is now earlier than 2"}"#),
        .json(500, #"{"__type":"InternalFailure"}"#),
        .json(503, "no page"),
        .json(408, "no page"),
        .json(408, "{}", header: "EFSMountTimeoutException"),
        .json(409, "{}", header: "SnapStartNotReadyException"),
        .json(400, "{}", header: "RequestTimeout"),
        .json(400, "{}", header: "RequestTimeoutException"),
        .json(400, "{}", header: "PriorRequestNotComplete"),
        .json(400, "{}", header: "TransactionInProgressException"),
        .json(400, "{}", header: "BandwidthLimitExceeded"),
        .json(400, "{}", header: "InternalFailureException"),
        .json(
            400,
            #"{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"No queue."}"#,
            letter: ["NO_RESOURCE", Refusal.text("No queue.", 400, "QueueDoesNotExist")]
        ),
        .json(
            403,
            #"{"Message":"You may not, s3cret/key."}"#,
            header: "AccessDeniedException:http://internal.amazon.com/",
            letter: ["NO_PERMISSIONS", Refusal.text("You may not, ***.", 403, "AccessDeniedException")]
        ),
        .json(
            403,
            "<ErrorResponse><Error><Type>Sender</Type><Code>SignatureDoesNotMatch</Code>"
                + "<Message>It is &quot;t0ken&quot;</Message></Error></ErrorResponse>",
            letter: ["NO_PERMISSIONS", Refusal.text("It is \"***\"", 403, "SignatureDoesNotMatch")]
        ),
        .json(
            400,
            #"{"__type":"ValidationException","message":"too long"}"#,
            letter: ["INVALID_PARAMETER", Refusal.text("too long", 400, "ValidationException")]
        ),
    ]

    @Test(arguments: refusals) func errorsOfTheServiceDecideAboutRetries(_ refusal: Refusal) {
        let bench = ServiceScene { _ in .response(refusal.response) }
        bench.putRule(ServiceScene.arn("sns", "orders"))
        bench.scene.put("shop")
        let letters = bench.deadLetters()
        #expect(letters == (refusal.isRetried ? [] : [refusal.letter]))
        #expect(bench.scene.book(bench.scene.bus()).waiting == (refusal.isRetried ? 1 : 0))
    }

    @Test(arguments: [("InvalidClientTokenId", true), ("UnrecognizedClientException", true), ("AccessDenied", false)])
    func aRefusedKeyFromAFileIsRetried(code: String, isRetried: Bool) {
        let bench = ServiceScene { _ in ServiceScene.answer(403, #"{"__type":"\#(code)"}"#) }
        bench.signer.renewsKey = true
        bench.putRule(ServiceScene.arn("sns", "orders"))
        bench.scene.put("shop")
        #expect(bench.scene.book(bench.scene.bus()).waiting == (isRetried ? 1 : 0))
    }

    @Test(arguments: [true, false]) func aMissingKeyOrEntryUsesUpNoAttempt(lacksKey: Bool) {
        let bench = ServiceScene()
        bench.putRule(ServiceScene.arn("sns", "orders"), ["RetryPolicy": .object(["MaximumRetryAttempts": 0])])
        if lacksKey { bench.signer.hasKey = false } else { bench.use([]) }
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .seconds(60))
        #expect(bench.requests.isEmpty)
        bench.signer.hasKey = true
        bench.use(["sns"])
        bench.scene.shard.advance(by: .seconds(60))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 1)
    }

    @Test(arguments: [("", "default"), ("$.source", "shop")])
    func aFIFOTopicGetsAGroupAndTheSameDeduplicationIDInARetry(parameter: String, group: String) {
        var replies = [ServiceScene.answer(500, "")]
        let bench = ServiceScene { _ in replies.popLast() ?? ServiceScene.ok }
        let members: JSONObject = ["Input": "1", "SqsParameters": .object(["MessageGroupId": .string(parameter)])]
        bench.putRule(ServiceScene.arn("sns", "orders.fifo"), members)
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .seconds(60))
        bench.scene.put("shop")
        let bodies = bench.requests.map { String(decoding: $0.body, as: UTF8.self) }
        #expect(bodies.allSatisfy { $0.contains("&MessageGroupId=\(group)&MessageDeduplicationId=") })
        #expect(bodies.count == 3 && bodies[0] == bodies[1] && bodies[1] != bodies[2])
    }

    @Test func aServiceIsNotCalledBeforeTheEndOfItsRetryAfter() {
        let busy = HTTPResponse(
            status: 503,
            headers: [HTTPField("retry-after", "30")],
            body: Array(#"{"__type":"ServiceUnavailable","message":"busy"}"#.utf8)
        )
        var isFirst = true
        let bench = ServiceScene { _ in
            defer { isFirst = false }
            return isFirst ? .response(busy) : ServiceScene.ok
        }
        bench.putRule(ServiceScene.arn("sns", "orders"))
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .milliseconds(29_999))
        #expect(bench.requests.count == 1)
        bench.scene.shard.advance(by: .seconds(10))
        #expect(bench.requests.count == 2 && bench.scene.book(bench.scene.bus()).delivered == 1)
    }

    private static func missing(_ what: String) -> ScriptedHTTPClient.Reply {
        let body = #"{"__type":"ResourceNotFoundException","message":"The specified log \#(what) does not exist."}"#
        return .response(HTTPResponse(status: 400, body: Array(body.utf8)))
    }

    @Test func aMissingLogStreamIsCreated() {
        var hasStream = false
        let bench = ServiceScene { request in
            guard ServiceScene.operation(request) == "CreateLogStream" else {
                return hasStream ? ServiceScene.ok : Self.missing("stream")
            }
            // Somebody else was faster.
            hasStream = true
            let answer = Array(#"{"__type":"ResourceAlreadyExistsException","message":"exists"}"#.utf8)
            return .response(HTTPResponse(status: 400, body: answer))
        }
        bench.putRule(ServiceScene.arn("logs", "log-group:shop"))
        bench.scene.put("shop")
        bench.scene.put("shop")
        let operations = bench.requests.map(ServiceScene.operation)
        #expect(operations == ["PutLogEvents", "CreateLogStream", "PutLogEvents", "PutLogEvents"])
        #expect(bench.scene.book(bench.scene.bus()).delivered == 2)
    }

    @Test func aMissingLogGroupIsNot() {
        let bench = ServiceScene { _ in Self.missing("group") }
        bench.putRule(ServiceScene.arn("logs", "log-group:shop"))
        bench.scene.put("shop")
        #expect(bench.requests.count == 2)
        let letters = bench.deadLetters()
        #expect(letters.count == 1 && letters.first?.first == "NO_RESOURCE")
    }

    @Test func anAnswerWithStatus200CanRefuseTheEvent() {
        let answer =
            #"{"FailedEntryCount":1,"Entries":[{"ErrorCode":"NotAuthorizedForSourceException","ErrorMessage":"no"}]}"#
        let bench = ServiceScene { _ in .response(HTTPResponse(status: 200, body: Array(answer.utf8))) }
        bench.putRule(ServiceScene.arn("events", "event-bus/b"))
        bench.scene.put("shop")
        let letters = bench.deadLetters()
        #expect(letters.count == 1 && letters.first?.first == "NO_PERMISSIONS")
    }

    @Test func anExecutionThatExistsIsThatOfAnEarlierAttempt() {
        let answer = #"{"__type":"ExecutionAlreadyExists","message":"exists"}"#
        let bench = ServiceScene { _ in .response(HTTPResponse(status: 400, body: Array(answer.utf8))) }
        bench.putRule(ServiceScene.arn("states", "stateMachine:m"), ["RoleArn": Self.role])
        bench.scene.put("shop")
        #expect(bench.scene.book(bench.scene.bus()).delivered == 1)
    }

    @Test func putTargetsNamesWhatIsMissing() {
        let bench = ServiceScene()
        func expect(_ service: String, _ resource: String, _ text: String?, _ members: JSONObject = [:]) {
            let fault = bench.check(ServiceScene.arn(service, resource), members)
            #expect(text.map { fault?.contains($0) == true } ?? (fault == nil), "\(fault ?? "accepted")")
        }
        expect("states", "stateMachine:m", "RoleArn is required for target")
        expect("logs", "log-group:g", "RoleArn is not supported for target", ["RoleArn": Self.role])
        expect("logs", "log-group:g", "The only valid form of input is InputTransformer.", ["Input": "1"])
        expect("sqs", "q.fifo", "Parameter(s) SqsParameters must be specified for target: t.")
        expect("events", "event-bus/default", "Input is not supported for target t", ["Input": "1"])
        expect("lambda", "function:../functions?", "Provided Arn is not in correct format.")
        expect("sqs", "../q", "Provided Arn is not in correct format.")
        expect("kinesis", "clicks", "Provided Arn is not in correct format.")
        bench.use(["sns"], regions: ["eu-west-1"])
        expect("sns", "t", "no entry in `services` with `account` 111122223333 and sns in its `services`")
        expect("sqs", "q", nil)
        bench.use(["sns"])
        expect("sns", "t", nil)
        let foreign = bench.check(ServiceScene.arn("sns", "t"), of: RouterScene.b)
        #expect(foreign?.contains("does not have account 444455556666 in `usedBy`") == true)
    }

    /// The endpoint of the configuration has the region in its host name.
    @Test(arguments: ["example.org/", "example.org?", "example.org#", "a.b", "US", ""])
    func aRegionLeadsToNoOtherHost(_ region: String) {
        let bench = ServiceScene()
        let arn = "arn:aws:sns:\(region):\(RouterScene.a):t"
        let fault = bench.check(arn)
        #expect(fault != nil)
        // Whatever the store has.
        bench.putRule(arn)
        bench.scene.put("shop")
        #expect(bench.requests.isEmpty)
    }

    @Test func aChangedConfigurationCountsFromTheNextEvent() {
        let bench = ServiceScene()
        bench.scene.createQueue("orders")
        bench.putRule(ServiceScene.arn("sqs", "orders"))
        bench.scene.put("shop")
        #expect(bench.requests.count == 1)
        bench.use(["sns"])
        bench.scene.put("shop")
        let bodies = bench.scene.bodies("orders")
        #expect(bench.requests.count == 1 && bodies.count == 1)
    }
}
