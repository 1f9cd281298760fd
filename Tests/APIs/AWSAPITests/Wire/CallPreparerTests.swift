import EventModel
import EventsAPI
import MemoryNode
import SansIO
import Testing

@testable import AWSWire

/// A call has the same response whether or not an I/O loop has prepared it.
@Suite struct CallPreparerTests {
    private let plain = APIScene()
    private let prepared = APIScene()
    private let preparer = CallPreparer([EventService.outline], digest: WeakDigest())
    private let url = "http://127.0.0.1:8010/111122223333/q"

    @discardableResult
    private func compare(_ request: HTTPRequest) -> APIScene.Answer {
        var other = request
        other.preparation = preparer.prepare(request)
        let (expected, found) = (plain.call(request), prepared.call(other))
        #expect(found.status == expected.status && found.headers == expected.headers)
        #expect(found.text == expected.text)
        return found
    }

    private func request(_ target: String, _ input: JSONObject) -> HTTPRequest {
        plain.request(target, JSONValue.object(input).text, service: target.hasPrefix("AWS") ? "events" : "sqs")
    }

    private func put(_ details: [String], _ extra: JSONObject = [:]) -> HTTPRequest {
        let entries = details.map { detail -> JSONValue in
            let entry: JSONObject = ["Source": "s", "DetailType": "t", "Detail": .string(detail)]
            return .object(JSONObject(entry.members + extra.members))
        }
        return request("AWSEvents.PutEvents", ["Entries": .array(entries)])
    }

    @Test func eventsArriveWithTheSameBytes() {
        let policy = #"{"Statement":[{"Effect":"Allow","Principal":"*","Action":"sqs:SendMessage","Resource":"*"}]}"#
        let target: JSONObject = ["Id": "1", "Arn": "arn:aws:sqs:us-east-1:111122223333:q"]
        compare(
            request("AmazonSQS.CreateQueue", ["QueueName": "q", "Attributes": .object(["Policy": .string(policy)])])
        )
        compare(request("AWSEvents.PutRule", ["Name": "r", "EventPattern": #"{"source":["s"]}"#]))
        compare(request("AWSEvents.PutTargets", ["Rule": "r", "Targets": .array([.object(target)])]))
        let details = [#"{"a":"é\n"}"#, #" { "a" : [1, 2.0] } "#, "[]", "{", "", #"{},"account":"1""#]
        for extra: JSONObject in [[:], ["Time": 5], ["TraceHeader": "Sampled=1"]] {
            #expect(compare(put(details, extra)).body["FailedEntryCount"] == 4)
        }
        #expect(compare(put(Array(repeating: "{}", count: 11))).status == 400)
        let receive = request("AmazonSQS.ReceiveMessage", ["QueueUrl": .string(url), "MaxNumberOfMessages": 10])
        #expect(compare(receive).body["Messages"]?.array?.count == 6)
    }

    @Test func mutatedBodiesHaveTheSameResponses() {
        var generator = SeededGenerator(seed: 48)
        let (valid, signs) = (put([#"{"a": [1,{"b":null}]}"#, "{}"]).body, Array(#"{}[]",:\ 0a"#.utf8) + [0xFF])
        for _ in 0..<300 {
            var request = plain.plain("AWSEvents.PutEvents", "")
            request.body = valid
            request.body[.random(in: valid.indices, using: &generator)] = signs.randomElement(using: &generator) ?? 0
            compare(plain.signed(request, service: "events"))
        }
    }

    @Test(arguments: [nil, "UNSIGNED-PAYLOAD", String(repeating: "0", count: 64), "x"])
    func theSignatureStillCoversTheBody(hash: String?) {
        var request = plain.plain("AWSEvents.ListRules", "{}")
        if let hash { request.headers.append(HTTPField("x-amz-content-sha256", hash)) }
        request = plain.signed(request, service: "events")
        compare(request)
        request.preparation = preparer.prepare(request)
        request.body.append(0x20)
        #expect(request.preparation == nil)
        #expect(compare(request).status != 200 || hash == "UNSIGNED-PAYLOAD")
    }

    @Test func onlySmallInputsAreKeptBeforeAuthentication() throws {
        #expect(preparer.prepare(put(["{}"]))?.parsed != nil)
        #expect(preparer.prepare(request("AmazonSQS.ReceiveMessage", ["QueueUrl": .string(url)]))?.input != nil)
        let lists = [200, 20_000].map { put(["{}"], ["Resources": .array(Array(repeating: "", count: $0))]) }
        for request in lists + [put([String(repeating: " ", count: 256 << 10)])] {
            let call = try #require(preparer.prepare(request))
            #expect(call.parsed == nil && call.input == nil)
        }
    }
}
