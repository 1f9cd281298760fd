import AWSWire
import Accounting
import EventModel
import SansIO
import ServiceKit
import WebhookSources
import Webhooks

/// One request to a source. It is read in a turn of the account, and counts for its quotas only once it is known to bring a new, valid
/// event.
final class WebhookExchange {
    private let front: APIFront
    private let service: ServedService
    private let sources: SourceCatalog
    private let pauses: RatePauses
    private let exchange: APIFront.Exchange
    private var source: ActiveSource?
    private var needsEmptyResponse: Bool = false

    /// The content of a compressed body; nil for one that is read as it came.
    private typealias Content = Result<BodyDecoder.Body?, WebhookRefusal>

    /// The name in the audit log.
    private static let operation: String = "ReceiveWebhook"
    /// How far a body is decoded to check a signature of its content: to this many times its size, or to the least size.
    private static let unprovenGrowth: Int = 50
    private static let leastUnprovenBytes: Int = 64 << 10

    init(
        _ front: APIFront,
        _ service: ServedService,
        _ sources: SourceCatalog,
        _ pauses: RatePauses,
        _ request: HTTPRequest,
        _ reply: any HTTPReply,
        requestID: String
    ) {
        self.front = front
        self.service = service
        self.sources = sources
        self.pauses = pauses
        let route = ServiceRoute(service: service, wire: service.model.protocols[0])
        exchange = APIFront.Exchange(request: request, reply: reply, requestID: requestID, route: route)
    }

    func run() {
        do throws(WebhookRefusal) {
            let source = try sources.source(at: exchange.request.target)
            self.source = source
            // Some senders test a URL before they save it, and have no secret yet.
            guard exchange.request.method != "HEAD" else { return exchange.reply.send(HTTPResponse(status: 200)) }
            if let fault: BodyDecoder.Fault = exchange.request.encodingFault { throw WebhookRefusal(fault) }
            try front.clock.turns.run(for: .account(source.key.account), as: "webhook") { () throws(WebhookRefusal) in
                guard !exchange.request.hasGzipBody else { return try decode(for: source) }
                try sources.authenticate(exchange.request, for: source, digest: front.digest)
                try read(for: source, isAuthentic: true) { end in end(.success(nil)) }
            }
        } catch {
            // A gateway does not relay an oversized request, so its source may well exist in another cell.
            if error.cause == .unknownSource, case .bodyTooLarge(let limit)? = exchange.request.fault {
                return respond(.failure(.tooLarge(limit: min(limit, SourceDefinition.bodyLimit))))
            }
            respond(.failure(error))
        }
    }

    /// Gets the content of the body in a turn of the account, and goes on with it.
    private func read(
        for source: ActiveSource,
        isAuthentic: Bool,
        content: @escaping (_ end: @escaping (Content) -> Void) -> Void
    ) throws(WebhookRefusal) {
        let sender: BodyTurns.Sender = isAuthentic ? .proven(source.key.account) : .claimed(source.key.account)
        let isTaken: Bool = front.bodyTurns.run(for: sender, exchange.reply, work: content) { [self] result in
            do throws(WebhookRefusal) { try take(result.get(), for: source, isAuthentic: isAuthentic) } catch {
                respond(.failure(error))
            }
        }
        guard isTaken else { throw WebhookRefusal(.throttled, BodyTurns.excessText) }
    }

    private func take(_ decoded: BodyDecoder.Body?, for source: ActiveSource, isAuthentic: Bool) throws(WebhookRefusal)
    {
        front.clock.turns.name("webhook")
        // The source may have been deleted, or its account may have begun to move.
        guard try sources.source(at: exchange.request.target) === source else { throw .noSource }
        if let decoded { exchange.request.replaceBody(withDecoded: decoded.bytes) }
        if !isAuthentic { try sources.authenticate(exchange.request, for: source, digest: front.digest) }
        let webhook: VerifiedWebhook = try sources.webhook(in: exchange.request, for: source, digest: front.digest)
        needsEmptyResponse = source.record.definition.needsEmptyResponse(to: exchange.request)
        if let result = sources.settledResult(of: webhook) { return respond(result, challenge: webhook.challenge) }
        let usage: AccountUsage = try admit(source)
        front.takeTurn(exchange, usage, putsEvents: true) { [self] in accept(webhook, usage) }
        guard let decoded else { return }
        exchange.bodyMemory =
            decoded.memory ?? front.ledger.memory[usage.account].charge(decoded.bytes.count, for: .requests)
    }

    /// Some senders sign the compressed bytes, and others their content. The latter is decoded for someone who may be anybody, so
    /// it may grow less, and takes no memory of the account.
    private func decode(for source: ActiveSource) throws(WebhookRefusal) {
        let isAuthentic: Bool = try isAuthenticAsSent(for: source)
        let unproven: Int = max(Self.leastUnprovenBytes, Self.unprovenGrowth * exchange.request.body.count)
        let fullLimit: Int = sources.bodyLimit(of: source)
        let limit: Int = min(fullLimit, isAuthentic ? .max : unproven)
        let payer: AccountUsage? = isAuthentic ? front.ledger[source.key.account] : nil
        try read(for: source, isAuthentic: isAuthentic) { [self] end in
            if let refusal = pauses.refusal(of: source.key.account, clock: front.clock) {
                return end(.failure(refusal))
            }
            front.bodies.decode(exchange.request, limit: limit, payer: payer) { result in
                switch result {
                case .success(let body): end(.success(body))
                case .failure(.tooLarge(let reached)) where !isAuthentic && reached < fullLimit:
                    let text: String = "The signature does not match the compressed body, so its content may have"
                    end(.failure(WebhookRefusal(.tooLarge, "\(text) at most \(reached) bytes.")))
                case .failure(let fault): end(.failure(WebhookRefusal(fault)))
                }
            }
        }
    }

    private func isAuthenticAsSent(for source: ActiveSource) throws(WebhookRefusal) -> Bool {
        do throws(WebhookRefusal) {
            try sources.authenticate(exchange.request, for: source, digest: front.digest)
        } catch {
            guard error == .wrongSignature else { throw error }
            return false
        }
        return true
    }

    private func admit(_ source: ActiveSource) throws(WebhookRefusal) -> AccountUsage {
        let caller = Caller(account: source.key.account, arn: source.arn, userID: source.key.name)
        do { return try front.admit(exchange, service, by: caller) } catch {
            let refusal: WebhookRefusal = WebhookRefusal(.throttled, error.message)
            pauses.note(refusal, of: front.ledger[source.key.account], clock: front.clock)
            throw refusal
        }
    }

    private func accept(_ webhook: VerifiedWebhook, _ usage: AccountUsage) {
        front.clock.turns.name("webhook")
        exchange.request.body = []
        let pass = front.goFirst(usage)
        sources.accept(webhook) { [self] result in
            usage.endCall()
            if let pass { usage.precedence.end(pass) }
            respond(result)
        }
    }

    private func respond(_ result: WebhookResult, challenge: String? = nil) {
        sources.record(result, of: source, from: exchange.request.connection.remoteAddress)
        var response = WebhookRoute.response(result, to: exchange.request.method)
        if needsEmptyResponse, case .success = result { response = HTTPResponse(status: 200) }
        if let challenge { response.body = JSONValue.object(["challenge": .string(challenge)]).bytes }
        if case .failure(let refusal) = result, let source {
            audit(refusal, source)
            // Some senders give their password only after a challenge.
            if refusal.cause == .unauthenticated, source.record.definition.kind == .basic {
                response.headers.append(HTTPField("www-authenticate", #"Basic realm="webhooks""#))
            }
        }
        exchange.reply.send(response)
    }

    private func audit(_ refusal: WebhookRefusal, _ source: ActiveSource) {
        guard [.unauthenticated, .stale, .denied, .throttled].contains(refusal.cause) else { return }
        let address = exchange.request.connection.remoteAddress
        front.trail?.refuse(Self.operation, from: address, code: refusal.cause.rawValue) {
            var record = AuditRecord(
                time: front.clock.wall,
                source: "\(SourceService.name).amazonaws.com",
                name: Self.operation
            )
            record.actor = .unknown(accessKeyID: nil)
            record.category = .data
            (record.recipient, record.region) = (source.key.account, source.key.region)
            (record.address, record.userAgent) = (address, exchange.request.header("user-agent") ?? "")
            record.requestID = exchange.requestID
            record.parameters = ["name": .string(source.key.name)]
            record.error = (refusal.cause.rawValue, refusal.message)
            return record
        }
    }
}

extension WebhookRefusal {
    fileprivate init(_ fault: BodyDecoder.Fault) {
        let cause: Cause =
            switch fault {
            case .unsupported: .unsupportedEncoding
            case .invalid: .malformed
            case .tooLarge: .tooLarge
            case .shortOfMemory: .throttled
            }
        self.init(cause, fault.message)
    }
}
