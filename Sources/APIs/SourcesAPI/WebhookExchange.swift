import AWSWire
import Accounting
import EventModel
import SansIO
import ServiceKit
import WebhookSources
import Webhooks

/// One request to a source. It counts for the account's quotas only once it is known to bring a new, valid event.
final class WebhookExchange {
    private let front: APIFront
    private let service: ServedService
    private let sources: SourceCatalog
    private let exchange: APIFront.Exchange
    private var source: ActiveSource?

    /// The name in the audit log.
    private static let operation: String = "ReceiveWebhook"

    init(
        _ front: APIFront,
        _ service: ServedService,
        _ sources: SourceCatalog,
        _ request: HTTPRequest,
        _ reply: any HTTPReply,
        requestID: String
    ) {
        self.front = front
        self.service = service
        self.sources = sources
        let route = ServiceRoute(service: service, wire: service.model.protocols[0])
        exchange = APIFront.Exchange(request: request, reply: reply, requestID: requestID, route: route)
    }

    func run() {
        do throws(WebhookRefusal) {
            let source = try sources.source(at: exchange.request.target)
            self.source = source
            let webhook = try front.clock.turns.run(for: .account(source.key.account), as: "webhook") {
                () throws(WebhookRefusal) in try sources.verify(exchange.request, for: source, digest: front.digest)
            }
            if let result = sources.settledResult(of: webhook) { return respond(result, challenge: webhook.challenge) }
            let usage = try admit(source)
            front.takeTurn(exchange, usage, putsEvents: true) { [self] in accept(webhook, usage) }
        } catch {
            // A gateway does not relay an oversized request, so its source may well exist in another cell.
            if error.cause == .unknownSource, case .bodyTooLarge(let limit)? = exchange.request.fault {
                return respond(.failure(.tooLarge(limit: min(limit, SourceDefinition.bodyLimit))))
            }
            respond(.failure(error))
        }
    }

    private func admit(_ source: ActiveSource) throws(WebhookRefusal) -> AccountUsage {
        let caller = Caller(account: source.key.account, arn: source.arn, userID: source.key.name)
        do { return try front.admit(exchange, service, by: caller) } catch {
            throw WebhookRefusal(.throttled, error.message)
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
