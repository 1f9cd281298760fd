import Authorization
import EventModel
import SansIO
import SigV4

/// What the record of a call needs until its answer.
package struct AuditedCall {
    let rule: AuditRule
    let operation: String
    let caller: Caller
    let region: String
    /// Nil for calls with events and messages, which are not kept that long.
    let input: JSONObject?
    /// Who acts in an ``UnsignedCall``, whose ``caller`` only names the account.
    var unsignedActor: AuditRecord.Actor?

    package init(_ called: NamedOperation, _ call: APICall) {
        rule = called.operation.audit
        operation = called.name
        caller = call.caller
        region = call.region
        input = rule.kind == .data ? nil : call.input
    }
}

/// Records calls in the audit log: each change, and each refusal.
extension APIFront {
    /// Sends the answer to a call. The answer to a change waits until its record is written.
    package func send(_ response: HTTPResponse, to exchange: Exchange, _ result: APIResult) {
        guard let trail else { return exchange.reply.send(response) }
        switch result {
        case .success(let output):
            guard let call = exchange.audited else { break }
            if call.rule.kind == .change {
                return trail.keep(record(of: exchange, call, output)) { exchange.reply.send(response) }
            }
            if call.rule.kind == .data, let error = Self.denial(in: output) { refused(exchange, error, trail) }
        case .failure(let error):
            // What a client does wrong without being refused is of interest only where something was to change.
            if exchange.audited?.rule.kind == .change || Self.refusals.contains(error.kind.shape) {
                refused(exchange, (error.kind.shape, error.message), trail)
            }
        }
        exchange.reply.send(response)
    }

    /// Records a call that no client has made, but a schedule with the role of its target.
    package func record(
        _ called: NamedOperation,
        of service: ServedService,
        _ call: APICall,
        _ result: APIResult,
        from origin: String = "scheduler.amazonaws.com"
    ) {
        guard called.operation.audit.kind == .change else { return }
        record(called, of: service, call, result, from: origin) {}
    }

    /// Records a change or a refusal of a call that came from `origin`, such as another cell. `then` waits for that of a change.
    package func record(
        _ called: NamedOperation,
        of service: ServedService,
        _ call: APICall,
        _ result: APIResult,
        from origin: String,
        then: @escaping () -> Void
    ) {
        guard let trail else { return then() }
        if called.operation.audit.kind != .change {
            guard case .failure(let error) = result, Self.refusals.contains(error.kind.shape) else { return then() }
        }
        let audited = AuditedCall(called, call)
        var record = blank(audited, source: service.model.signingName)
        record.actor = .principal(call.caller, accessKeyID: nil)
        record.address = origin
        record.userAgent = record.address
        record.requestID = call.requestID
        // The input of a schedule may be under a key, which the log would outlive. Responses and errors may repeat it.
        let isKeyed: Bool = call.caller.sendsKeyedData
        if isKeyed { record.parameters = ["input": AuditMembers.hiddenValue] }
        switch result {
        case .success(let output):
            record.response = isKeyed ? nil : Self.shown(output, audited.rule)
            trail.keep(record, completion: then)
        case .failure(let error):
            let message: String = isKeyed ? AuditMembers.hiddenValue.string ?? "" : error.message
            record.error = Self.text((error.kind.shape, message), audited.rule)
            let kind = RefusalGate.Kind(who: call.caller.arn, what: called.name, code: error.kind.shape)
            trail.refuse(kind, isKnown: true) { record }
            then()
        }
    }

    /// Records a change that a principal of another cell has asked of `account`, through the node `peer`.
    package func record(
        _ name: String,
        of service: String,
        _ call: APICall,
        _ result: APIResult,
        for account: AccountID,
        from peer: String,
        then: @escaping () -> Void
    ) {
        guard let trail, let operation = services[service]?.model.operations[name] else { return then() }
        var record = blank(AuditedCall(NamedOperation(name: name, operation: operation), call), source: service)
        record.actor = .remote(call.caller)
        (record.address, record.requestID, record.recipient, record.owner) = (peer, call.requestID, account, nil)
        switch result {
        case .success(let output):
            record.response = Self.shown(output, operation.audit)
            trail.keep(record, completion: then)
        case .failure(let error):
            record.error = Self.text((error.kind.shape, error.message), operation.audit)
            trail.refuse(RefusalGate.Kind(who: peer, what: name, code: error.kind.shape), isKnown: false) { record }
            then()
        }
    }

    /// The codes of errors that refuse a caller, whatever the call is.
    private static let refusals: Set = [
        "AccessDenied", "AccessDeniedException", "NotAuthorizedForSourceException", "MissingAuthenticationToken",
        "MissingAuthenticationTokenException", "IncompleteSignature", "IncompleteSignatureException",
        "InvalidClientTokenId", "UnrecognizedClientException", "ExpiredToken", "ExpiredTokenException",
        "SignatureDoesNotMatch", "InvalidSignatureException", "ThrottlingException", "RequestThrottled",
        "TooManyRequestsException", "Throttling",
    ]
    /// The codes of errors whose texts may quote members or credentials.
    private static let quotingCodes: Set = [
        "ValidationException", "SerializationException", "InvalidParameterValueException", "IncompleteSignature",
        "IncompleteSignatureException",
    ]

    /// Why some entries of a successful call were refused; nil if none was.
    private static func denial(in output: JSONObject?) -> (code: String, message: String)? {
        guard let count = output?["FailedEntryCount"]?.integer, count > 0 else { return nil }
        for entry in output?["Entries"]?.array ?? [] {
            guard let code = entry.object?["ErrorCode"]?.string, refusals.contains(code) else { continue }
            return (code, entry.object?["ErrorMessage"]?.string ?? "")
        }
        return nil
    }

    private static func text(_ error: (code: String, message: String), _ rule: AuditRule?) -> (String, String) {
        let mayQuote = quotingCodes.contains(error.code) && (rule?.members.hidesSomething ?? true)
        return (error.code, mayQuote ? AuditMembers.hiddenValue.string ?? "" : error.message)
    }

    private static func shown(_ output: JSONObject?, _ rule: AuditRule) -> JSONObject? {
        var room = AuditRoom()
        return output.map { rule.members.answer($0, within: &room) }
    }

    private func refused(_ exchange: Exchange, _ error: (code: String, message: String), _ trail: AuditTrail) {
        let call = exchange.audited
        let signer = call?.unsignedActor == nil ? call?.caller : nil
        // A caller chooses the names of its sessions, so they all count as their role.
        let who = signer?.subject.roleSession?.role ?? signer?.arn ?? exchange.request.connection.remoteAddress
        let kind = RefusalGate.Kind(who: who, what: call?.operation ?? "", code: error.code)
        trail.refuse(kind, isKnown: signer != nil) {
            var record = call.map { self.record(of: exchange, $0, nil) } ?? self.record(ofUnknown: exchange)
            record.error = Self.text(error, call?.rule)
            return record
        }
    }

    private func record(of exchange: Exchange, _ call: AuditedCall, _ output: JSONObject?) -> AuditRecord {
        var record = blank(call, source: exchange.route.service?.model.signingName ?? "")
        add(exchange, to: &record)
        let key = Self.signed(exchange.request).flatMap { self.key(of: $0) == nil ? nil : $0.accessKeyID }
        record.actor = call.unsignedActor ?? .principal(call.caller, accessKeyID: key)
        record.response = Self.shown(output, call.rule)
        return record
    }

    private func blank(_ call: AuditedCall, source: String) -> AuditRecord {
        var room = AuditRoom()
        var record = AuditRecord(
            time: clock.wall,
            source: "\(source).amazonaws.com",
            name: call.rule.name ?? call.operation
        )
        record.region = call.region
        record.parameters = call.input.map { call.rule.members.shown(of: $0, within: &room) }
        if record.parameters?.members.isEmpty ?? true { record.parameters = nil }
        record.isReadOnly = call.rule.kind == .read
        record.category = call.rule.kind == .data ? .data : .management
        record.recipient = call.caller.account
        record.owner = Self.owner(of: call.input, call.rule.members).flatMap {
            $0 == call.caller.account ? nil : $0
        }
        return record
    }

    private func add(_ exchange: Exchange, to record: inout AuditRecord) {
        record.address = exchange.request.connection.remoteAddress
        record.userAgent = exchange.request.header("user-agent") ?? ""
        record.requestID = exchange.requestID
    }

    /// The record of a call whose caller is not proven. Nothing of its body is shown.
    private func record(ofUnknown exchange: Exchange) -> AuditRecord {
        let signed = Self.signed(exchange.request)
        let service = exchange.route.service
        var name = exchange.request.header("x-amz-target")?.split(separator: ".").last.map(String.init)
        if name == nil, let service, exchange.request.body.count < 65_536 {
            let reader = RequestReader(request: exchange.request, service: service, work: .ownerless)
            name = (try? reader.read(exchange.route.wire))?.operation.name
        }
        var record = AuditRecord(
            time: clock.wall,
            source: "\(service?.model.signingName ?? "unknown").amazonaws.com",
            name: name ?? exchange.request.method
        )
        add(exchange, to: &record)
        record.region = signed?.region ?? ""
        let rule = name.flatMap { service?.model.operations[$0]?.audit }
        record.isReadOnly = rule?.kind != .change
        record.category = rule?.kind == .data ? .data : .management
        // A secret that was taken for the id of a key has lower-case letters.
        let key = signed.flatMap { signed in
            let isID = signed.accessKeyID.utf8.allSatisfy { (0x30...0x39).contains($0) || (0x41...0x5A).contains($0) }
            return self.key(signed.accessKeyID) != nil || isID ? signed.accessKeyID : nil
        }
        record.actor = .unknown(accessKeyID: key)
        record.recipient = signed.flatMap { self.key(of: $0)?.caller.account }
        return record
    }

    private static func signed(_ request: HTTPRequest) -> SignedRequest? { try? SigV4Request.parse(request).get() }

    /// The account that owns the resource of a call, if a member tells it.
    private static func owner(of input: JSONObject?, _ members: AuditMembers) -> AccountID? {
        guard let input else { return nil }
        for name in ["EventBusName", "EventBusArn", "FunctionName", "ResourceARN", "ResourceArn"]
        where members.contains(name) {
            if let arn = input[name]?.string.flatMap({ ARN($0) }) { return AccountID(arn.account) }
        }
        if members.contains("RoleSessionName"), let role = input["RoleArn"]?.string.flatMap({ ARN($0) }) {
            return AccountID(role.account)
        }
        guard members.contains("QueueUrl") else { return nil }
        let parts = input["QueueUrl"]?.string?.split(separator: "/") ?? []
        return parts.count >= 2 ? AccountID(parts[parts.count - 2]) : nil
    }
}
