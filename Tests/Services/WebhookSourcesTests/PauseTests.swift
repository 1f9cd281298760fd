import EventModel
import ServiceKit
import StorePorts
import Testing
import Webhooks

@testable import WebhookSources

@Suite struct PauseTests {
    @Test func aRefusedDeliveryIsAcceptedAfterThePause() throws {
        let source = try SourceScene()
        #expect(source.post("{'id':1}").status == 200)
        for _ in 0..<2 { try source.call("PauseSource", "'Name':'s'") }
        try source.call("UpdateSource", "'Name':'s','Settings':{'DetailType':'new'}")
        try source.call("RotateSourceSecret", "'Name':'s'")
        source.crash()
        let refused = source.post("{'id':2}")
        #expect(refused.status == 503 && refused.text.contains(#""error":"paused""#))
        #expect(source.post("{'id':2}", [:]).status == 401)
        #expect(source.events().count == 1)
        try source.call("ResumeSource", "'Name':'s'")
        #expect(source.post("{'id':1}").text.contains("duplicate"))
        #expect(source.post("{'id':2}").text.contains("accepted"))
    }

    @Test(arguments: ["bearer", "shopify"]) func aPausedSourceIsStoredWithItsKind(kind: String) throws {
        let stored: JSONObject = [
            "uuid": "u", "name": "s", "bus": "b", "kind": .string(kind), "settings": .object([:]), "created": 1,
            "secret": "x",
        ]
        var source = try #require(WebhookSource(stored))
        source.isPaused = true
        #expect(source.object["kind"]?.string.flatMap(SourceDefinition.Kind.init) == nil)
        let read = try #require(WebhookSource(source.object))
        #expect(read.isPaused && read.definition.kind.rawValue == kind)
    }
}
