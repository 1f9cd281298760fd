import AWSWire
import Assembly
import EventModel
import HTTPTargets
import MemoryNode
import MemoryPorts
import Router
import SansIO
import ServiceKit
import StorePorts
import Testing

@testable import RuleCatalog

/// CloudEvents from a sender to a target that wants them unchanged. JSON is written with single quotes.
@Suite struct OriginalCloudEventTests {
    private let scene: APIScene
    private let client: ScriptedHTTPClient
    private let destination: String
    private static let required = "'specversion':'1.0','id':'1','source':'my shop','type':'t'"
    private static let binary = ",'ce-specversion':'1.0'"

    init() throws {
        var made: ScriptedHTTPClient?
        scene = APIScene {
            let client = ScriptedHTTPClient(clock: $0.clock) { _ in .response(HTTPResponse(status: 204)) }
            $0.clients = TargetClients(client)
            made = client
        }
        client = try #require(made)
        scene.router.sealer = Sealer()
        let key =
            "'AuthorizationType':'API_KEY','AuthParameters':{'ApiKeyAuthParameters':{'ApiKeyName':'k','ApiKeyValue':'v'}}"
        let connection = scene.events("CreateConnection", Self.json("{'Name':'c',\(key)}")).body["ConnectionArn"]
        let fields = "'Name':'d','HttpMethod':'POST','InvocationEndpoint':'https://example.com/'"
        let input = "{\(fields),'ConnectionArn':'\(connection?.string ?? "")'}"
        destination = try #require(
            scene.events("CreateApiDestination", Self.json(input)).body["ApiDestinationArn"]?.string
        )
        scene.events("PutRule", #"{"Name":"r","EventPattern":"{\"version\":[\"0\"]}"}"#)
    }

    private final class Sealer: SecretSealer {
        func seal(_ secret: String, of owner: String) -> String? { secret }
        func open(_ sealed: String, of owner: String) -> String? { sealed }
    }

    private static func json(_ text: String) -> String { text.replacing("'", with: "\"") }

    @discardableResult
    private func target(_ headers: String = "", choice: String = "'Busbar-CloudEvent':'original'", more: String = "")
        -> APIScene.Answer
    {
        let fields = "'Id':'t','Arn':'\(destination)','RoleArn':'arn:aws:iam::111122223333:role/r'\(more)"
        let input = "{'Rule':'r','Targets':[{\(fields),'HttpParameters':{'HeaderParameters':{\(choice)\(headers)}}}]}"
        return scene.events("PutTargets", Self.json(input))
    }

    /// Sends an event, in the binary form if it has a type, and returns the request to the target.
    private func relay(_ body: String, type: String? = nil) throws -> HTTPClientRequest {
        var request = scene.plain("", Self.json(body))
        request.target = "/cloudevents/default"
        request.headers = [HTTPField("host", "h"), HTTPField("content-type", type ?? "application/cloudevents+json")]
        if type != nil {
            let attributes = [("specversion", "1.0"), ("id", "1"), ("source", "s"), ("type", "t")]
            request.headers += attributes.map { HTTPField("ce-\($0.0)", $0.1) }
        }
        let before = client.sent.count
        let answer = scene.call(scene.signed(request, service: "events"), waiting: .seconds(1))
        try #require(answer.status == 200 && client.sent.count == before + 1, "\(answer.text)")
        return try #require(client.sent.last).request
    }

    private func fields(_ json: [UInt8]) throws -> [String] {
        try #require(try JSONValue(parsing: json).object).members.map { "\($0.key)=\($0.value.text)" }.sorted()
    }

    private func header(_ name: String, of request: HTTPClientRequest) -> String? {
        request.headers.first { $0.name == name }?.value
    }

    @Test func aStructuredEventLeavesAsItCame() throws {
        target()
        for rest in [
            "", ",'data':[1,2],'time':'2026-01-15T13:34:56.123456789+01:00','dataschema':'urn:s'",
            ",'data':'hello','datacontenttype':'text/plain','subject':'s','n':5", ",'data':{}", ",'data':{'data':1.50}",
            ",'data':{'data_base64':'aGk='}", ",'data_base64':'aGk=','datacontenttype':'image/png'",
            ",'subject':'s','awsresources':'[]'", ",'awsresources':'none'",
        ] {
            let event = "{\(Self.required)\(rest)}"
            let request = try relay(event)
            #expect(try fields(request.body) == fields(Array(Self.json(event).utf8)))
            #expect(header("content-type", of: request) == "application/cloudevents+json")
            #expect(header("busbar-cloudevent", of: request) == nil && header("k", of: request) == "v")
        }
    }

    @Test(arguments: [
        "'data':[1],'data_base64':null", "'data_base64':null,'data':[1]", "'data_base64':'aGk=','data':null",
    ])
    func aNullBesideTheDataIsIgnored(members: String) throws {
        target(Self.binary)
        let request = try relay("{\(Self.required),\(members)}")
        #expect(request.body == Array((members.contains("[1]") ? "[1]" : "hi").utf8))
    }

    @Test func aBinaryEventLeavesAsItCame() throws {
        target(Self.binary)
        for (type, body) in [
            ("text/plain", "hello"), ("text/plain", " 42\n"), ("text/csv", "'a'"), ("application/json", "[1,2]"),
            ("application/x+json; v=1", "'a'"), ("text/plain", ""),
        ] {
            let request = try relay(body, type: type)
            #expect(request.body == Array(Self.json(body).utf8) && header("content-type", of: request) == type)
            #expect(request.headers.map(\.name).count { $0.hasPrefix("ce-") } == 4)
        }
    }

    @Test func dataChangesItsFormAsTheSpecificationSays() throws {
        target(Self.binary)
        for (rest, body, type) in [
            ("'data':'hello','datacontenttype':'text/plain'", "hello", "text/plain"),
            ("'data':'hello'", "'hello'", "application/json"), ("'data_base64':'aGk='", "hi", nil),
        ] as [(String, String, String?)] {
            let request = try relay("{\(Self.required),\(rest)}")
            #expect(request.body == Array(Self.json(body).utf8) && header("content-type", of: request) == type)
        }
        target()
        #expect(try fields(relay("hello", type: "text/plain").body).contains(#"data="hello""#))
        #expect(try fields(relay("hi", type: "image/png").body).contains(#"data_base64="aGk=""#))
    }

    @Test func otherTargetsAndInputsKeepTheirMapping() throws {
        let event = "{\(Self.required),'data':[1,2],'time':'2026-01-15T13:34:56.5Z'}"
        target(choice: "'Content-Type':'application/cloudevents+json'")
        let usual = try fields(relay(event).body)
        #expect(usual.contains(#"data={"data":[1,2]}"#) && usual.contains(#"time="2026-01-15T13:34:56Z""#))
        #expect(!usual.joined().contains("_origin"))
        target(more: ",'InputPath':'$.detail.data[0]'")
        let chosen = try fields(relay(event).body)
        #expect(chosen.contains("data=1") && chosen.contains(#"time="2026-01-15T13:34:56.5Z""#))
    }

    @Test func anotherValueIsRefused() {
        #expect(target(choice: "'busbar-cloudevent':'yes'").text.contains("its value must be original"))
    }
}
