import EventModel
import SansIO
import StackCalls
import StackResources
import Testing

/// The protocols as other servers speak them. The tests of the types call a real node.
@Suite struct WireCallerTests {
    /// It repeats its last response.
    private final class Server: CallTransport, BlockingClock {
        var responses: [HTTPResponse]
        var requests: [HTTPClientRequest] = []
        var elapsed = Duration.zero

        init(_ responses: HTTPResponse...) { self.responses = responses }

        func endpoint(of service: StackService) -> String { "http://127.0.0.1:1" }
        func pause(for duration: Duration) { elapsed += duration }

        func send(_ request: HTTPClientRequest, to service: StackService) throws(CallFailure) -> HTTPResponse {
            requests.append(request)
            guard let response = responses.first else { throw CallFailure(.uncertain, "no response") }
            if responses.count > 1 { responses.removeFirst() }
            return response
        }

        /// The output, or the kind and the text of the failure.
        func call(_ service: StackService, _ operation: String, _ input: String = "{}") throws -> String {
            let fields = try JSONValue(parsing: input).object ?? [:]
            do throws(CallFailure) {
                return JSONValue.object(try WireCaller(transport: self, clock: self).call(service, operation, fields))
                    .text
            } catch {
                return "\(error.kind): \(error)"
            }
        }
    }

    private static func response(_ status: Int, _ body: String, type: String = "") -> HTTPResponse {
        HTTPResponse(
            status: status,
            headers: type.isEmpty ? [] : [HTTPField("x-amzn-errortype", type)],
            body: Array(body.utf8)
        )
    }

    @Test func fieldsGoWhereTheProtocolHasThem() throws {
        let rows: [[String]] = [
            ["sqs", "ListQueues", #"{"MaxResults":5}"#, #"POST / AmazonSQS.ListQueues {"MaxResults":5}"#],
            [
                "iam", "TagRole", #"{"RoleName":"a+b","Tags":[{"Key":"k é","Value":"&="}],"TagKeys":[],"Marker":null}"#,
                "POST /  Action=TagRole&Version=2010-05-08&RoleName=a%2Bb&Tags.member.1.Key=k%20%C3%A9"
                    + "&Tags.member.1.Value=%26%3D&TagKeys=",
            ],
            [
                "lambda", "AddPermission", #"{"FunctionName":"a:b","Qualifier":"$LATEST","Action":"*"}"#,
                #"POST /2015-03-31/functions/a%3Ab/policy?Qualifier=%24LATEST  {"Action":"*"}"#,
            ],
            [
                "pipes", "UntagResource", #"{"resourceArn":"a/b","tagKeys":["x y","z"]}"#,
                "DELETE /tags/a%2Fb?tagKeys=x%20y&tagKeys=z  ",
            ],
            ["scheduler", "GetSchedule", #"{"Name":"n","GroupName":"g"}"#, "GET /schedules/n?groupName=g  "],
            [
                "scheduler", "ListSchedules", #"{"GroupName":"g","MaxResults":2}"#,
                "GET /schedules?ScheduleGroup=g&MaxResults=2  ",
            ],
            // Without a name, this would list the pipes.
            ["pipes", "DescribePipe", #"{"Name":""}"#, ""], ["lambda", "Unknown", "{}", ""],
        ]
        for row in rows {
            let server = Server(Self.response(200, ""))
            _ = try server.call(try #require(StackService(rawValue: row[0])), row[1], row[2])
            let sent = server.requests.map { request -> String in
                let target = request.headers.first { $0.name == "x-amz-target" }?.value ?? ""
                return "\(request.method) \(request.target) \(target) \(String(decoding: request.body, as: UTF8.self))"
            }
            #expect(sent.joined() == row[3])
        }
    }

    @Test func xmlBecomesFields() throws {
        let xml = """
            <?xml version="1.0"?>
            <GetRoleResponse xmlns="urn:x"><GetRoleResult>
              <Role><AssumeRolePolicyDocument>%7B%22a%22%3A%22%2541+%22%7D</AssumeRolePolicyDocument><Description/>
                <Tags>
                  <member><Key>%41</Key><Value>&lt;</Value></member>
                </Tags></Role>
              <PolicyNames>
              </PolicyNames><PolicyDocument>{"a":"%41"}</PolicyDocument><IsTruncated>false</IsTruncated>
            </GetRoleResult></GetRoleResponse>
            """
        let expected = #"""
            {"Role":{"AssumeRolePolicyDocument":"{\"a\":\"%41+\"}","Description":"","Tags":[{"Key":"%41","Value":"<"}]},\#
            "PolicyNames":[],"PolicyDocument":"{\"a\":\"%41\"}","IsTruncated":"false"}
            """#
        #expect(try Server(Self.response(200, xml)).call(.iam, "GetRole") == expected)
        for body in [String(xml.dropLast(5)), "<html>Sign in</html>"] {
            for service in [StackService.iam, .events] {
                #expect(try Server(Self.response(200, body)).call(service, "GetRole").hasPrefix("uncertain"))
            }
        }
    }

    @Test func errorsAreClassifiedAndQuoteNoRequest() throws {
        func xml(_ code: String) -> String { "<R><Error><Code>\(code)</Code><Message>m</Message></Error></R>" }
        let rows: [[String]] = [
            [
                "400", "", #"{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"m"}"#,
                "missing: QueueDoesNotExist: m",
            ],
            ["404", "ResourceNotFoundException:urn:x#y", #"{"Message":"m"}"#, "missing: ResourceNotFoundException: m"],
            ["404", "UnknownOperationException", #"{"Message":"m"}"#, "refused: UnknownOperationException: m"],
            ["404", "", "<html>hush</html>", "refused: The server responded with status 404."],
            ["404", "", xml("NoSuchEntity"), "missing: NoSuchEntity: m"],
            ["409", "", xml("EntityAlreadyExists"), "conflict: EntityAlreadyExists: m"],
            ["409", "", xml("LimitExceeded"), "refused: LimitExceeded: m"],
            ["400", "AccessDeniedException", #"{"message":"m"}"#, "denied: AccessDeniedException: m"],
            ["403", "E", #"{"message":"No match.\n\nx-amz-security-token:hush"}"#, "denied: E: No match."],
            ["502", "", "hush", "uncertain: The server responded with status 502."],
            [
                "400", "E", #"{"message":"Value 'hu'\nsh' at 'a' is bad; Value 'hush' at 'b' too; Value 'hush"}"#,
                "refused: E: Value at 'a' is bad; Value at 'b' too; Value",
            ],
        ]
        for row in rows {
            let server = Server(Self.response(Int(row[0]) ?? 0, row[2], type: row[1]))
            #expect(try server.call(.events, "PutRule") == row[3] && server.requests.count == 1)
        }
    }

    @Test func onlyCallsWithoutAnEffectAreRepeated() throws {
        let (throttled, done) = (Self.response(400, "{}", type: "ThrottlingException"), Self.response(200, "{}"))
        let failed = Self.response(503, "")
        #expect(try Server(throttled, Self.response(429, ""), done).call(.events, "PutRule") == "{}")
        #expect(try Server(failed, done).call(.events, "ListRules") == "{}")
        #expect(try Server(throttled, failed, done).call(.events, "PutRule").hasPrefix("uncertain"))
        let silent = Server()
        #expect(try silent.call(.events, "ListRules") == "uncertain: no response" && silent.requests.count == 1)
        let busy = Server(throttled)
        #expect(try busy.call(.events, "PutRule").hasPrefix("refused: ThrottlingException"))
        #expect(busy.elapsed > .seconds(5) && busy.elapsed <= .seconds(10) && busy.requests.count < 15)
    }

    @Test func aListWithoutAnEndIsRefused() {
        let server = Server()
        server.responses = (1...9).map { Self.response(200, #"{"Rules":[],"NextToken":"\#($0)"}"#) }
        let caller = WireCaller(transport: server, clock: server)
        let failure = #expect(throws: CallFailure.self) {
            try caller.list(.events, "ListRules", items: "Rules", maximumBytes: 10_000)
        }
        #expect(failure?.message == "ListRules has not ended after 3 pages.")
    }
}
