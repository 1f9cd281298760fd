import AWSWire
import Accounting
import Authorization
import EventModel
import Functions
import Gateway
import Router
import SansIO
import ServiceKit
import Sessions
import Testing

@testable import PeerProtocol

/// Texts that are equal as `String`s, but have different bytes, are different names.
@Suite struct SpellingTests {
    private let composed = "\u{E9}"
    private let decomposed = "e\u{301}"
    private let marks = String(repeating: "\u{301}", count: 129)

    @Test func eachLogStreamIsHashedCountedAndListed() {
        let scene = LogScene()
        let names = (0..<8).map { number in (0..<3).map { number >> $0 & 1 == 0 ? composed : decomposed }.joined() }
        var used = 0
        for name in names {
            scene.call("CreateLogStream", "'logStreamName':'\(name)'")
            let now = scene.base.router.ledger.memory.bytes(for: .resources)
            #expect(now > used + 100)
            used = now
        }
        let listed = LogScene.values("logStreamName", in: scene.call("DescribeLogStreams"), of: "logStreams")
        #expect(listed.map { TextKey($0) } == names.map { TextKey($0) }.sorted())
        let keys = names.map { ResourceKey(.init("k"), region: "r", account: scene.base.api.accounts[0], name: $0) }
        #expect(Set(keys.map(\.hashValue)).count == names.count)
    }

    @Test func tagsKeepTheirSpelling() {
        let scene = DenyScene()
        scene.root("iam:CreateUser", "'UserName':'u'")
        let resources = [
            ("iam:TagUser", "iam:ListUserTags", "'UserName':'u'"),
            ("events:TagResource", "events:ListTagsForResource", "'ResourceARN':'\(scene.arn("events", "rule/r"))'"),
            (
                "scheduler:TagResource", "scheduler:ListTagsForResource",
                "'ResourceArn':'\(scene.arn("scheduler", "schedule-group/g"))'"
            ),
        ]
        for (tag, list, resource) in resources {
            for (key, value) in [("\u{301}", "v"), (composed, "v"), (decomposed, composed), (decomposed, decomposed)] {
                scene.root(tag, "\(resource),'Tags':[{'Key':'\(key)','Value':'\(value)'}]")
            }
            let tags = (scene.root(list, resource)["Tags"]?.array ?? []).map { TextKey($0.text) }
            #expect(tags.contains(TextKey(#"{"Key":"\#(composed)","Value":"v"}"#)), "\(tag)")
            #expect(tags.contains(TextKey(#"{"Key":"\#(decomposed)","Value":"\#(decomposed)"}"#)), "\(tag)")
        }
    }

    @Test func aSessionTagDoesNotHideAnotherTagOfItsRoleFromADeny() {
        let scene = SessionScene()
        let policy = { (statements: String) in PipeScene.quoted("{'Version':'2012-10-17','Statement':[\(statements)]}")
        }
        let trust = policy("{'Effect':'Allow','Action':'sts:*','Principal':{'AWS':'\(DenyScene.account)'}}")
        let all = "'Action':'*','Resource':'*'"
        let condition = "'Condition':{'StringEquals':{'aws:PrincipalTag/\(composed)':'locked'}}"
        let rights = policy("{'Effect':'Allow',\(all)},{'Effect':'Deny',\(all),\(condition)}")
        let tags = "'Tags':[{'Key':'\(composed)','Value':'locked'}]"
        scene.base.root("iam:CreateRole", "'RoleName':'r','AssumeRolePolicyDocument':\(trust),\(tags)")
        scene.base.root("iam:PutRolePolicy", "'RoleName':'r','PolicyName':'p','PolicyDocument':\(rights)")
        let call = { (key: String) in
            let role = "arn:aws:iam::\(DenyScene.account):role/r"
            return scene.call(scene.assume(",'RoleArn':'\(role)','Tags':[{'Key':'\(key)','Value':'open'}]"))
        }
        #expect(call(composed).status == 200)
        #expect(call(decomposed).text.contains("explicit deny"))
    }

    @Test func respellingAVariableChangesTheFunction() {
        let scene = DenyScene()
        for value in [composed, decomposed] {
            scene.root(
                "lambda:UpdateFunctionConfiguration",
                "'FunctionName':'deployed','Environment':{'Variables':{'AB':'\(value)'}}"
            )
            let found = scene.root("lambda:GetFunctionConfiguration", "'FunctionName':'deployed'")["Environment"]
            #expect(TextKey(found?.object?["Variables"]?.object?["AB"]?.string ?? "") == TextKey(value))
        }
    }

    @Test func documentsOfPeersAndServersAreCheckedOutsideTheirPayloads() {
        let isRead = { (text: String) in JSONObject(untrusted: Array(text.utf8), payloads: ["p"]) != nil }
        #expect(isRead(#"{"a":[{"p":{"\#(marks)":1}}]}"#))
        for text in [marks, String(repeating: #"\u0301"#, count: 129), String(repeating: #"\\u0301"#, count: 129)] {
            #expect(!isRead(#"{"a":[{"b":"\#(text)"}]}"#))
        }
        #expect(!isRead(#"{"\#(marks)":1}"#))
        #expect(WebKeySet(parsing: Array(#"{"keys":[{"use":"x"}]}"#.utf8)) != nil)
        #expect(WebKeySet(parsing: Array(#"{"keys":[{"use":"\#(marks)"}]}"#.utf8)) == nil)
        #expect(FunctionError(Array(#"{"errorType":"\#(marks)"}"#.utf8)).type.unicodeScalars.count == 128)
    }

    @Test func framesOfPeersAreCheckedOutsideTheirPayloads() throws {
        let bytes = Array(marks.utf8)
        #expect(throws: FrameError.self) { try FrameReader(bytes).text(bytes.indices, limit: 999, "a name") }
        #expect(try FrameReader(bytes).payload(bytes.indices, limit: 999, "a value") == marks)
        var relayed: [UInt8] = []
        RelayCoding.append(marks, to: &relayed)
        var reader = ByteReader(relayed)
        let text = RelayCoding.text(&reader)
        #expect(text == nil)
    }
}
