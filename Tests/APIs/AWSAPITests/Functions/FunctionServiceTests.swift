import AWSWire
import EventModel
import FunctionsAPI
import MemoryPorts
import SansIO
import Testing

/// The service `lambda`, called as its clients do.
@Suite struct FunctionServiceTests {
    private let scene = APIScene()
    private let path = "/2015-03-31/functions/f"
    private let own = "/busbar/functions/f"
    private let arn = "arn:aws:lambda:us-east-1:111122223333:function:f"

    init() {
    }

    private func request(
        _ method: String,
        _ target: String,
        _ body: String = "",
        _ headers: [HTTPField] = [],
        as account: Character = "a"
    ) -> HTTPRequest {
        var request = scene.plain("", body)
        request.method = method
        request.target = target
        request.headers.removeAll { $0.name == "x-amz-target" || $0.name == "content-type" }
        request.headers += headers
        return scene.signed(request, service: "lambda", as: account)
    }

    private func call(
        _ method: String,
        _ target: String,
        _ body: String = "",
        _ headers: [HTTPField] = [],
        as account: Character = "a"
    ) -> APIScene.Answer {
        scene.call(request(method, target, body, headers, as: account))
    }

    /// Sends a request that is answered later.
    private func begin(_ method: String, _ target: String, _ body: String = "") -> CapturedReply {
        let reply = CapturedReply()
        scene.front.handle(request(method, target, body), reply)
        scene.shard.run()
        return reply
    }

    private func fails(_ answer: APIScene.Answer, _ status: Int, _ type: String, _ text: String) {
        #expect(answer.status == status)
        #expect(answer.headers.contains(HTTPField("x-amzn-errortype", type)), "\(answer.headers)")
        let message = answer.body["Message"]?.string ?? ""
        #expect(text.isEmpty || message.contains(text), "\(answer.text)")
    }

    @Test func permissionsMakeAPolicy() throws {
        let rule = "arn:aws:events:us-east-1:111122223333:rule/r"
        let permission = #"""
            {"StatementId":"s","Action":"lambda:InvokeFunction","Principal":"events.amazonaws.com","SourceArn":"\#(rule)"}
            """#
        let statement =
            #"{"Sid":"s","Effect":"Allow","Principal":{"Service":"events.amazonaws.com"},"Action":"lambda:InvokeFunction","#
            + #""Resource":"\#(arn)","Condition":{"ArnLike":{"AWS:SourceArn":"\#(rule)"}}}"#
        fails(
            call("GET", path + "/policy"),
            404,
            "ResourceNotFoundException",
            "The resource you requested does not exist."
        )
        fails(call("DELETE", path + "/policy/s"), 404, "ResourceNotFoundException", "No policy found for: \(arn)")
        let added = call("POST", path + "/policy", permission)
        #expect(added.status == 201)
        #expect(added.body["Statement"]?.string == statement)
        fails(
            call("POST", path + "/policy", permission),
            409,
            "ResourceConflictException",
            "The statement id (s) provided already exists. Please provide a new statement id, or remove the existing"
        )
        let policy = call("GET", path + "/policy")
        #expect(policy.status == 200)
        #expect(
            policy.body["Policy"]?.string == #"{"Version":"2012-10-17","Id":"default","Statement":[\#(statement)]}"#
        )
        let revision = try #require(policy.body["RevisionId"]?.string)
        fails(
            call("DELETE", path + "/policy/s?RevisionId=other"),
            412,
            "PreconditionFailedException",
            "does not match the latest Revision Id"
        )
        fails(call("DELETE", path + "/policy/t"), 404, "ResourceNotFoundException", "Statement t is not found")
        #expect(call("DELETE", path + "/policy/s?RevisionId=\(revision)").status == 204)
        fails(call("DELETE", path + "/policy/s"), 404, "ResourceNotFoundException", "No policy is associated")
    }

    @Test(arguments: [
        (#"{"StatementId":"a b","Action":"lambda:InvokeFunction","Principal":"*"}"#, "ValidationException"),
        (#"{"StatementId":"s","Action":"sqs:SendMessage","Principal":"*"}"#, "ValidationException"),
        (#"{"StatementId":"s","Action":"lambda:InvokeFunction"}"#, "ValidationException"),
        (#"{"StatementId":"s","Action":"lambda:*","Principal":"nobody"}"#, "InvalidParameterValueException"),
        (
            #"{"StatementId":"s","Action":"lambda:*","Principal":"*","FunctionUrlAuthType":"NONE"}"#,
            "InvalidParameterValueException"
        ),
    ])
    func badPermissionsAreRefused(body: String, type: String) {
        fails(call("POST", path + "/policy", body), 400, type, "")
        #expect(call("GET", path).status == 404)
    }

    @Test func anAlarmWithBlanksInItsNameCanBeASource() {
        func add(_ name: String) -> Int {
            let alarm = "arn:aws:cloudwatch:us-east-1:111122223333:alarm:\(name)"
            let permission =
                #""Action":"lambda:InvokeFunction","Principal":"events.amazonaws.com","SourceArn":"\#(alarm)""#
            return call("POST", path + "/policy", #"{"StatementId":"s",\#(permission)}"#).status
        }
        #expect(add(#"High error rate\n"#) == 400)
        #expect(add("High error rate") == 201)
    }

    @Test func invocationsReachAWorkerAndReturn() throws {
        fails(call("POST", path + "/invocations", "{}"), 404, "ResourceNotFoundException", "Function not found: \(arn)")
        let ask = #"{"Worker":"w","TimeoutSeconds":5,"WaitSeconds":20,"Handler":"app.handler"}"#
        let idle = begin("POST", own + "/next", ask)
        #expect(idle.response == nil)
        let function = call("GET", path).body["Configuration"]?.object
        #expect(function?["State"]?.string == "Active")
        #expect(function?["Handler"]?.string == "app.handler")

        let invoked = begin("POST", path + "/invocations", #"{"n":1}"#)
        let event = try #require(try JSONValue(parsing: idle.response?.body ?? []).object)
        #expect(event["Payload"]?.string == #"{"n":1}"#)
        #expect(event["WantsAnswer"]?.bool == true)
        let id = try #require(event["RequestId"]?.string)
        let outcome = #"{"Worker":"w","RequestId":"\#(id)","Answer":"[1, 2]"}"#
        #expect(call("POST", own + "/outcome", outcome).status == 200)
        #expect(invoked.response?.status == 200)
        #expect(invoked.response?.body == Array("[1, 2]".utf8))
        // A worker that got no answer reports again.
        #expect(call("POST", own + "/outcome", outcome).status == 200)
        let late = #"{"Worker":"w","RequestId":"\#(id)","Error":"{}"}"#
        fails(call("POST", own + "/outcome", late), 404, "ResourceNotFoundException", "any more")
    }

    @Test func aWorkerThatHasEndedItsConnectionGetsNoInvocation() throws {
        let gone = begin("POST", own + "/next", #"{"Worker":"gone","TimeoutSeconds":900,"WaitSeconds":20}"#)
        gone.onClientEnd?()
        let invoked = begin("POST", path + "/invocations", #"{"n":1}"#)
        #expect(gone.response?.body == Array("{}".utf8))
        let other = begin("POST", own + "/next", #"{"Worker":"w","TimeoutSeconds":5,"WaitSeconds":20}"#)
        let event = try #require(try JSONValue(parsing: other.response?.body ?? []).object)
        #expect(event["Payload"]?.string == #"{"n":1}"#)
        #expect(invoked.response == nil)
    }

    @Test func aFailureHasAHeader() throws {
        let idle = begin("POST", own + "/next", #"{"Worker":"w","TimeoutSeconds":5,"WaitSeconds":20}"#)
        let invoked = begin("POST", path + "/invocations")
        let event = try #require(try JSONValue(parsing: idle.response?.body ?? []).object)
        #expect(event["Payload"]?.string == "{}")
        let id = try #require(event["RequestId"]?.string)
        let outcome = #"{"Worker":"w","RequestId":"\#(id)","Error":"{\"errorType\":\"E\"}"}"#
        #expect(call("POST", own + "/outcome", outcome).status == 200)
        #expect(invoked.response?.status == 200)
        #expect(invoked.response?.headers.contains(HTTPField("x-amz-function-error", "Unhandled")) == true)
        #expect(invoked.response?.body == Array(#"{"errorType":"E"}"#.utf8))
    }

    @Test func otherTypesOfInvocationNeedNoWorker() {
        let permission = #"{"StatementId":"s","Action":"lambda:InvokeFunction","Principal":"444455556666"}"#
        #expect(call("POST", path + "/policy", permission).status == 201)
        let type = { HTTPField("x-amz-invocation-type", $0) }
        #expect(call("POST", path + "/invocations", "{}", [type("DryRun")]).status == 204)
        #expect(call("POST", path + "/invocations", "{}", [type("Event")]).status == 202)
        fails(call("POST", path + "/invocations", "{}", [type("Later")]), 400, "ValidationException", "enum value set")
        fails(call("POST", path + "/invocations", "{"), 400, "InvalidRequestContentException", "Could not parse")
        fails(call("POST", path + "/invocations", "{}"), 502, "ResourceNotReadyException", "No worker runs \(arn)")
        let foreign = "/2015-03-31/functions/arn%3Aaws%3Alambda%3Aus-east-1%3A111122223333%3Afunction%3Af"
        #expect(call("POST", foreign + "/invocations", "{}", [type("DryRun")], as: "b").status == 204)
        fails(call("GET", foreign, as: "b"), 403, "AccessDeniedException", "lambda:GetFunction")
        let worker = #"{"Worker":"w","TimeoutSeconds":5}"#
        let place = foreign.replacing("/2015-03-31", with: "/busbar")
        fails(call("POST", place + "/next", worker, as: "b"), 403, "AccessDeniedException", "Only account")
        let event = call("POST", own + "/next", worker)
        #expect(event.status == 200)
        #expect(event.body["Payload"] == nil)
    }

    @Test func functionsAreListedInPages() {
        for name in ["c", "a", "b"] {
            let body = #"{"Worker":"w","TimeoutSeconds":5}"#
            _ = begin("POST", "/busbar/functions/\(name)/next", body)
        }
        let first = call("GET", "/2015-03-31/functions/?MaxItems=2").body
        let names = { (page: JSONObject) in
            page["Functions"]?.array?.compactMap { $0.object?["FunctionName"]?.string } ?? []
        }
        #expect(names(first) == ["a", "b"])
        #expect(first["NextMarker"]?.string == "b")
        #expect(names(call("GET", "/2015-03-31/functions?Marker=b").body) == ["c"])
        #expect(call("DELETE", "/2015-03-31/functions/b").status == 204)
        fails(call("DELETE", "/2015-03-31/functions/b"), 404, "ResourceNotFoundException", "Function not found")
        #expect(names(call("GET", "/2015-03-31/functions").body) == ["a", "c"])
    }
}
