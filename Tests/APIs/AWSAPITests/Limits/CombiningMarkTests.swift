import AWSWire
import EventModel
import SansIO
import Testing

/// Long runs of combining marks are refused in everything but payloads.
@Suite struct CombiningMarkTests {
    private static let marks: String = String(repeating: "\u{301}", count: 129)
    private static let escaped: String = String(repeating: #"\u0301"#, count: 129)
    private static let encoded: String = PercentEncoding.encode(marks)
    private static let assume: String =
        "Action=AssumeRoleWithWebIdentity&RoleArn=arn:aws:iam::111122223333:role/r&RoleSessionName=name"

    private func unsigned(_ form: String, target: String = "/") -> String {
        let scene: APIScene = APIScene()
        var request: HTTPRequest = scene.plain("", form)
        request.target = target
        request.headers = [HTTPField("host", "h"), HTTPField("content-type", "application/x-www-form-urlencoded")]
        return scene.call(request).text
    }

    @Test(arguments: ["\u{301}", "\u{F73}", "\u{3099}", "\u{1D165}", "\u{1F1E9}"])
    func theLimitIsExactAtEveryOffset(mark: String) {
        let longest: String = String(repeating: mark, count: CombiningMarks.maximumRun)
        for offset in 0...260 {
            let start: String = String(repeating: "a", count: offset)
            #expect(CombiningMarks.exceedLimit(in: start + longest + mark))
            #expect(!CombiningMarks.exceedLimit(in: "\(start)\(longest)é\(longest)"))
        }
        #expect(CombiningMarks.exceedLimit(in: "\(longest)a\(longest)\(mark)"))
    }

    @Test func invalidUTF8HasNoMarks() {
        for byte in UInt8(0x80)...0xFF {
            let bytes: [UInt8] = [UInt8](repeating: byte, count: 513)
            let isRefused: Bool = CombiningMarks.exceedLimit(inJSON: bytes.span)
            #expect(!isRefused)
        }
    }

    @Test(arguments: ["MARKS=1", "ProviderId=MARKS", "PolicyArns.member.1.arn=MARKS"])
    func anUnsignedFormIsChecked(field: String) {
        let form: String = "\(Self.assume)&\(field.replacing("MARKS", with: Self.encoded))"
        #expect(unsigned(form).contains(CombiningMarks.excess))
    }

    @Test func theClaimsOfATokenAreChecked() {
        func isMalformed(claim: String) -> Bool {
            let parts: [String] = [#"{"alg":"RS256"}"#, #"{"iss":"https://i.example","\#(claim)":1}"#, "signature"]
            let token: String = parts.map { Base64.encode(Array($0.utf8)) }.joined(separator: ".")
                .replacing("=", with: "").replacing("+", with: "-").replacing("/", with: "_")
            return unsigned("\(Self.assume)&WebIdentityToken=\(token)").contains("not a valid JSON Web Token")
        }
        #expect(isMalformed(claim: Self.marks) && isMalformed(claim: Self.escaped))
        #expect(!isMalformed(claim: "e\u{301}"))
    }

    @Test func aPresignedURLIsChecked() {
        let target: String =
            "/?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date=20260101T000000Z&X-Amz-Expires=60&X-Amz-Signature=0"
            + "&X-Amz-SignedHeaders=host&X-Amz-Credential=K/20260101/us-east-1/\(Self.encoded)/aws4_request"
        #expect(unsigned("Action=ListQueues", target: target).contains(CombiningMarks.excess))
    }

    @Test(arguments: [
        #"{"MARKS":1}"#, #"{"Detail":"MARKS"}"#, #"{"Entries":[{"Source":"MARKS"}]}"#,
        #"{"Entries":[{"Resources":["MARKS"]}]}"#, #"{"Entries":[{"Detail":{"a":"MARKS"}}]}"#,
    ])
    func jsonFieldsAreChecked(body: String) {
        let input: String = body.replacing("MARKS", with: Self.escaped)
        #expect(APIScene().events("PutEvents", input).text.contains(CombiningMarks.excess))
    }

    @Test func aDocumentInAStringIsChecked() {
        let input: JSONValue = .object(["Policy": .string(#"{"Version":"\#(Self.escaped)"}"#)])
        #expect(APIScene().events("PutPermission", input.text).text.contains(CombiningMarks.excess))
    }

    @Test func payloadsAreUnrestricted() {
        let scene: APIScene = APIScene()
        let entry: String = #""Source":"s","DetailType":"t","Detail":"{\"\#(Self.marks)\":1}""#
        for fields in [entry, #""Time":1,\#(entry)"#] {
            #expect(scene.events("PutEvents", #"{"Entries":[{\#(fields)}]}"#).body["FailedEntryCount"] == 0)
        }
        scene.queues("CreateQueue", #"{"QueueName":"q"}"#)
        let attributes: String = #"{"a":{"DataType":"String","StringValue":"\#(Self.marks)"}}"#
        let message: String = #""Id":"i","MessageBody":"\#(Self.marks)","MessageAttributes":\#(attributes)"#
        #expect(scene.queues("SendMessage", #"{"QueueUrl":"q",\#(message)}"#).status == 200)
        #expect(scene.queues("SendMessageBatch", #"{"QueueUrl":"q","Entries":[{\#(message)}]}"#).status == 200)
        #expect(scene.form("Action=SendMessage&QueueUrl=q&MessageBody=\(Self.encoded)").status == 200)
    }

    @Test func onlyTheDataOfACloudEventIsUnrestricted() {
        let scene: APIScene = APIScene()
        func status(_ field: String) -> Int {
            let event: String = #"{"specversion":"1.0","id":"1","source":"s","type":"t",\#(field)}"#
            var request: HTTPRequest = scene.plain("", event)
            request.target = "/cloudevents/default"
            request.headers = [HTTPField("host", "h"), HTTPField("content-type", "application/cloudevents+json")]
            return scene.call(scene.signed(request, service: "events")).status
        }
        #expect(status(#""data":{"\#(Self.marks)":1}"#) == 200)
        #expect(status(#""subject":"\#(Self.marks)""#) == 400)
        #expect(status(#""\#(Self.marks)":1"#) == 400)
    }
}
