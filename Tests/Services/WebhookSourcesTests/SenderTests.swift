import EventModel
import MemoryPorts
import SansIO
import ServiceKit
import StorePorts
import TestSupport
import Testing

@testable import RouterTestSupport
@testable import WebhookSources
@testable import Webhooks

/// Forms, probes, kept headers and compressed bodies.
@Suite struct SenderTests {
    private let form = SourceScene.token.merging(["content-type": "application/x-www-form-urlencoded; a=b"]) { $1 }

    private func details(_ source: SourceScene) -> [String] {
        source.events().map { String($0.split(separator: "'detail':").last?.dropLast() ?? "") }
    }

    @Test func aFormBecomesTheDetail() throws {
        let source = try SourceScene("bearer", "")
        for (body, detail) in [
            ("state=bounced", "{'state':'bounced'}"), ("a=1&b=x+y%26&a=2&&c", "{'a':['1','2'],'b':'x y&','c':''}"),
            ("n=%C3%A4&l=%E4", "{'n':'ä','l':'ä'}"), ("payload=text&x=1", "{'payload':'text','x':'1'}"),
            ("{'a':'b=c'}", "{'a':'b=c'}"), ("payload=%5Burgent%5D+hi&x=1", "{'payload':'[urgent] hi','x':'1'}"),
            ("payload={'a':1}&order=7", "{'a':1,'busbar:form':{'order':'7'}}"), ("payload={'a':1}&", "{'a':1}"),
            ("payload={}&b=1&b=2", "{'busbar:form':{'b':['1','2']}}"),
            ("payload=[1]&b=", "{'data':[1],'busbar:form':{'b':''}}"),
        ] {
            #expect(source.post(body, form).status == 200)
            #expect(details(source) == [detail])
        }
        let many = String(repeating: "a=1&", count: FormPayload.maximumFields) + "a=1"
        for body in ["hello", "<a b=1/>", many] { #expect(source.post(body, form).status == 400) }
    }

    @Test func aFormHasItsTypeAndItsID() throws {
        let source = try SourceScene("bearer", "'IdFrom':'$.id','DetailTypeFrom':'$.state'")
        for outcome in ["accepted", "duplicate"] {
            #expect(source.post("id=7&state=sent", form).text.contains(outcome))
        }
        #expect(source.events().map { $0.contains("'detail-type':'sent'") } == [true])
    }

    @Test func aPathCanQuoteAName() throws {
        let source = try SourceScene("bearer", #"'IdFrom':'$[\'a.b\'].id'"#)
        #expect(source.post("{'a.b':{'id':1},'a':{'b':{'id':1}}}").text.contains("accepted"))
        #expect(source.post("{'a.b':{'id':1},'a':{'b':{'id':2}}}").text.contains("duplicate"))
    }

    @Test func aProbeNeedsNoSecretAndMakesNoEvent() throws {
        let source = try SourceScene()
        let reply = source.begin([], [:], method: "HEAD")
        #expect(reply.status == 200 && reply.text.isEmpty && source.events().isEmpty)
        #expect(source.begin([], [:], query: "-other", method: "HEAD").status == 404)
    }

    @Test(arguments: ["payload=%7B%22type%22%3A%22view_submission%22%7D", "command=%2Fship&text=now"])
    func slackGetsAnEmptyResponseToAForm(body: String) throws {
        let source = try SourceScene("slack", "")
        let time = source.scene.shard.now.milliseconds / 1_000
        var headers = form
        headers["x-slack-request-timestamp"] = "\(time)"
        headers["x-slack-signature"] = "v0=" + Hexadecimal.text(SourceScene.hmac("v0:\(time):\(body)"))
        let reply = source.post(body, headers)
        #expect(reply.status == 200 && reply.text.isEmpty && source.events().count == 1)
        #expect(source.post(body + "1", headers).text.contains("unauthenticated"))
    }

    @Test func chosenHeadersAreKeptAcrossARestart() throws {
        let source = try SourceScene("bearer", "'KeepHeaders':['X-Shop','x-absent']")
        source.crash()
        let headers = SourceScene.token.merging(["x-shop": "a.example", "x-other": "1"]) { $1 }
        let kept = "'busbar-headers':{'x-shop':'a.example'}}"
        for (body, detail) in [
            ("{}", "{"), (" {'a':[1.0,{}], 'b':'c'} ", "{'a':[1.0,{}],'b':'c',"), ("[1]", "{'data':[1],"),
            (#"{'busbar-header\u0073':{'x-shop':'forged'},'n':1}"#, "{'n':1,"),
            ("{'busbar-headers.x-shop':'forged','busbar-headers2':1}", "{'busbar-headers2':1,"),
        ] {
            #expect(source.post(body, headers).status == 200)
            #expect(details(source).map { $0.replacing(" ", with: "") } == [detail + kept])
        }
        for body in ["{},'x':1", "{'a':1", "1", ""] { #expect(source.post(body, headers).status == 400) }
        try source.call("UpdateSource", "'Name':'s','ResetSettings':['KeepHeaders']")
        #expect(source.post("{}", headers).status == 200 && details(source) == ["{}"])
    }

    @Test func noSecretIsKept() throws {
        for (kind, settings) in [
            ("bearer", "'KeepHeaders':['Authorization']"), ("bearer", "'Header':'X-K','KeepHeaders':['x-k']"),
            ("github", "'KeepHeaders':['X-Hub-Signature']"), ("shopify", "'KeepHeaders':['X-Shopify-Hmac-Sha256']"),
            ("bearer", "'KeepHeaders':['Cookie']"), ("bearer", "'KeepHeaders':[]"), ("bearer", "'KeepHeaders':'a'"),
            ("bearer", "'KeepHeaders':['a b']"), ("s3", "'KeepHeaders':['a']"),
        ] {
            #expect(throws: (any Error).self, "\(settings)") { try SourceScene(kind, settings) }
        }
        let source = try SourceScene("bearer", "'KeepHeaders':['X-Uri']")
        #expect(throws: (any Error).self) {
            try source.call("UpdateSource", "'Name':'s','Settings':{'Header':'X-Uri'}")
        }
        let query = "?token=\(SourceScene.secret)"
        #expect(source.post("{}", ["x-uri": "/s\(query)"], query: query).status == 200)
        #expect(details(source) == ["{'busbar-headers':{'x-uri':'REDACTED'}}"])
    }

    /// An earlier release refuses a row whose `settings` have a name that it does not know.
    @Test(arguments: [SourceDefinition.Kind.bearer, .shopify])
    func keptHeadersAreKeptFromEarlierReleases(kind: SourceDefinition.Kind) throws {
        let definition = try SourceDefinition(kind, name: "s", settings: ["KeepHeaders": .array(["x-shop"])])
        let source = WebhookSource(
            uuid: "u",
            name: "s",
            bus: "b",
            definition: definition,
            created: .zero,
            sealedSecret: "x"
        )
        #expect(source.object["settings"]?.object?["KeepHeaders"] != nil)
    }

    private func post(_ body: [UInt8], signing signed: [UInt8], to source: SourceScene, as encoding: String = "gzip")
        -> SourceScene.Reply
    {
        defer { source.scene.shard.run() }
        return source.begin(
            body,
            ["x-sig": Hexadecimal.text(SourceScene.hmac(of: signed)), "content-encoding": encoding]
        )
    }

    @Test func aSignatureCoversTheCompressedBodyOrItsContent() throws {
        let source = try SourceScene("hmac", "'Header':'X-Sig'")
        let plain = SourceScene.bytes("{'n':1}")
        let packed = RunLength.encode(plain)
        for signed in [packed, plain] {
            #expect(post(packed, signing: signed, to: source).status == 200)
            #expect(details(source) == ["{'n':1}"])
        }
        #expect(post(packed, signing: [], to: source).status == 401)
        #expect(post(packed + [0], signing: packed + [0], to: source).text.contains("gzip data"))
        #expect(post(packed, signing: packed, to: source, as: "zstd").status == 415)
        #expect(source.events().isEmpty)
        let text = SourceScene.bytes("payload=[1]")
        #expect(post(text, signing: text, to: source, as: "odd").status == 200)
    }

    @Test func aBodyGrowsLessBeforeItsSenderIsProven() throws {
        let source = try SourceScene("hmac", "'Header':'X-Sig'")
        let plain = SourceScene.bytes("{}") + [UInt8](repeating: 32, count: 100_000)
        let packed = RunLength.encode(plain)
        #expect(post(packed, signing: packed, to: source).status == 200)
        let unproven = post(packed, signing: plain, to: source)
        #expect(unproven.status == 413 && unproven.text.contains("at most 65536 bytes"))
        let run: [[UInt8]] = Array(repeating: [255, 32], count: 5_000)
        let bomb: [UInt8] = [0x1F, 0x8B] + Array(run.joined()) + [1, 0, 0, 0]
        #expect(post(bomb, signing: bomb, to: source).text.contains("limit of 1048576 bytes"))
    }
}
