import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import Arrivals
@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

@Suite struct CloudEventTests {
    private func request(_ members: String) throws -> HTTPClientRequest {
        let bench = EndpointScene { _ in .response(HTTPResponse(status: 204)) }
        bench.connect()
        bench.putRule(members)
        bench.scene.put("shop", detail: #"{"n":1}"#)
        return try #require(bench.requests.first)
    }

    @Test func theContentTypeChoosesTheStructuredForm() throws {
        let request = try request(
            #"{"HttpParameters":{"HeaderParameters":{"Content-Type":"application/cloudevents+json"}}}"#
        )
        let event = try #require(try JSONValue(parsing: request.body).object)
        #expect(event["specversion"] == "1.0" && event["source"] == "shop" && event["type"] == "T")
        #expect(event["data"]?.text == #"{"n":1}"# && event["datacontenttype"] == "application/json")
        #expect(event["awsregion"] == "us-east-1" && event["awsaccount"] == "111122223333")
        #expect(event["id"]?.string?.utf8.count == 36 && event["time"]?.string?.hasSuffix("Z") == true)
    }

    @Test func severalLinesOfATemplateBecomeAText() throws {
        let request = try request(
            #"""
            {"HttpParameters": {"HeaderParameters": {"Content-Type": "application/cloudevents+json"}},
             "InputTransformer": {"InputPathsMap": {"n": "$.detail.n"}, "InputTemplate": "\"got <n>\"\n\"bye\""}}
            """#
        )
        let event = try #require(try JSONValue(parsing: request.body).object)
        #expect(event["data"] == "\"got 1\"\n\"bye\"" && event["datacontenttype"] == "text/plain")
    }

    @Test func theVersionAttributeChoosesTheBinaryForm() throws {
        let request = try request(
            #"{"HttpParameters":{"HeaderParameters":{"ce-specversion":"1.0"}},"InputPath":"$.detail.n"}"#
        )
        let fields = Dictionary(request.headers.map { ($0.name, $0.value) }) { first, _ in first }
        #expect(fields["ce-specversion"] == "1.0" && fields["ce-type"] == "T" && fields["ce-source"] == "shop")
        #expect(fields["content-type"] == "application/json; charset=utf-8")
        #expect(request.body == Array("1".utf8))
    }

    @Test func attributesAreEncodedWhereTheyMustBe() throws {
        let envelope = #"{"id":"1","source":"my shop","detail-type":"Größe \"x\"","resources":["a","b"],"detail":{}}"#
        let event = try #require(CloudEvent(envelope: Array(envelope.utf8)))
        #expect(event["source"] == "my%20shop" && event["awsresources"] == #"["a","b"]"# && event["subject"] == nil)
        #expect(event.headers.first { $0.name == "ce-type" }?.value == "Gr%C3%B6%C3%9Fe%20%22x%22")
    }

    @Test func dataWithASpecversionAloneIsStillWrapped() throws {
        let request = try request(
            #"""
            {"HttpParameters": {"HeaderParameters": {"Content-Type": "application/cloudevents+json"}},
             "Input": "{\"specversion\":\"2.3\"}"}
            """#
        )
        #expect(try JSONValue(parsing: request.body).object?["data"] == .object(["specversion": "2.3"]))
    }

    @Test func aCloudEventFromATransformerGetsNoSecondEnvelope() throws {
        let request = try request(
            #"""
            {"HttpParameters": {"HeaderParameters": {"Content-Type": "application/cloudevents+json; charset=UTF-8"}},
             "InputTransformer": {"InputPathsMap": {"d": "$.detail"},
                "InputTemplate": "{\"specversion\":\"1.0\",\"id\":\"7\",\"source\":\"s\",\"type\":\"t\",\"data\":<d>}"}}
            """#
        )
        #expect(request.body == Array(#"{"specversion":"1.0","id":"7","source":"s","type":"t","data":{"n":1}}"#.utf8))
    }

    @Test func aCloudEventFromHeaderParametersIsSentAsItIs() throws {
        let request = try request(
            #"""
            {"HttpParameters": {"HeaderParameters": {"ce-specversion": "1.0", "ce-id": "$.detail.n", "ce-source": "s",
                "CE-Type": "invoice.paid", "ce-coupon": "$.detail.coupon"}}}
            """#
        )
        #expect(
            request.headers.filter { $0.name.hasPrefix("ce-") }.map(\.value) == ["1.0", "1", "s", "invoice.paid", ""]
        )
        #expect(try JSONValue(parsing: request.body).object?["detail"]?.text == #"{"n":1}"#)
    }

    @Test func aHeaderParameterReplacesOneAttribute() throws {
        let request = try request(#"{"HttpParameters":{"HeaderParameters":{"ce-specversion":"1.0","ce-type":"paid"}}}"#)
        let values = { (name: String) in request.headers.filter { $0.name == name }.map(\.value) }
        #expect(values("ce-type") == ["paid"] && values("ce-specversion") == ["1.0"] && values("ce-source") == ["shop"])
    }

    @Test func keptAttributesCannotReplaceThoseOfTheEnvelope() throws {
        let envelope = #"{"id":"1","source":"s","detail-type":"t","account":"2","detail":{}}"#
        var event = try #require(CloudEvent(envelope: Array(envelope.utf8)))
        let kept = #"{"id":"own","awsaccount":"3","type":"x","data":1,"a\r\nb":"c","n":1,"n":2,"dataschema":"u"}"#
        event.restore(Array(kept.utf8), hasOriginalData: false)
        let expected =
            #"{"specversion":"1.0","id":"own","source":"s","type":"t","datacontenttype":"application/json","#
            + #""awsaccount":"2","n":1,"data":{}}"#
        #expect(String(decoding: event.structured, as: UTF8.self) == expected)
    }

    @Test func onlyTheLastFieldOfAnEnvelopeHoldsAttributes() {
        var random = SeededGenerator(seed: 1)
        let pieces = [#","busbar-cloudevent":""#, "busbar-cloudevent", "\"", "}", "\\", "e30="]
        func text() -> String {
            (0..<random.next() % 4).compactMap { _ in pieces.randomElement(using: &random) }.joined()
        }
        for _ in 0..<1_000 {
            var object: JSONObject = ["detail": .object(["a": 1, "busbar-cloudevent": .string(text())])]
            if random.next() % 2 == 0 { object["x" + text()] = .string(text()) }
            let (plain, attributes) = (JSONValue.object(object).bytes, Array(text().utf8) + [1])
            #expect(CloudEventField.removed(from: plain[...]) == plain[...])
            var stored = [0] + plain
            CloudEventField.append(attributes, to: &stored)
            #expect(CloudEventField.removed(from: stored[1...]) == plain[...])
            #expect(CloudEventField.attributes(in: stored[1...]) == attributes)
        }
    }
}
