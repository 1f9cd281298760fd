import EventModel
import MemoryPorts
import SansIO
import Testing

@testable import HTTPTargets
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
}
