import Assembly
import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import Testing

@testable import RouterTestSupport
@testable import WebhookSources
@testable import Webhooks

@Suite struct PresetTests {
    private let event = "{'type':'event_callback','event_id':'Ev1','event':{'type':'app_mention'}}"

    private func slack(_ body: String, _ source: SourceScene, age: Int64 = 0) -> [String: String] {
        let time = source.scene.shard.now.milliseconds / 1_000 - age
        let signature = Hexadecimal.text(SourceScene.hmac("v0:\(time):\(body)"))
        return ["x-slack-signature": "v0=\(signature)", "x-slack-request-timestamp": "\(time)"]
    }

    @Test func onlySlackGetsItsChallengeBack() throws {
        let source = try SourceScene("slack", "")
        let body = "{'token':'t','challenge':'3eZ<b>','type':'url_verification'}"
        let reply = source.post(body, slack(body, source))
        #expect(reply.status == 200 && reply.text == #"{"challenge":"3eZ<b>"}"#)
        for headers in [[:], slack("{}", source), slack(body, source, age: 301)] {
            let refusal = source.post(body, headers)
            #expect(refusal.status == 401 && !refusal.text.contains("3eZ"))
        }
        #expect(source.events().isEmpty)
        let other = try SourceScene("bearer", "")
        #expect(other.post(body).text.contains("accepted"))
    }

    @Test func slackRepeatsNoEvent() throws {
        let source = try SourceScene("slack", "'ToleranceSeconds':400")
        #expect(source.post(event, slack(event, source, age: 399)).text.contains("accepted"))
        #expect(source.events().map { $0.contains("'detail-type':'app_mention','source':'slack.com'") } == [true])
        source.crash()
        #expect(source.post(event, slack(event, source)).text.contains("duplicate"))
        let form = "payload=%7B%22type%22%3A%22block_actions%22%7D"
        #expect(source.post(form, slack(form, source)).status == 200)
        #expect(source.events().last?.contains("'detail-type':'block_actions'") == true)
    }

    @Test func shopifyNamesItsTopicInAHeader() throws {
        let source = try SourceScene("shopify", "")
        let headers = [
            "x-shopify-hmac-sha256": Base64.encode(SourceScene.hmac("{'id':1}")), "x-shopify-topic": "orders/create",
            "x-shopify-webhook-id": "b54557e4",
        ]
        #expect(source.post("{'id':2}", headers).status == 401)
        #expect(source.post("{'id':1}", headers).text.contains("accepted"))
        #expect(source.post("{'id':1}", headers).text.contains("duplicate"))
        #expect(source.events().map { $0.contains("'detail-type':'orders/create','source':'shopify.com'") } == [true])
    }

    @Test(arguments: ["slack", "shopify"]) func aPresetFixesItsSignature(kind: String) {
        #expect(throws: (any Error).self) { try SourceScene(kind, "'Header':'X-Other'") }
    }

    /// An earlier release does not know the field `preset` of the row.
    @Test(arguments: [SourceDefinition.Kind.slack, .shopify], [[:], ["DetailType": "t"]] as [JSONObject])
    func theRowIsAlsoThatOfAnHMACSource(kind: SourceDefinition.Kind, settings: JSONObject) throws {
        let definition = try SourceDefinition(kind, name: "s", settings: settings)
        var row = WebhookSource(
            uuid: "u",
            name: "s",
            bus: "b",
            definition: definition,
            created: .zero,
            sealedSecret: "x"
        ).object
        #expect(WebhookSource(row)?.definition.kind == kind && WebhookSource(row)?.definition.settings == settings)
        row["preset"] = nil
        let former = try #require(WebhookSource(row)).definition
        #expect(former.kind == .hmac && former.hasSameDeliveryIDs(as: definition))
        #expect(former.sources == definition.sources && former.detailTypes == definition.detailTypes)
    }
}
