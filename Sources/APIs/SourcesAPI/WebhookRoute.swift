import AWSWire
import EventModel
import SansIO
import WebhookSources
import Webhooks

/// The requests and responses of `POST /sources/ACCOUNT/REGION/NAME`.
enum WebhookRoute {
    private static let headers: [HTTPField] = [HTTPField("content-type", "application/json")]

    /// Without `sources`, the route only refuses.
    static func route(to sources: SourceCatalog?) -> CustomRoute {
        let pauses: RatePauses = RatePauses()
        return CustomRoute {
            SourcePath.covers($0.target)
        } handle: { front, request, reply, requestID in
            guard let sources, let service = front.services[SourceService.name] else {
                return reply.send(response(.failure(.noSource), to: request.method))
            }
            WebhookExchange(front, service, sources, pauses, request, reply, requestID: requestID).run()
        } refusal: { error, _ in
            let cause: WebhookRefusal.Cause = error.kind == .requestTooLarge ? .tooLarge : .unavailable
            return response(.failure(WebhookRefusal(cause, error.message)), to: "POST")
        }
    }

    static func response(_ result: WebhookResult, to method: String) -> HTTPResponse {
        var response = HTTPResponse(status: 200, headers: headers)
        response.body.reserveCapacity(96)
        switch result {
        case .success(let (outcome, ids)):
            // The hot path builds no JSON tree. Outcomes and UUIDs need no escapes.
            response.body += #"{"outcome":""#.utf8
            response.body += outcome.rawValue.utf8
            response.body += #"","eventIds":["#.utf8
            for (index, id) in ids.enumerated() {
                if index > 0 { response.body.append(UInt8(ascii: ",")) }
                response.body.append(UInt8(ascii: "\""))
                response.body += id.utf8
                response.body.append(UInt8(ascii: "\""))
            }
            response.body += "]}".utf8
        case .failure(let refusal):
            let body: JSONObject = ["error": .string(refusal.cause.rawValue), "message": .string(refusal.message)]
            JSONValue.object(body).write(to: &response.body)
            response.status = refusal.cause.status
            if refusal.cause == .method { response.headers.append(HTTPField("allow", "POST, HEAD")) }
            if response.status >= 429 {
                response.headers.append(HTTPField("retry-after", refusal.cause == .paused ? "60" : "1"))
            }
        }
        if method == "HEAD" { response.body = [] }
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
