import AWSWire
import EventModel
import SansIO
import WebhookSources
import Webhooks

/// The requests and responses of `POST /sources/ACCOUNT/REGION/NAME`.
enum WebhookRoute {
    /// Without `sources`, the route only refuses.
    static func route(to sources: SourceCatalog?) -> CustomRoute {
        CustomRoute {
            SourcePath.covers($0.target)
        } handle: { front, request, reply, requestID in
            guard let sources, let service = front.services[SourceService.name] else {
                return reply.send(response(.failure(.noSource), to: request.method))
            }
            WebhookExchange(front, service, sources, request, reply, requestID: requestID).run()
        } refusal: { error, _ in
            let cause: WebhookRefusal.Cause = error.kind == .requestTooLarge ? .tooLarge : .unavailable
            return response(.failure(WebhookRefusal(cause, error.message)), to: "POST")
        }
    }

    static func response(_ result: WebhookResult, to method: String) -> HTTPResponse {
        var response = HTTPResponse(status: 200, headers: [HTTPField("content-type", "application/json")])
        response.body.reserveCapacity(96)
        let body: JSONObject
        switch result {
        case .success(let (outcome, ids)):
            body = ["outcome": .string(outcome.rawValue), "eventIds": .array(ids.map(JSONValue.string))]
        case .failure(let refusal):
            body = ["error": .string(refusal.cause.rawValue), "message": .string(refusal.message)]
            response.status = refusal.cause.status
            if refusal.cause == .method { response.headers.append(HTTPField("allow", "POST")) }
            if response.status >= 429 { response.headers.append(HTTPField("retry-after", "1")) }
        }
        if method != "HEAD" { JSONValue.object(body).write(to: &response.body) }
        return response
    }
}

/// The handler of a listener that serves nothing but webhooks.
package final class WebhooksOnly: HTTPRequestHandler {
    private let api: any HTTPRequestHandler

    package init(_ api: any HTTPRequestHandler) { self.api = api }

    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard SourcePath.covers(request.target) else {
            return reply.send(WebhookRoute.response(.failure(.noSource), to: request.method))
        }
        api.handle(request, reply)
    }
}
