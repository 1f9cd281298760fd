import AWSWire
import Accounting
import EventModel
import MemoryNode
import MemoryPorts
import Router
import SansIO
import Testing

@testable import EventsAPI

@Suite struct CloudEventCallTests {
    private let scene = APIScene()

    private func request(_ path: String, _ type: String, _ body: String, _ headers: [HTTPField] = []) -> HTTPRequest {
        HTTPRequest(
            method: "POST",
            target: path,
            headers: [HTTPField("host", "127.0.0.1:8010"), HTTPField("content-type", type)] + headers,
            body: Array(body.utf8),
            connection: HTTPConnectionInfo(remoteAddress: "127.0.0.1", isSecure: false, majorVersion: 1)
        )
    }

    private func token(_ id: String = "AKIAAAAAAAAAAAAAAAAA") -> HTTPField {
        let token = BearerToken.make(accessKeyID: id, secret: APIScene.secret, digest: WeakDigest())
        return HTTPField("authorization", "Bearer \(token)")
    }

    private let structured =
        #"{"specversion":"1.0","id":"1","source":"/shop","type":"order","time":"2026-01-15T13:34:56.5+01:00","#
        + #""subject":"o-1","data":{"n":1}}"#

    @Test func aBearerTokenBringsEvents() throws {
        let request = request("/cloudevents/default", "application/cloudevents+json", structured, [token()])
        let answer = scene.call(request)
        #expect(answer.status == 200 && answer.body["FailedEntryCount"] == 0)
        let account = try #require(AccountID("111122223333"))
        let bus = BusAddress(region: "us-east-1", account: account, name: "default")
        #expect(scene.router.books[bus]?.accepted == 1)
    }

    /// Like all calls, so that a flood of events delays the calls of others by one turn.
    @Test func callsTakeTurns() {
        for account in "ba" { scene.events("ListEventBuses", "{}", as: account) }
        let request = request("/cloudevents/default", "application/cloudevents+json", structured, [token()])
        var answered = 0
        for _ in 0..<500 { scene.front.handle(request, CountingReply { answered += 1 }) }
        let underWay = { scene.router.ledger.accounts.reduce(0) { $0 + $1.callsUnderWay } }
        #expect(answered < 100, "the shard has other things to do in between")
        #expect(answered + underWay() == 500)
        scene.shard.run()
        #expect(answered == 500 && underWay() == 0)
    }

    @Test func aTokenNamesTheAccountOfItsKeyBeforeTheBodyComes() {
        let sender = scene.front.sender(of: [token()], claim: nil)
        #expect(sender == .claimed(account: 111_122_223_333))
        #expect(scene.front.sender(of: [HTTPField("authorization", "Bearer x")], claim: nil) == .unknown)
    }

    @Test(arguments: [
        ("application/x-ndjson", 200), ("text/plain; was=json", 200), ("application/cloudevents2", 200),
        ("Application/JSON; charset=utf-8", 400), ("application/problem+json", 400),
        ("application/cloudevents+avro", 400),
    ])
    func onlyATypeOfJSONNeedsOneValue(type: String, status: Int) {
        let headers = [("specversion", "1.0"), ("id", "1"), ("source", "s"), ("type", "t")].map {
            HTTPField("ce-\($0)", $1)
        }
        #expect(scene.call(request("/cloudevents/default", type, "{}\n{}\n", headers + [token()])).status == status)
    }

    @Test func aSignedRequestBringsEvents() {
        let headers = [
            HTTPField("ce-specversion", "1.0"), HTTPField("ce-id", "1"), HTTPField("ce-source", "/shop"),
            HTTPField("ce-type", "order%20placed"),
        ]
        let plain = request("/cloudevents/default", "application/json", #"{"n":1}"#, headers)
        #expect(scene.call(scene.signed(plain, service: "events")).status == 200)
        #expect(scene.call(plain).status == 401)
    }

    @Test func othersAreRefused() {
        let other = BearerToken.make(accessKeyID: "AKIAAAAAAAAAAAAAAAAA", secret: "guess", digest: WeakDigest())
        for value in ["Bearer \(other)", "Bearer AKIAAAAAAAAAAAAAAAAA.", "Bearer", "Bearer x.y.z", ""] {
            let field = HTTPField("authorization", value)
            let request = request("/cloudevents/default", "application/cloudevents+json", structured, [field])
            #expect(scene.call(request).status == 401, "\(value)")
        }
    }

    @Test func aClientCertificateProvesItsUser() throws {
        let account = try #require(AccountID("111122223333"))
        let other = try #require(AccountID("444455556666"))
        scene.front.keys.certificates = [
            "spiffe://d/shop": .root(of: account), "shop.example.com": .root(of: account),
            "other.example.com": .root(of: other),
        ]
        let cases: [(uris: [String], dnsNames: [String], status: Int)] = [
            (["spiffe://d/shop"], [], 200), ([], ["x.example.com", "Shop.Example.com"], 200),
            (["spiffe://d/shop"], ["shop.example.com"], 200), (["spiffe://d/shop"], ["other.example.com"], 401),
            (["spiffe://d/shops"], [], 401), ([], [], 401),
            // Name constraints of an authority hold for one kind of name only.
            (["shop.example.com"], [], 401), ([], ["spiffe://d/shop"], 401),
        ]
        for (uris, dnsNames, status) in cases {
            var request = request("/cloudevents/default", "application/cloudevents+json", structured)
            request.connection.clientIdentity = CertificateIdentity(uris: uris, dnsNames: dnsNames)
            #expect(scene.call(request).status == status, "\(uris) \(dnsNames)")
            // Credentials in the request count instead.
            request.headers.append(HTTPField("authorization", "Bearer x"))
            #expect(scene.call(request).status == 401)
        }
        // A certificate signs no other calls.
        var call = scene.plain("AWSEvents.ListEventBuses", "{}")
        call.connection.clientIdentity = CertificateIdentity(uris: ["spiffe://d/shop"], dnsNames: [])
        #expect(scene.call(call).status >= 400)
    }

    @Test func theStatusTellsWhetherToSendAgain() {
        let cases: [(codes: [String], status: Int?)] = [
            ([], nil), (["MalformedDetail"], 400), (["ThrottlingException"], 429),
            (["MalformedDetail", "ThrottlingException"], 429), (["ThrottlingException", "InternalFailure"], 503),
        ]
        for (codes, status) in cases {
            let taken = JSONValue.object(["EventId": "1"])
            let refused = codes.map { JSONValue.object(["ErrorCode": .string($0)]) }
            let refusal = APIFront.refusal(in: ["Entries": .array([taken] + refused)])
            #expect(refusal?.status == status, "\(codes)")
        }
    }

    @Test func mistakesAreNamed() {
        let mistakes = [
            (#"{"id":"1","source":"s","type":"t"}"#, "specversion"),
            (#"{"specversion":"1.0","source":"s","type":"t"}"#, "attribute id"),
            (#"{"specversion":"1.0","id":"1","source":"s","type":"t","time":"today"}"#, "attribute time"),
            ("[]", "JSON object"), ("{", "JSON"),
        ]
        for (body, text) in mistakes {
            let answer = scene.call(request("/cloudevents/default", "application/cloudevents+json", body, [token()]))
            #expect(answer.status == 400 && answer.message?.contains(text) == true, "\(body)")
        }
    }

    @Test func attributesBecomeMembers() throws {
        let call = try CloudEventCall(request("/cloudevents/my%2Dbus", "application/cloudevents+json", structured))
        let entry = try #require(try call.input()["Entries"]?.array?.first?.object)
        #expect(entry["EventBusName"] == "my-bus" && entry["Source"] == "/shop" && entry["DetailType"] == "order")
        #expect(entry["Detail"] == #"{"n":1}"# && entry["Resources"]?.text == #"["o-1"]"#)
        #expect(entry["Time"]?.text == "1768480496.500")
    }

    /// Older senders write quotes where later ones write percent signs.
    @Test func quotedAttributesAreRead() throws {
        let attributes = [
            ("specversion", "1.0"), ("id", "1"), ("source", #""my shop""#), ("type", #""a \\ \"b\" 100%25""#),
        ]
        let headers = attributes.map { HTTPField("ce-\($0.0)", $0.1) }
        let call = try CloudEventCall(request("/cloudevents/b", "application/json", "{}", headers))
        let entry = try #require(try call.input()["Entries"]?.array?.first?.object)
        #expect(entry["Source"] == "my shop" && entry["DetailType"] == #"a \ "b" 100%"#)
    }

    @Test func anEmptyBatchIsTaken() {
        let answer = scene.call(request("/cloudevents/default", "application/cloudevents-batch+json", "[]", [token()]))
        #expect(answer.status == 200 && answer.body["FailedEntryCount"] == 0)
    }

    @Test func dataWithoutATypeMayBeJSON() throws {
        let headers = [("specversion", "1.0"), ("id", "1"), ("source", "s"), ("type", "t")].map {
            HTTPField("ce-\($0)", $1)
        }
        for (body, detail) in [("123", #"{"data":123}"#), ("hi!", #"{"data_base64":"aGkh"}"#)] {
            var untyped = request("/cloudevents/b", "", body, headers)
            untyped.headers.removeAll { $0.name == "content-type" }
            let input = try CloudEventCall(untyped).input()
            #expect(input["Entries"]?.array?.first?.object?["Detail"]?.string == detail)
        }
    }

    @Test func dataThatIsNoObjectIsWrapped() throws {
        let headers = ["specversion": "1.0", "id": "1", "source": "s", "type": "t"].map {
            HTTPField("ce-\($0.key)", $0.value)
        }
        for (type, body, detail) in [
            ("application/json", "[1]", #"{"data":[1]}"#), ("text/plain", "hi!", #"{"data_base64":"aGkh"}"#),
            ("application/json", "", "{}"), ("text/plain", "123", #"{"data_base64":"MTIz"}"#),
            ("application/x-ndjson", "{}\n", #"{"data_base64":"e30K"}"#), ("application/a+json", "{}", "{}"),
            ("application/octet-stream", "[1]", #"{"data_base64":"WzFd"}"#),
        ] {
            let call = try CloudEventCall(request("/cloudevents/b", type, body, headers))
            let input = try call.input()
            #expect(input["Entries"]?.array?.first?.object?["Detail"]?.string == detail)
        }
    }
}

private final class CountingReply: HTTPReply {
    var onCancel: (() -> Void)?
    private let answered: () -> Void

    init(_ answered: @escaping () -> Void) { self.answered = answered }

    func send(_ response: HTTPResponse) { answered() }
}
