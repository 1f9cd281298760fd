import AWSWire
import Authorization
import EventModel
import Queues
import Router
import SansIO
import ServiceKit

/// The formats in which an API call and its result travel between cells.
///
/// The request is JSON. The result is JSON too, and comes in parts, because ten messages can exceed a frame.
struct RemoteOperation {
    /// The first byte of a response.
    enum Marker: UInt8 {
        case lastPart = 0
        /// Another part of the result follows.
        case part = 1
        /// See ``RemoteKeyCheck``.
        case key = 2
        /// A JSON list with the texts of questions. The call has had no effect, and is to be repeated with the answers.
        case questions = 3
        /// The call is to be repeated after the upload of its ``Detached`` field.
        case upload = 4
    }

    /// A payload that does not fit into the frame of its request.
    struct Detached {
        let field: String
        let bytes: Int
    }

    /// What the caller's own policies say to a ``CallerQuestion``.
    struct Answer {
        let question: String
        let verdict: AccessVerdict

        var json: JSONValue {
            guard case .denied(let text) = verdict else { return .array([.string(question)]) }
            return .array([.string(question), .string(text)])
        }
    }

    /// The size of the parts of results and uploads.
    static let partBytes: Int = 3 << 20
    /// More than the code of a function in Base64.
    static let maximumDetachedBytes: Int = 80 << 20

    /// The methods for a service. The body of `more` and `endWait` is the request ID, and that of `upload` begins with it.
    struct Methods {
        let service: String

        /// Like `run`, for a request with a ``Detached`` field.
        var runLarge: String { "\(service).operation.large" }
        var upload: String { "\(service).operation.upload" }
        var run: String { "\(service).operation" }
        var more: String { "\(service).operation.more" }
        var endWait: String { "\(service).operation.endWait" }
    }

    let name: String
    var call: APICall
    /// The key that the caller's own policies allow: see ``RemoteKeyCheck``.
    var checkedKey: String?
    var answers: [Answer] = []
    /// See ``APICall/note``.
    var note: JSONObject?
    /// The field that ``call`` lacks.
    var detached: Detached?

    func encoded(by decider: PolicyDecider) -> [UInt8] {
        var principal = RemotePrincipal(call.caller.subject, sourceARN: call.caller.source)
        principal.session = decider.remoteSession(of: call.caller.subject)
        var fields = principal.json
        fields.put("operation", name)
        fields.put("userID", call.caller.userID)
        fields.put("region", call.region)
        fields.put("requestID", call.requestID)
        fields.put("endpoint", call.endpoint)
        fields.put("userAgent", call.userAgent)
        fields.put("referer", call.referer)
        fields.put("traceHeader", call.traceHeader)
        fields.put("checkedKey", checkedKey)
        fields["answers"] = .array(answers.map(\.json))
        fields["note"] = note.map(JSONValue.object)
        fields["detached"] = detached.map { .object(["field": .string($0.field), "bytes": .integer($0.bytes)]) }
        fields["token"] = call.token?.json
        fields["isSecure"] = .bool(call.isSecure)
        if call.caller.isOwnWork { fields["isOwnWork"] = true }
        fields["input"] = .object(call.input)
        return JSONValue.object(fields).bytes
    }
}

extension RemoteOperation {
    /// Reads a request; nil if it is malformed, or claims a name outside of its account. The call has no source address.
    init?(_ incoming: IncomingCall, now: Timestamp) {
        guard let account = incoming.source, let fields = JSONObject(untrusted: incoming.body, payloads: ["input"]),
            let name = fields["operation"]?.string, let input = fields["input"]?.object,
            let region = fields["region"]?.string, let userID = fields["userID"]?.string,
            let requestID = fields["requestID"]?.string, MessageID(requestID) != nil,
            let trace = fields["traceHeader"]?.string, trace.utf8.count <= 500, userID.utf8.count <= 256
        else { return nil }
        let principal = RemotePrincipal(fields, of: account)
        guard principal.fault == nil, !principal.isService else { return nil }
        // `SenderId` must not pass for another account, or for the service that writes dead letters.
        let isReserved = userID == QueueDriver.deliverySender || AccountID(userID) != nil
        var caller = Caller(account: account, arn: principal.name, userID: isReserved ? account.description : userID)
        caller.subject = .remote(
            arn: principal.name,
            session: principal.session,
            account: account,
            organization: incoming.organization
        )
        caller.source = principal.sourceARN.isEmpty ? nil : principal.sourceARN
        caller.isOwnWork = fields["isOwnWork"]?.bool == true && PolicyDecider.isRoot(principal.name)
        self.name = name
        checkedKey = fields["checkedKey"]?.string
        note = fields["note"]?.object
        answers = fields["answers"]?.array?.compactMap { Answer($0) } ?? []
        if let given = fields["detached"]?.object {
            guard let field = given["field"]?.string, let bytes = given["bytes"]?.integer,
                (1...Self.maximumDetachedBytes).contains(bytes)
            else { return nil }
            detached = Detached(field: field, bytes: bytes)
        }
        call = APICall(
            caller: caller,
            region: region,
            requestID: requestID,
            now: now,
            input: input,
            endpoint: String((fields["endpoint"]?.string ?? "").unicodeScalars.prefix(1_024)),
            work: incoming.work,
            isSecure: fields["isSecure"]?.bool == true,
            userAgent: fields["userAgent"]?.string ?? "",
            referer: fields["referer"]?.string ?? "",
            traceHeader: trace
        )
        call.token = CallToken(fields["token"])
    }

    /// What decides about the caller in this cell.
    func policies(for incoming: IncomingCall, router: EventRouter) -> CallerPolicies {
        let known: [TextKey: AccessVerdict] = answers.reduce(into: [:]) { $0[TextKey($1.question)] = $1.verdict }
        let knowledge: CallerPolicies.Knowledge = CallerPolicies.Knowledge(
            answers: known,
            checkedKey: checkedKey,
            // Every client has an endpoint.
            isFromPoller: call.endpoint.isEmpty && call.caller.subject.name.contains(":role/"),
            isRemote: { [context = router.context] in context.isRemote($0) },
            isCovered: { [scope = incoming.scope] in scope.covers($0) }
        )
        return CallerPolicies(knowledge, local: router.decider)
    }

    static func encode(questions: [String]) -> [UInt8] {
        [Marker.questions.rawValue] + JSONValue.object(["questions": .array(questions.map(JSONValue.string))]).bytes
    }

    /// Reads the texts of questions; nil if there are none, or too many.
    static func questions(_ part: [UInt8]) -> [String]? {
        let fields: JSONObject? = JSONObject(untrusted: Array(part.dropFirst()), maximumDepth: 4)
        guard let list = fields?["questions"]?.array, (1...CallerPolicies.maximumQuestions).contains(list.count) else {
            return nil
        }
        return list.compactMap(\.string)
    }

    static func encode(_ result: APIResult) -> [UInt8] {
        var fields = JSONObject()
        switch result {
        case .success(let output): fields["output"] = output.map(JSONValue.object)
        case .failure(let error):
            fields.put("code", error.kind.code)
            fields.put("legacyCode", error.kind.legacyCode)
            fields.put("queryMessage", error.kind.queryMessage)
            fields.put("fault", error.kind.fault.rawValue)
            fields.put("message", error.message)
            fields.put("reason", error.reason)
            fields["status"] = .integer(error.kind.status)
        }
        return JSONValue.object(fields).bytes
    }

    /// Reads a result; nil if it is malformed. What becomes a status or a header is checked, because another cell wrote it.
    static func result(_ bytes: [UInt8], of operation: ServiceOperation) -> APIResult? {
        guard let fields = JSONObject(untrusted: bytes, payloads: ["output", "message"]),
            isShallow(.object(fields), levels: 16)
        else {
            return nil
        }
        guard let code = fields["code"]?.string else {
            let output = fields["output"]?.object
            guard (operation.rest?.payload?.headers ?? []).allSatisfy({ isToken(output?[$0.name]?.string) }),
                (200..<300).contains(output?["StatusCode"]?.integer ?? 200)
            else { return nil }
            return .success(output)
        }
        let legacyCode = fields["legacyCode"]?.string
        guard let status = fields["status"]?.integer, (400..<600).contains(status), isToken(code), isToken(legacyCode),
            let fault = fields["fault"]?.string.flatMap(AWSErrorKind.Fault.init)
        else { return nil }
        var kind = AWSErrorKind(code, status: status, legacyCode: legacyCode, fault: fault)
        kind.queryMessage = fields["queryMessage"]?.string
        var error = AWSError(kind, CombiningMarks.limited(fields["message"]?.string ?? ""))
        error.reason = fields["reason"]?.string
        return .failure(error)
    }

    private static func isToken(_ text: String?) -> Bool {
        text.map { $0.utf8.count <= 256 && $0.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F } } ?? true
    }

    private static func isShallow(_ value: JSONValue, levels: Int) -> Bool {
        let children = value.array ?? value.object?.members.map(\.value) ?? []
        return levels > 0 && children.allSatisfy { isShallow($0, levels: levels - 1) }
    }
}

extension RemoteOperation.Answer {
    /// Reads ``json``. Whatever follows the question is a refusal.
    init?(_ json: JSONValue) {
        guard let list = json.array, let question = list.first?.string else { return nil }
        let text: String? = list.dropFirst().first.map { String(($0.string ?? "").unicodeScalars.prefix(4_096)) }
        self.init(question: question, verdict: text.map(AccessVerdict.denied) ?? .allowed)
    }
}
