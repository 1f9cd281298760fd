import AWSWire
import AccountMigration
import Accounting
import Assembly
import Cluster
import EventModel
import PeerProtocol
import SansIO
import Simulation
import Testing

@testable import Router

/// What only a call between cells can meet: keys that one cell lacks, failures, large payloads, and peers that lie.
@Suite struct RemoteCallTests {
    /// Runs the requests of peers, and loses the responses.
    private final class Mute: HTTPRequestHandler {
        let node: any HTTPRequestHandler
        private(set) var calls = 0

        init(_ node: any HTTPRequestHandler) { self.node = node }

        func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
            guard CallFrame.isCall(request.body) else { return node.handle(request, reply) }
            calls += 1
            node.handle(request, CapturedReply())
        }
    }

    private let scene: PlacementScene
    private let bus = "'EventBusName':'arn:aws:events:us-east-1:\(DenyScene.account):event-bus/b'"
    private let function = "'FunctionName':'arn:aws:lambda:us-east-1:\(DenyScene.account):function:deployed'"
    private let queue = "'QueueUrl':'/\(DenyScene.account)/K'"
    private let allow = "'Effect':'Allow','Principal':{'AWS':'444455556666'}"
    private var newRule: String { "'Name':'mine',\(bus),\(DenyScene.pattern)" }
    private var ownerCell: ForwardingNode { scene.cell(of: scene.owner) }

    init() throws {
        scene = try PlacementScene(.twoCells)
        try scene.open()
    }

    @Test(arguments: [false, true]) func onlyTheOwnersCellKnowsWhoCreatedARule(isInBusPolicy: Bool) throws {
        let condition = "'Condition':{'StringEquals':{'events:creatorAccount':'\(scene.caller)'}}"
        if isInBusPolicy {
            try scene.setPolicy(ofBus: "b", ["\(allow),\(condition)"])
        } else {
            scene.permit("{'Effect':'Allow','Action':'*','Resource':'*',\(condition)}")
        }
        #expect(scene.error("events:PutRule", newRule) == "")
        #expect(scene.error("events:DeleteRule", "'Name':'r',\(bus)").hasPrefix("AccessDenied"))
        #expect(scene.error("events:DeleteRule", "'Name':'mine',\(bus)") == "")
    }

    @Test func theCallersPoliciesSeeTheKeyOfAnAliasAndTheSourcesOfAPattern() {
        scene.permit("{'Effect':'Allow','Action':'kms:*','Resource':'\(scene.arn("kms", "key/\(scene.keys[0].id)"))'}")
        #expect(scene.error("kms:Encrypt", "'KeyId':'\(scene.arn("kms", "alias/k"))','Plaintext':'AAAA'") == "")
        scene.deny("'Action':'*','Resource':'*','Condition':{'ForAnyValue:StringEquals':{'events:source':'s'}}")
        #expect(scene.error("events:PutRule", newRule).contains("explicit deny"))
        #expect(scene.error("events:PutRule", newRule.replacing(#"\'s\'"#, with: #"\'t\'"#)) == "")
    }

    @Test func aRequestThatTheCallerIsDeniedStaysInItsCell() {
        let mute = Mute(ownerCell)
        scene.machines[0].requestHandler = mute
        scene.deny("'Action':'*','Resource':'*'")
        for name in ["alias/k", "key/\(scene.keys[0].id)"] {
            #expect(
                scene.error("kms:Encrypt", "'KeyId':'\(scene.arn("kms", name))','Plaintext':'AAAA'").contains(
                    "explicit deny"
                )
            )
        }
        #expect(mute.calls == 0)
    }

    @Test(arguments: [
        ("Allow", "'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}"),
        ("Allow", "'NotIpAddress':{'aws:SourceIp':'10.0.0.0/8'}"),
        ("Deny", "'IpAddress':{'aws:SourceIp':'10.0.0.0/8'}"), ("Deny", "'StringEquals':{'aws:PrincipalTag/team':'x'}"),
        ("Deny", "'NotIpAddress':{'aws:SourceIp':'192.0.2.0/24'},'Bool':{'aws:ViaAWSService':'false'}"),
    ])
    func aKeyThatNoCertificateProvesFailsClosedAndIsNamed(effect: String, condition: String) throws {
        let statement = "\(allow.replacing("Allow", with: effect)),'Condition':{\(condition)}"
        try scene.setPolicy(ofBus: "b", effect == "Deny" ? [allow, statement] : [statement])
        let error = scene.error("events:PutRule", newRule)
        #expect(error.hasPrefix("AccessDenied") && error.contains("unknown across cells"), "\(error)")
    }

    @Test func theHeadersOfACallReachTheBusPolicy() throws {
        let condition = "'Condition':{'StringEquals':{'aws:UserAgent':'tool'},'Null':{'aws:Referer':'true'}}"
        try scene.setPolicy(ofBus: "b", ["\(allow),\(condition)"])
        #expect(scene.error("events:PutRule", newRule) == "")
    }

    @Test func anUnreachableCellGivesARetryableErrorAndHoldsUpNoLocalCall() throws {
        scene.machines[0].crash()
        var errors: [AWSErrorKind] = []
        for _ in 0..<2 * CallAllowance.standard.calls {
            scene.begin("events:PutRule", newRule) { if case .failure(let error) = $0 { errors.append(error.kind) } }
        }
        try scene.root("events:PutRule", "'Name':'local',\(DenyScene.pattern)", of: scene.caller)
        #expect(errors.isEmpty)
        scene.world.run(for: .seconds(60))
        #expect(errors == Array(repeating: .serviceUnavailable, count: 2 * CallAllowance.standard.calls))
    }

    @Test(arguments: [false, true]) func anAccountWithoutARouteIsRefusedOnlyIfItsCellCannotBeAway(mayBeAway: Bool) {
        scene.cell(of: scene.caller).forwarder.mayBeAway = { _ in mayBeAway }
        scene.world.run(for: .seconds(10))
        let errors = [
            scene.error("sts:AssumeRole", "'RoleArn':'arn:aws:iam::210987654321:role/r','RoleSessionName':'job'"),
            scene.error("events:PutRule", newRule.replacing(DenyScene.account, with: "210987654321")),
        ]
        #expect(errors.allSatisfy { !$0.isEmpty && $0.hasPrefix("ServiceUnavailable") == mayBeAway }, "\(errors)")
    }

    @Test func aCallWhoseResponseIsLostIsNotRepeated() throws {
        let mute = Mute(ownerCell)
        scene.machines[0].requestHandler = mute
        let error = scene.error(
            "lambda:TagResource",
            "'Resource':'\(scene.arn("lambda", "function:f"))','Tags':{'k':'v'}"
        )
        #expect(error.hasPrefix("InternalFailure") && error.contains("may have taken effect"), "\(error)")
        #expect(mute.calls == 1)
        #expect(try scene.root("lambda:GetFunction", "'FunctionName':'f'")["Tags"]?.object?["k"] == "v")
        #expect(scene.error("events:ListRules", bus).hasPrefix("ServiceUnavailable"), "a read has no outcome to lose")
    }

    @Test(arguments: [false, true]) func callsFollowAnOwnerThatMovesMeanwhile(joinsCaller: Bool) throws {
        let scene = try PlacementScene(joinsCaller ? .callerMoved : .oneCell)
        try scene.open()
        scene.cover([scene.owner, scene.caller], byCell: 1)
        try scene.cell(0).parts.moves.move(scene.owner, to: "c1")
        var made: [String] = []
        var count = 0
        while count < 200, count < 5 || scene.index(of: scene.owner) == 0 || made.last != "n\(count)" {
            count += 1
            let error = scene.error("events:PutRule", "'Name':'n\(count)',\(bus),\(DenyScene.pattern)")
            if error.isEmpty { made.append("n\(count)") }
            #expect(error.isEmpty || error.contains(/^(Throttling|ServiceUnavailable|Internal)/), "\(error)")
            scene.world.run(for: .milliseconds(100))
        }
        let listed = try scene.root("events:ListRules", "'EventBusName':'b','NamePrefix':'n'")["Rules"]?.array ?? []
        #expect(count < 200 && listed.compactMap { $0.object?["Name"]?.string } == made.sorted())
    }

    @Test func aCellThatLacksTheOperationIsNamed() {
        for method in ["events.operation", "lambda.operation"] {
            ownerCell.router.calls.register(method) { $1(.unsupported) }
        }
        for (name, fields) in [("events:PutRule", newRule), ("lambda:PublishVersion", function)] {
            let error = scene.error(name, fields)
            #expect(
                error.hasPrefix("UnsupportedOperation") && error.contains(name) && error.hasSuffix("Upgrade that cell.")
            )
        }
    }

    private var largeCode: String { "\(function),'ZipFile':'\(String(repeating: "AAAA", count: 1_100_000))'" }

    @Test func codeAboveAFrameIsUploadedInParts() throws {
        let memory = ownerCell.parts.front.ledger.memory[scene.caller]
        #expect(try scene.call("lambda:UpdateFunctionCode", largeCode).get()?["CodeSize"]?.integer == 3_300_000)
        #expect(memory.bytes(for: .requests) == 0)
        try scene.root("lambda:RemovePermission", "\(function),'StatementId':'all'")
        ownerCell.router.calls.register("lambda.operation.upload") { _, _ in Issue.record("a stranger has uploaded") }
        #expect(scene.error("lambda:UpdateFunctionCode", largeCode).contains("no resource-based policy"))
    }

    @Test(arguments: [
        (#"{"questions":["{\"action\":\"a:b\",\"resource\":\"*\",\"account\":\"111122223333\"}"]}"#, "keeps asking"),
        (#"{"questions":["{}"]}"#, "cannot be read"), (#"{"questions":[]}"#, "cannot be read"),
    ])
    func aCellThatAsksNonsenseEndsTheCall(questions: String, cause: String) {
        ownerCell.router.calls.register("events.operation") { $1(.success([3] + Array(questions.utf8))) }
        #expect(scene.error("events:PutRule", newRule).contains(cause))
    }

    /// Sends a request as the caller's cell could forge it.
    private func forge(
        _ service: String,
        _ operation: String,
        _ input: String,
        as account: AccountID,
        _ more: String = ""
    )
        -> String
    {
        let fields = """
            'principal':'arn:aws:iam::\(account):root','operation':'\(operation)','userID':'u','region':'us-east-1',\
            'requestID':'00000000-0000-4000-8000-000000000000','traceHeader':'','endpoint':'e','input':{\(input)}\(more)
            """
        let body = JSONValue.object(DenyScene.object(fields)).bytes
        var response = "no response"
        let frame = CallFrame(method: "\(service).operation", account: scene.owner, source: account, body: body)
        scene.cell(of: scene.caller).forwarder.call(frame, timeout: .seconds(1)) { result in
            switch result {
            case .success(let bytes): response = String(decoding: bytes.dropFirst(), as: UTF8.self)
            case .failure(let failure): response = failure.description
            }
        }
        scene.world.run(for: .seconds(2))
        return response
    }

    @Test func aPeerGetsNoMoreThanTheResourcePolicyGrants() throws {
        #expect(forge("events", "DeleteRule", "'Name':'r',\(bus)", as: scene.owner).contains("does not speak for"))
        #expect(forge("events", "DeleteEventBus", "'Name':'b'", as: scene.caller).hasPrefix("rejected"))
        #expect(forge("iam", "ListUsers", "", as: scene.caller).hasPrefix("unsupported"))
        #expect(forge("lambda", "GetFunction", function, as: scene.caller).contains("questions"), "ListTags is open")
        try scene.root("events:RemovePermission", "'EventBusName':'b','RemoveAllPermissions':true")
        let refused = forge("events", "DeleteRule", "'Name':'r',\(bus)", as: scene.caller, ",'answers':[]")
        #expect(refused.contains("no resource-based policy") && !refused.contains("questions"), "\(refused)")
    }

    @Test func aTailHidesWhatEitherSideHides() throws {
        let hiding = { (field: String) in "'Condition':{'StringEquals':{'busbar:Member':'detail.\(field)'}}" }
        scene.deny("'Action':'busbar:TailEvents','Resource':'*',\(hiding("mine"))")
        try scene.setPolicy(ofBus: "b", [allow, "\(allow.replacing("Allow", with: "Deny")),\(hiding("theirs"))"])
        for field in ["mine", "theirs"] {
            let pattern = #"'EventPattern':'{\'detail\':{\'\#(field)\':[1]}}'"#
            #expect(scene.error("events:TailEvents", "\(bus),\(pattern)").contains("hide detail.\(field)"))
        }
        let tail = try scene.call("events:TailEvents", "\(bus),\(DenyScene.pattern)").get()?["Tail"]?.string ?? ""
        var page: JSONObject?
        scene.begin("events:TailEvents", "\(bus),'Tail':'\(tail)','WaitSeconds':20") { page = try? $0.get() }
        scene.world.run(for: .seconds(15))
        let event = #"'Source':'s','DetailType':'t','Detail':'{\'mine\':1,\'theirs\':2,\'open\':3}'"#
        try scene.root("events:PutEvents", "'Entries':[{\(event),\(bus)}]")
        scene.world.run(for: .seconds(1))
        #expect(page?.members.map(\.key) == ["Tail", "Events", "Lost"])
        #expect(page?["Events"]?.array?.first?.string?.contains(#""detail":{"open":3}"#) == true)
    }

    @Test func aTailLastsWhileTheCallersCellHidesFields() throws {
        let hiding = "'Condition':{'StringEquals':{'busbar:Member':'detail.mine'}}"
        scene.deny("'Action':'busbar:TailEvents','Resource':'*',\(hiding)")
        let tail = try scene.call("events:TailEvents", bus).get()?["Tail"]?.string ?? ""
        let next = "\(bus),'Tail':'\(tail)'"
        let values = Array(repeating: "0", count: 170_000).joined(separator: ",")
        let event = #"'Source':'s','DetailType':'t','Detail':'{\'mine\':[\#(values)]}'"#
        try scene.root("events:PutEvents", "'Entries':[{\(event),\(bus)}]")
        var result: APIResult?
        scene.begin("events:TailEvents", next) { result = $0 }
        // The caller's account gets one turn a second for its filter. The empty steps fill the rest of the slice.
        let (busy, other) = (scene.machines[1], scene.machines[0])
        let (clock, account) = (scene.cell(1).router.clock, WorkOwner.account(scene.caller))
        func stall() {
            guard result == nil else { return }
            busy.pause()
            _ = other.schedule(after: .seconds(1), for: .node) { busy.resume() }
            for _ in 0..<45 { clock.yield(for: account) {} }
            clock.yield(for: account, then: stall)
        }
        clock.yield(for: account, then: stall)
        var seconds = 0
        while result == nil, seconds < 100 {
            scene.world.run(for: .seconds(1))
            seconds += 1
        }
        let page = try #require(result).get()
        #expect(seconds > 20 && page?["Events"]?.array?.count == 1)
        #expect(scene.error("events:TailEvents", next) == "")
        scene.world.run(for: .seconds(16))
        #expect(scene.error("events:TailEvents", next).contains("The tail has ended"))
    }

    @Test(arguments: [false, true]) func aWaitingLongPollTakesNothingAfterADeny(isInQueuePolicy: Bool) throws {
        var result: APIResult?
        scene.begin("sqs:ReceiveMessage", "\(queue),'WaitTimeSeconds':20") { result = $0 }
        scene.world.run(for: .seconds(1))
        #expect(result == nil)
        if isInQueuePolicy {
            try scene.root("sqs:SetQueueAttributes", "\(queue),'Attributes':{'Policy':''}")
        } else {
            scene.deny("'Action':'sqs:ReceiveMessage','Resource':'*'")
        }
        scene.world.run(for: .seconds(1))
        #expect(try #require(result).get()?["Messages"] == nil)
    }

    @Test func aLongPollEndsWithItsClient() throws {
        let cancel = scene.begin("sqs:ReceiveMessage", "\(queue),'WaitTimeSeconds':20") { _ in
            Issue.record("it responded")
        }
        scene.world.run(for: .seconds(1))
        cancel()
        scene.world.run(for: .seconds(1))
        try scene.root("sqs:SendMessage", "\(queue),'MessageBody':'m'")
        #expect(try scene.root("sqs:ReceiveMessage", queue)["Messages"]?.array?.count == 1)
    }

    @Test func reEncryptingThroughBothCellsKeepsThePlaintext() throws {
        var blob = scene.keys[1].blob
        for key in [scene.arn("kms", "alias/k"), scene.keys[1].id] {
            let output = try scene.call("kms:ReEncrypt", "'CiphertextBlob':'\(blob)','DestinationKeyId':'\(key)'").get()
            #expect(output?["Plaintext"] == nil)
            blob = output?["CiphertextBlob"]?.string ?? ""
        }
        #expect(try scene.call("kms:Decrypt", "'CiphertextBlob':'\(blob)'").get()?["Plaintext"] == "AAAA")
    }

    @Test func aMoveTaskKeepsWhatTheOtherCellDoesNotTake() throws {
        let attribute = "'MessageAttributes':{'a':{'DataType':'Binary','BinaryValue':'AAAA'}}"
        let bodies = (0..<12).map { "m\($0)" } + [String(repeating: "x", count: 2_000)]
        for body in bodies {
            try scene.root("sqs:SendMessage", "'QueueUrl':'K','MessageBody':'\(body)',\(attribute)", of: scene.caller)
        }
        try scene.root("sqs:SetQueueAttributes", "\(queue),'Attributes':{'MaximumMessageSize':'1024'}")
        let source = "'SourceArn':'\(scene.arn("sqs", "K", of: scene.caller))'"
        let start = { scene.error("sqs:StartMessageMoveTask", "\(source),'DestinationArn':'\(scene.arn("sqs", $0))'") }
        #expect(start("missing").contains("DestinationArn parameter doesn't exist"))
        #expect(start("K") == "")
        scene.world.run(for: .seconds(5))
        let task = try scene.call("sqs:ListMessageMoveTasks", source).get()?["Results"]?.array?.first?.object
        #expect(task?["Status"] == "FAILED" && task?["ApproximateNumberOfMessagesMoved"]?.integer == 12)
        let receive = { (account: AccountID) in
            let fields = "'QueueUrl':'K','MaxNumberOfMessages':10,'MessageAttributeNames':['All']"
            return try (0..<2).flatMap { _ in
                try scene.root("sqs:ReceiveMessage", fields, of: account)["Messages"]?.array ?? []
            }
        }
        let messages = try receive(scene.owner) + receive(scene.caller)
        #expect(messages.compactMap { $0.object?["Body"]?.string } == bodies)
        #expect(messages.allSatisfy { $0.text.contains("BinaryValue") })
    }
}
