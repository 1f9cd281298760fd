import Delivery
import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import Testing

@testable import Arrivals
@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

/// API destinations, with a script in place of the endpoint.
@Suite struct EndpointTargetTests {
    private static let ok = ScriptedHTTPClient.Reply.response(HTTPResponse(status: 200))

    private func header(_ name: String, of request: HTTPClientRequest?) -> String? {
        request?.headers.first { $0.name == name }?.value
    }

    @Test(arguments: [HTTPClientFailure.Kind.broken, .reset, .timedOut])
    func aSuccessWithoutItsBodyDeliversButEnrichesNothing(kind: HTTPClientFailure.Kind) throws {
        let bench = EndpointScene { _ in .failure(HTTPClientFailure(kind, "cut", mayHaveArrived: true, status: 200)) }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .seconds(60))
        #expect(bench.requests.count == 1 && bench.scene.book(bench.scene.bus()).delivered == 1)

        let key = EndpointScene.destination
        let arn = try #require(bench.endpoints.destination(key).flatMap { ARN($0.arn(key)) })
        let role = "arn:aws:iam::\(RouterScene.a):role/hooks"
        let sender = PipeSender(pipe: key, role: role, to: arn, dispatcher: bench.scene.router.targets)
        var failures: [DeliveryFailure?] = []
        let record = PipedRecord(id: "1", payload: Array("{}".utf8), time: bench.scene.shard.now)
        record.document = record.payload
        record.wantsResponse = true
        sender.send([record]) { failures = $0 }
        bench.scene.shard.advance(by: .seconds(1))
        let code = kind == .broken ? "ERROR_FROM_TARGET" : kind == .reset ? "CONNECTION_FAILURE" : "TIMEOUT"
        #expect(bench.requests.count == 2 && failures.map { $0?.code } == [code])
    }

    /// HTTP/2 allows no white space around a value.
    @Test func valuesAreSentWithoutTheSpaceAroundThem() throws {
        let bench = EndpointScene { _ in Self.ok }
        let parameters = #"""
            {"ApiKeyAuthParameters": {"ApiKeyName": "X-Key", "ApiKeyValue": " a b\t"},
             "InvocationHttpParameters": {"HeaderParameters": [{"Key": "X-More", "Value": "  "}]}}
            """#
        bench.connect(parameters, .apiKey)
        bench.putRule()
        bench.scene.put("shop")
        let request = try #require(bench.requests.first)
        #expect(header("x-key", of: request) == "a b" && header("x-more", of: request) == "")
    }

    @Test func aWebhookGetsTheEvent() throws {
        let bench = EndpointScene { _ in Self.ok }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop", detail: #"{"n":1}"#)
        let request = try #require(bench.requests.first)
        #expect(request.method == "POST" && request.authority == "hooks.example.com" && request.target == "/in")
        #expect(header("authorization", of: request) == "Basic \(Base64.encode(Array("ann:s3cret word".utf8)))")
        #expect(header("content-type", of: request) == "application/json; charset=utf-8")
        let event = try #require(try JSONValue(parsing: request.body).object)
        #expect(event["source"] == "shop" && event["detail"]?.text == #"{"n":1}"#)
        let book = bench.scene.book(bench.scene.bus())
        #expect(book.delivered == 1 && book.waiting == 0)
    }

    @Test func changesOfDestinationAndConnectionCountForTheNextEvent() {
        let bench = EndpointScene { _ in Self.ok }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop")
        var destination = Endpoints.DestinationChange()
        destination.endpoint = "https://hooks.example.com/new"
        bench.endpoints.updateDestination(EndpointScene.destination, destination) { _ in }
        bench.scene.shard.run()
        bench.scene.put("shop")
        var connection = Endpoints.ConnectionChange()
        connection.parameters = EndpointScene.json(
            #"{"InvocationHttpParameters":{"HeaderParameters":[{"Key":"x-a","Value":"b","IsValueSecret":false}]}}"#
        )
        bench.endpoints.updateConnection(EndpointScene.connection, connection) { _ in }
        bench.scene.shard.run()
        bench.scene.put("shop")
        #expect(bench.requests.map(\.target) == ["/in", "/new", "/new"])
        #expect(bench.requests.map { header("x-a", of: $0) } == [nil, nil, "b"])
        let callers = Set(bench.requests.map(\.caller))
        #expect(callers.count == 1 && callers.first??.account == RouterScene.a.number)
    }

    struct Failure: CustomTestStringConvertible, Sendable {
        var testDescription: String
        var reply: ScriptedHTTPClient.Reply
        var code: String
        var isRetried: Bool
        var text = ""

        init(_ name: String, _ reply: ScriptedHTTPClient.Reply, _ code: String, isRetried: Bool, text: String = "") {
            testDescription = name
            self.reply = reply
            self.code = code
            self.isRetried = isRetried
            self.text = text
        }

        static func status(_ status: Int, _ code: String, isRetried: Bool) -> Failure {
            let response = HTTPResponse(status: status, body: Array("the reason\n".utf8))
            return Failure("\(status)", .response(response), code, isRetried: isRetried, text: ": the reason")
        }

        static func lost(_ kind: HTTPClientFailure.Kind, _ code: String, isRetried: Bool) -> Failure {
            Failure(kind.rawValue, .failure(HTTPClientFailure(kind, "what happened")), code, isRetried: isRetried)
        }
    }

    static let failures: [Failure] = [
        .lost(.refused, "CONNECTION_FAILURE", isRetried: true),
        .lost(.reset, "CONNECTION_FAILURE", isRetried: true),
        .lost(.handshake, "CONNECTION_FAILURE", isRetried: true),
        .lost(.broken, "CONNECTION_FAILURE", isRetried: true),
        .lost(.nameNotFound, "CONNECTION_FAILURE", isRetried: true),
        .lost(.addressNotAllowed, "INVALID_PARAMETER", isRetried: false),
        Failure("no answer", .silence, "TIMEOUT", isRetried: true, text: "(timeout: 5 s)"),
        .status(302, "ERROR_FROM_TARGET", isRetried: false),
        .status(400, "ERROR_FROM_TARGET", isRetried: false),
        .status(401, "NO_PERMISSIONS", isRetried: true),
        .status(408, "TIMEOUT", isRetried: true),
        .status(409, "RESOURCE_MODIFICATION_COLLISION", isRetried: true),
        .status(429, "THROTTLING", isRetried: true),
        .status(503, "SDK_CLIENT_ERROR", isRetried: true),
        Failure(
            "a huge error",
            .response(HTTPResponse(status: 500, body: [UInt8](repeating: 0x61, count: 1 << 20))),
            "SDK_CLIENT_ERROR",
            isRetried: true
        ),
    ]

    @Test(arguments: failures)
    func eachFailureHasItsRetryAndItsDeadLetter(_ failure: Failure) {
        let bench = EndpointScene { _ in failure.reply }
        bench.connect()
        bench.putRule(retries: 1)
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .seconds(20))
        let letters = bench.deadLetters()
        #expect(letters.map(\.code) == [failure.code])
        #expect(letters.first?.isExhausted == failure.isRetried)
        #expect(bench.requests.count == (failure.isRetried ? 2 : 1))
        #expect(letters.first?.message.hasSuffix(failure.text) == true)
    }

    @Test(arguments: [
        Failure.lost(.nameNotFound, "INVALID_PARAMETER", isRetried: false),
        Failure.status(408, "ERROR_FROM_TARGET", isRetried: false),
    ])
    func strictCompatibilityRetriesOnlyWhatAWSDoes(_ failure: Failure) {
        var settings = RouterSettings()
        settings.strictCompatibility = true
        let bench = EndpointScene(settings: settings) { _ in failure.reply }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .seconds(20))
        #expect(bench.requests.count == 1 && bench.scene.book(bench.scene.bus()).waiting == 0)
    }

    @Test func aHugeAnswerAfterSuccessIsASuccess() {
        let bench = EndpointScene { _ in
            .response(HTTPResponse(status: 200, body: [UInt8](repeating: 0, count: 1 << 20)))
        }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop")
        #expect(bench.scene.book(bench.scene.bus()).delivered == 1)
    }

    @Test(arguments: [false, true])
    func retryAfterIsKept(isDate: Bool) throws {
        let start = VirtualShard().now
        let value = isDate ? (start + .seconds(30)).httpDate : "30"
        var isFirst = true
        let bench = EndpointScene { _ in
            defer { isFirst = false }
            return isFirst ? .response(HTTPResponse(status: 429, headers: [HTTPField("retry-after", value)])) : Self.ok
        }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop")
        // The target wants no other request either.
        bench.scene.shard.advance(by: .seconds(10))
        bench.scene.put("shop")
        bench.scene.shard.advance(by: .milliseconds(19_999))
        #expect(bench.requests.count == 1)
        bench.scene.shard.advance(by: .seconds(10))
        #expect(bench.requests.count == 3)
        #expect(bench.scene.book(bench.scene.bus()).delivered == 2)
    }

    @Test func retryAfterCanBeFarAheadOrInThePast() {
        let now = Timestamp(milliseconds: 1_800_000_000_000)
        func read(_ value: String) -> RetryAfter? {
            RetryAfter.read(HTTPResponse(status: 429, headers: [HTTPField("retry-after", value)]), now: now)
        }
        #expect(read("99999999999999999999") == .wait(.seconds(86_400 * 365)))
        #expect(read((now + .seconds(-5)).httpDate) == .wait(.zero))
        #expect(read("soon") == nil && read("") == nil)
    }

    /// An endpoint can repeat hundreds of secrets in long answers.
    @Test func onlyTheBeginningOfAnAnswerIsSearchedForSecrets() {
        let secrets = SecretTexts(["s3cret"])
        let text = Array("a s3cret ".utf8) + [UInt8](repeating: 0x61, count: 1 << 16)
        let hidden = secrets.hide(in: text, limit: 100)
        #expect(hidden.count == 100 && hidden.starts(with: "a *** a".utf8))
    }

    @Test func aNegativeRetryAfterEndsTheRetries() {
        let bench = EndpointScene { _ in
            .response(HTTPResponse(status: 503, headers: [HTTPField("retry-after", "-1")]))
        }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop")
        #expect(bench.deadLetters().map(\.isExhausted) == [false])
    }

    @Test func noSecretIsInADeadLetterOrANotice() {
        let bench = EndpointScene { request in
            let said = request.headers.map(\.value).joined(separator: "; ") + " s3cret+word s3cret%20word s3cret word"
            return .response(HTTPResponse(status: 400, body: Array(said.utf8)))
        }
        bench.connect()
        bench.putRule()
        bench.scene.put("shop")
        let message = bench.deadLetters().first?.message ?? ""
        let token = Base64.encode(Array("ann:s3cret word".utf8))
        #expect(message.contains("***") && !message.contains("s3cret") && !message.contains(token))
        let notices = "\(bench.scene.notices)"
        #expect(!notices.contains("s3cret") && !notices.contains(token))
    }

    /// Each of these is what some server makes of the password in an error: PHP, .NET, a form and a page.
    @Test(arguments: [
        (#"{"got":"pa\/ss+w\u00f6rd="}"#, #"{"got":"***"}"#),
        (#"{"got":"pa/ss\u002Bw\u00F6rd\u003D"}"#, #"{"got":"***"}"#),
        ("no pa%2fss%2bw%c3%b6rd%3d, 5%", "no ***, 5%"), ("<p>pa/ss&#43;w&#xf6;rd=&amp;</p>", "<p>***&amp;</p>"),
    ])
    func aSecretIsHiddenHoweverItIsEscaped(said: String, shown: String) {
        #expect(SecretTexts(["pa/ss+wörd="]).hide(in: said) == shown)
    }

    @Test func theTokenInAnAPIKeyIsHiddenAlone() {
        let bench = EndpointScene { _ in
            .response(HTTPResponse(status: 403, body: Array("unknown token t0ken".utf8)))
        }
        let key = #"{"ApiKeyAuthParameters": {"ApiKeyName": "Authorization", "ApiKeyValue": "Bearer t0ken"}}"#
        bench.connect(key, .apiKey)
        bench.putRule()
        bench.scene.put("shop")
        #expect(bench.deadLetters().first?.message.hasSuffix(": unknown token ***") == true)
    }

    /// A header has the value without the space.
    @Test func aSecretWithSpaceAroundItIsHidden() {
        let bench = EndpointScene { request in
            let said = request.headers.map(\.value).joined(separator: ";")
            return .response(HTTPResponse(status: 400, body: Array(said.utf8)))
        }
        let parameters = #"""
            {"BasicAuthParameters": {"Username": "ann", "Password": "x"}, "InvocationHttpParameters": {
                "HeaderParameters": [{"Key": "X-Key", "Value": " s3cret ", "IsValueSecret": true}]}}
            """#
        bench.connect(parameters)
        bench.putRule()
        bench.scene.put("shop")
        let message = bench.deadLetters().first?.message ?? ""
        #expect(message.contains("***") && !message.contains("s3cret"))
    }

    @Test func parametersComeFromTheEventAndTheConnection() throws {
        let bench = EndpointScene { _ in Self.ok }
        let connection = #"""
            {"BasicAuthParameters": {"Username": "ann", "Password": "x"},
             "InvocationHttpParameters": {
                "HeaderParameters": [{"Key": "X-Key", "Value": "mine", "IsValueSecret": true}],
                "QueryStringParameters": [{"Key": "q", "Value": "a b"}],
                "BodyParameters": [{"Key": "extra", "Value": "1"}]}}
            """#
        bench.connect(connection, url: "https://hooks.example.com/shops/*/orders/*?v=1")
        bench.putRule(
            #"""
            {"HttpParameters": {
                "PathParameterValues": ["north", "$.detail.id"],
                "HeaderParameters": {"x-key": "theirs", "X-Type": "$.detail-type", "Host": "evil.example.com"},
                "QueryStringParameters": {"n": "$.detail.n", "none": "$.detail.nothing"}}}
            """#
        )
        bench.scene.put("shop", detail: #"{"id":"a/b","n":7}"#)
        let request = try #require(bench.requests.first)
        #expect(request.target == "/shops/north/orders/a%2Fb?v=1&n=7&none=&q=a%20b")
        #expect(request.headers.filter { $0.name == "x-key" }.map(\.value) == ["mine"])
        #expect(header("x-type", of: request) == "T" && header("host", of: request) == nil)
        let body = try #require(try JSONValue(parsing: request.body).object)
        #expect(body["extra"] == "1" && body["source"] == "shop")
        // Without a value for its path, a request is not sent.
        bench.scene.put("shop", detail: "{}")
        #expect(bench.requests.count == 1 && bench.deadLetters().map(\.code) == ["INVALID_PARAMETER"])
    }

    /// Whoever sends an event would otherwise choose who gets the password, or what is called there.
    @Test(arguments: [
        ("https://*/in", "evil.example.org"), ("https://hooks.example.com*/in", ".example.org"),
        ("https://hooks.example.com/a/*/in", ".."),
    ])
    func anEventChoosesNeitherHostNorPath(_ url: String, _ value: String) {
        let bench = EndpointScene { _ in Self.ok }
        bench.connect(url: url)
        bench.putRule(#"{"HttpParameters": {"PathParameterValues": ["$.detail.x"]}}"#)
        bench.scene.put("shop", detail: #"{"x":"\#(value)"}"#)
        #expect(bench.requests.isEmpty && bench.deadLetters().map(\.code) == ["INVALID_PARAMETER"])
    }

    @Test func aDestinationGetsNoMoreThanItsRate() {
        let bench = EndpointScene { _ in Self.ok }
        bench.connect(rate: 2)
        bench.putRule()
        for _ in 0..<6 { bench.scene.put("shop") }
        bench.scene.shard.advance(by: .seconds(5))
        let times = bench.client.sent.map(\.time)
        #expect(times.count == 6 && zip(times, times.dropFirst()).allSatisfy { $1 - $0 >= .milliseconds(499) })
        #expect(bench.scene.book(bench.scene.bus()).delivered == 6)
    }

    /// The node needs 2 ms for each request here, and the destination may get ten at once and then one in 10 ms.
    @Test func aSlowBatchKeepsTheRateOfADestination() {
        let bench = EndpointScene { _ in Self.ok }
        bench.connect(rate: 100)
        bench.putRule()
        bench.client.script = { [shard = bench.scene.shard] _ in
            shard.setClock(forwardBy: .milliseconds(2))
            return Self.ok
        }
        let entry = PutEventsEntry(source: "shop", detailType: "T", detail: Array("{}".utf8))
        let putter = EventPutter(
            account: RouterScene.a,
            arn: "arn:aws:iam::\(RouterScene.a):root",
            region: "us-east-1",
            now: bench.scene.shard.now
        )
        bench.scene.router.putEvents([PutEventsEntry](repeating: entry, count: 16), by: putter) { _ in }
        bench.scene.shard.run()
        #expect((10...13).contains(bench.requests.count))
        bench.scene.shard.advance(by: .seconds(1))
        #expect(bench.requests.count == 16)
    }

    @Test func aDeletedConnectionLeavesTheEventsWaiting() {
        let bench = EndpointScene { _ in Self.ok }
        bench.connect()
        bench.putRule()
        bench.endpoints.deauthorizeConnection(EndpointScene.connection) { _ in }
        bench.scene.shard.run()
        bench.scene.put("shop")
        #expect(bench.requests.isEmpty && bench.scene.book(bench.scene.bus()).waiting == 1)
        var change = Endpoints.ConnectionChange()
        change.parameters = EndpointScene.json(EndpointScene.basic)
        bench.endpoints.updateConnection(EndpointScene.connection, change) { _ in }
        bench.scene.shard.advance(by: .seconds(70))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 1)
    }

    @Test func aSecretOfAnotherSealingKeyIsNamedAndUsesUpNoAttempt() {
        let bench = EndpointScene { _ in Self.ok }
        bench.connect()
        bench.putRule(retries: 0)
        bench.scene.router.sealer = nil
        bench.scene.put("shop")
        #expect(bench.scene.notices.contains { "\($0)".contains("sealing key does not open") })
        bench.scene.shard.advance(by: .seconds(60))
        #expect(bench.deadLetters().isEmpty && bench.requests.isEmpty)
        bench.scene.router.sealer = EndpointScene.Sealer()
        bench.scene.shard.advance(by: .seconds(60))
        #expect(bench.scene.book(bench.scene.bus()).delivered == 1)
    }

    /// What comes of requests during an outage.
    static let outages: [ScriptedHTTPClient.Reply] = [
        .failure(HTTPClientFailure(.refused, "connection refused")),
        .response(HTTPResponse(status: 503, headers: [HTTPField("retry-after", "5")])),
    ]

    @Test(arguments: [50, 100], outages)
    func aTargetThatIsBackGetsLittleMoreThanBefore(rate: Int, outage: ScriptedHTTPClient.Reply) throws {
        var isDown = false
        let bench = EndpointScene { _ in isDown ? outage : Self.ok }
        bench.connect()
        bench.putRule()
        func send(seconds: Int) {
            for _ in 0..<seconds * rate {
                bench.scene.put("shop")
                bench.scene.shard.advance(by: .milliseconds(1_000 / rate))
            }
        }
        send(seconds: 2)
        isDown = true
        send(seconds: 8)
        isDown = false
        bench.client.sent = []
        send(seconds: 12)
        let first = try #require(bench.client.sent.first?.time)
        #expect(bench.client.sent.count { $0.time < first + .seconds(1) } <= rate * 6 / 5)
        bench.scene.shard.advance(by: .seconds(60))
        #expect(bench.scene.book(bench.scene.bus()).delivered == UInt64(22 * rate))
    }

    @Test func aShortPauseLongAfterAnOutageBeginsANewRamp() throws {
        var outage: ScriptedHTTPClient.Reply?
        let bench = EndpointScene { _ in outage ?? Self.ok }
        bench.connect()
        bench.putRule()
        func send(seconds: Int) {
            for _ in 0..<seconds * 50 {
                bench.scene.put("shop")
                bench.scene.shard.advance(by: .milliseconds(20))
            }
        }
        send(seconds: 2)
        outage = Self.outages[0]
        send(seconds: 8)
        outage = nil
        send(seconds: 60)
        #expect(bench.scene.book(bench.scene.bus()).waiting == 0)
        outage = .response(HTTPResponse(status: 503, headers: [HTTPField("retry-after", "4")]))
        send(seconds: 1)
        outage = nil
        bench.client.sent = []
        send(seconds: 6)
        let first = try #require(bench.client.sent.first?.time)
        #expect(bench.client.sent.count { $0.time < first + .seconds(1) } <= 60)
    }

    @Test func aHangingEndpointHoldsUpNoOther() {
        let bench = EndpointScene { $0.host == "hooks.example.com" ? .silence : Self.ok }
        bench.connect()
        bench.putRule()
        let queue = bench.scene.createQueue("other")
        bench.scene.putRule("q", pattern: #"{"source":["shop"]}"#, on: bench.scene.bus(), targets: [(queue, [:])])
        for _ in 0..<100 { bench.scene.put("shop") }
        #expect(bench.scene.bodies("other").count == 100)
        #expect(bench.client.pendingExchanges == 16)
        bench.scene.shard.advance(by: .seconds(60))
        // The breaker is open, and only probes go out.
        #expect(bench.requests.count < 60)
    }
}
