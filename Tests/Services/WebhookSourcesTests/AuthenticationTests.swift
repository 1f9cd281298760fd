import AWSWire
import Accounting
import MemoryPorts
import Router
import SansIO
import Testing

@testable import RouterTestSupport

@Suite struct AuthenticationTests {
    @Test func aSignedTimestampMustBeRecent() throws {
        let source = try SourceScene(
            "hmac",
            "'Header':'X-Sig','SignaturePrefix':'v0=','SignedText':'v0:{timestamp}:{body}','TimestampHeader':'X-At'"
        )
        let now = source.scene.shard.now.milliseconds / 1_000
        for (time, status) in [(now - 300, 200), (now - 301, 401), (now + 300, 200), (now + 301, 401), (.min, 400)] {
            let signature = "v0=" + Hexadecimal.text(SourceScene.hmac("v0:\(time):{}"))
            #expect(source.post("{}", ["x-sig": signature, "x-at": "\(time)"]).status == status)
            #expect(source.post("{}", ["x-sig": signature, "x-at": "\(now)"]).status == 401)
        }
    }

    @Test func aTruncatedSignatureProvesNothing() throws {
        let source = try SourceScene("hmac", "'Header':'X-Sig','Encoding':'base64'")
        for count in [0, 1, 31, 32] {
            let signature = Base64.encode(Array(SourceScene.hmac("{}").prefix(count)))
            #expect(source.post("{}", ["x-sig": signature]).status == (count == 32 ? 200 : 401))
        }
    }

    @Test func aByteOrderMarkIsSignedButNotParsed() throws {
        let (source, body) = (try SourceScene("hmac", "'Header':'X-Sig'"), "\u{FEFF}{}")
        #expect(source.post(body, ["x-sig": Hexadecimal.text(SourceScene.hmac(body))]).status == 200)
        #expect(source.post(body, ["x-sig": Hexadecimal.text(SourceScene.hmac("{}"))]).status == 401)
    }

    @Test func tokensAndPasswordsAreReadFromTheirPlaces() throws {
        let (secret, bearer) = (SourceScene.secret, try SourceScene("bearer", ""))
        #expect(bearer.post("{}", [:], query: "/?a=b&token=\(secret)").status == 200)
        #expect(bearer.post("{}", [:], query: "?token=").status == 401)
        let header = try SourceScene("bearer", "'Header':'X-Token'")
        #expect(header.post("{}", ["x-token": secret]).status == 200)
        #expect(header.post("{}").status == 401)
        let basic = try SourceScene("basic", "'User':'ann'")
        for (user, status) in [("ann", 200), ("bob", 401)] {
            let pair = Base64.encode(Array("\(user):\(secret)".utf8))
            #expect(basic.post("{}", ["authorization": "Basic \(pair)"]).status == status)
        }
    }

    @Test func theReplacedSecretWorksUntilTheOverlapEnds() throws {
        let source = try SourceScene("bearer", "")
        let statuses = {
            [SourceScene.secret, "the-next-secret-of-s"].map {
                source.post("{}", ["authorization": "Bearer \($0)"]).status
            }
        }
        #expect(statuses() == [200, 401])
        for _ in 0..<2 {
            try source.call("RotateSourceSecret", "'Name':'s','Secret':'the-next-secret-of-s','OverlapSeconds':60")
        }
        #expect(statuses() == [200, 200])
        source.crash()
        #expect(statuses() == [200, 200])
        source.scene.shard.advance(by: .seconds(60))
        #expect(statuses() == [401, 200])
    }

    @Test func onlyNewValidEventsUseTheQuota() throws {
        let source = try SourceScene()
        #expect(source.post("{'id':0}").status == 200)
        source.scene.router.ledger.apply([RouterScene.a: [.callsPerSecond: 2]])
        for _ in 0..<10 {
            #expect(source.post("{'id':1}", [:]).status == 401)
            #expect(source.post("{'id':1,").status == 400)
            #expect(source.begin([UInt8](repeating: 0x20, count: 1 << 20 + 1)).status == 413)
            #expect(source.post("{'id':0}").text.contains("duplicate"))
        }
        let statuses = (1...9).map { source.post("{'id':\($0)}").status }
        #expect(statuses.first == 200 && statuses.last == 429)
        source.scene.shard.advance(by: .seconds(2))
        #expect(source.post("{'id':9}").text.contains("accepted"))
        #expect(source.scene.router.ledger[RouterScene.a].callsUnderWay == 0)
    }

    @Test(arguments: [
        ("github", "'ToleranceSeconds':5", "has no setting"), ("bearer", "'Sources':['aws.s3']", "Only the kinds"),
        ("aws", "", "must list"), ("aws", "'Sources':['aws.partner/x.com/y']", "not the name of a service"),
        ("aws", "'Sources':['aws.iam']", "serviceEvents"), ("bearer", "'IdFrom':'$.a[0]'", "path of fields"),
        ("hmac", "'Header':'h','SignedText':'{id}'", "{body} once"),
        ("bearer", "'Header':'X-Key','DetailTypeFrom':'x-key'", "reveal"),
        ("github", "'DetailTypeFrom':'Authorization'", "reveal"),
        ("bearer", "'IdFrom':'Authorization'", "duplicates"),
        ("hmac", "'Header':'h','TimestampHeader':'t'", "{timestamp}"),
    ])
    func unusableSettingsAreRefused(kind: String, settings: String, message: String) {
        let error = #expect(throws: AWSError.self) { _ = try SourceScene(kind, settings) }
        #expect(error?.message.contains(message) == true)
    }
}
