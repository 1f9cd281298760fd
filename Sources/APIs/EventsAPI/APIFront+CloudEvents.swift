import AWSWire
import Accounting
import EventModel
import HTTPTargets
import SansIO
import ServiceKit
import SigV4

/// `POST /cloudevents/BUS`: takes CloudEvents as PutEvents takes its entries.
///
/// The caller is the principal that has signed the request for the service `events`, that owns the ``BearerToken``, or that the
/// client certificate of the connection proves if the request has no `Authorization`.
///
/// The answer is JSON with the members of PutEvents, or of an error. Its status tells senders that know nothing of AWS what
/// happened.
extension APIFront {
    package func takeCloudEvents(_ request: HTTPRequest, _ reply: any HTTPReply, requestID: String) {
        let route = ServiceRoute(service: services["events"], wire: .json(version: "1.1", targetPrefix: "AWSEvents"))
        let exchange = Exchange(request: request, reply: reply, requestID: requestID, route: route)
        do throws(AWSError) {
            guard let service = route.service, let operation = service.model.operations["PutEvents"] else {
                throw AWSError(.unknownOperation, "This node takes no events.")
            }
            if case .bodyTooLarge(let limit)? = request.fault {
                throw AWSError(.requestTooLarge, "The request body is longer than the limit of \(limit) bytes.")
            }
            let (caller, region) = try sender(of: request, route)
            let usage = try admit(exchange, service, by: caller)
            takeTurn(exchange, usage, putsEvents: true) { [self] in
                let rest = { [self] in put(exchange, operation, of: service, by: caller, region: region, usage) }
                if needsSecondTurn(exchange, by: caller) {
                    takeSecondTurn(exchange, by: caller, usage, rest)
                } else {
                    rest()
                }
            }
        } catch {
            answer(.failure(error), to: exchange)
        }
    }

    /// Runs the call of the account whose turn it is.
    private func put(
        _ exchange: Exchange,
        _ operation: ServiceOperation,
        of service: ServedService,
        by caller: Caller,
        region: String,
        _ usage: AccountUsage
    ) {
        clock.turns.name("PutEvents")
        guard !exchange.request.hasGzipBody else {
            return decodeBody(of: exchange, service, usage) { [self] refusal in
                guard let refusal else {
                    return put(exchange, operation, of: service, by: caller, region: region, usage)
                }
                usage.endCall()
                answer(.failure(refusal), to: exchange)
            }
        }
        let request = exchange.request
        // The body is not kept until the answer.
        exchange.request.body = []
        do throws(AWSError) {
            try requireRest(caller.account, service)
            // Only the data of the binary form may be something else than JSON.
            if let fault = request.encodingFault, request.mediaType.isJSON {
                throw AWSError(fault, service)
            }
            let work = usage.work.budget()
            try work.require(valuesOf: request.body)
            let brought = try CloudEventCall(request)
            for event in brought.events {
                if let list = event["awsresources"] { try work.require(valuesOf: Array(list.utf8)) }
            }
            // A batch may be empty (CloudEvents JSON format §4), but a call of PutEvents has events.
            guard !brought.events.isEmpty else {
                usage.endCall()
                return answer(.success(["FailedEntryCount": 0, "Entries": .array([])]), to: exchange)
            }
            let call = APICall(
                caller: caller.named(in: region),
                region: region,
                requestID: exchange.requestID,
                now: clock.now,
                input: try brought.input(),
                endpoint: "",
                work: work,
                sourceAddress: request.connection.remoteAddress,
                isSecure: request.connection.isSecure,
                userAgent: request.header("user-agent") ?? "",
                referer: request.header("referer") ?? "",
                traceHeader: request.traceHeader
            )
            call.cloudAttributes = brought.events.map(\.keptAttributes)
            call.token = token(of: call, brought, request)
            let called = NamedOperation(name: "PutEvents", operation: operation)
            exchange.audited = trail.map { _ in AuditedCall(called, call) }
            let pass = goFirst(usage)
            operation.run(call) { [self] result in
                usage.endCall()
                if let pass { usage.precedence.end(pass) }
                answer(result, to: exchange)
            }
        } catch {
            usage.endCall()
            answer(.failure(error), to: exchange)
        }
    }

    private func token(of call: APICall, _ brought: CloudEventCall, _ request: HTTPRequest) -> CallToken? {
        guard let headers: RetryHeaders = RetryHeaders(request) else { return nil }
        // In binary mode, an event is in the headers too.
        let attributes: [UInt8] = brought.events.flatMap { JSONValue.object($0.ownAttributes).bytes }
        return (JSONValue.object(call.input).bytes + attributes).withUnsafeBytes {
            headers.token(of: call, operation: "PutEvents", target: request.target, body: $0, digest: digest)
        }
    }

    /// Who sends a request, and the region that it is for.
    private func sender(of request: HTTPRequest, _ route: ServiceRoute) throws(AWSError) -> (Caller, region: String) {
        if request.header("authorization") == nil, let identity = request.connection.clientIdentity {
            return (try holder(of: identity), region(of: request))
        }
        guard let text = request.header("authorization").flatMap(Self.bearer) else {
            do throws(AWSError) {
                let signed = try authenticate(SigV4Request.parse(request), route)
                return (signed.caller, signed.region)
            } catch {
                throw AWSError(AWSErrorKind(error.kind.code, status: 401), error.message)
            }
        }
        guard let token = BearerToken.parse(text), let key = key(token.accessKeyID),
            key.credential.session == nil, BearerToken.matches(token.code, secret: key.credential.secret, digest)
        else {
            throw AWSError(.unrecognizedClient, "The bearer token is not valid.")
        }
        let region = region(of: request)
        storedKeys?.noteUse(of: token.accessKeyID, service: "events", region: region)
        return (key.caller, region)
    }

    /// The region of a request that is not signed.
    private func region(of request: HTTPRequest) -> String {
        CloudEventCall.bus(of: request).flatMap { ARN($0) }?.region ?? defaultRegion
    }

    /// The user that a client certificate proves.
    private func holder(of identity: CertificateIdentity) throws(AWSError) -> Caller {
        // An authority that may issue only some names of one kind may issue any of the other kind. A URI without a scheme must
        // therefore not stand for a DNS name, nor a DNS name with a colon for a URI.
        let names =
            identity.uris.filter { $0.contains(":") }
            + identity.dnsNames.filter { !$0.contains(":") }.map { $0.lowercased() }
        let callers = names.compactMap { keys.certificates[$0] }
        guard let caller = callers.first else {
            let found = names.isEmpty ? "no URI and no DNS name" : "the names \(names.joined(separator: ", "))"
            throw AWSError(.unrecognizedClient, "The client certificate belongs to no user. It has \(found).")
        }
        guard callers.allSatisfy({ $0 == caller }) else {
            throw AWSError(.unrecognizedClient, "The names in the client certificate belong to several users.")
        }
        return caller
    }

    private func answer(_ result: APIResult, to exchange: Exchange) {
        var status = 200
        var body = JSONObject()
        var code: String?
        switch result {
        case .success(let output):
            body = output ?? body
            if let refusal = Self.refusal(in: body) { (status, code) = refusal }
        case .failure(let error):
            code = error.kind.code
            body = ["__type": .string(error.kind.code), "message": .string(error.message)]
            status = Self.status(of: error.kind)
        }
        var headers = [
            HTTPField("content-type", "application/json"), HTTPField("x-amzn-requestid", exchange.requestID),
        ]
        if status == 429 { headers.append(HTTPField("retry-after", "1")) }
        observer("events", "PutEvents", status, code)
        let response = HTTPResponse(status: status, headers: headers, body: JSONValue.object(body).bytes)
        send(response, to: exchange, result)
    }

    /// The status by which a sender decides whether to send the event again.
    private static func status(of kind: AWSErrorKind) -> Int {
        switch kind {
        case .throttling: 429
        case .accessDenied: 403
        case .resourceNotFound: 404
        default: kind.status
        }
    }
}

extension AWSErrorKind {
    /// Nobody is known by the credentials.
    fileprivate static let unrecognizedClient = AWSErrorKind("UnrecognizedClientException", status: 401)
}

extension CloudEventCall {
    static var route: CustomRoute {
        CustomRoute(matches: isOne, handle: { $0.takeCloudEvents($1, $2, requestID: $3) }, refusal: response)
    }

    /// The answer to a request that fails before anybody reads its events.
    private static func response(_ error: AWSError, requestID: String) -> HTTPResponse {
        let headers = [HTTPField("content-type", "application/json"), HTTPField("x-amzn-requestid", requestID)]
        let body: JSONObject = ["__type": .string(error.kind.code), "message": .string(error.message)]
        return HTTPResponse(status: error.kind.status, headers: headers, body: JSONValue.object(body).bytes)
    }
}
