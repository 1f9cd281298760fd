import EventModel
import SansIO
import SigV4

/// Refuses requests of the API where none of its services runs, in the protocols of the services.
public final class APIRefusals {
    /// A service without operations.
    private final class Absent: APIService {
        let model: ServiceModel

        init(_ name: String, _ protocols: [WireProtocol]) {
            model = ServiceModel(name: name, protocols: protocols, operations: [:])
        }
    }

    private var services = ServiceDirectory()

    /// Creates the refusals of all services.
    public init() {
        services.add(Absent("events", [.json(version: "1.1", targetPrefix: "AWSEvents")]))
        services.add(Absent("sqs", QueueService.protocols))
        services.add(Absent("sts", IdentityService.protocols))
        services.add(Absent("monitoring", MetricService.protocols))
        for name in ["lambda", "scheduler"] { services.add(Absent(name, [.restJSON])) }
    }

    /// Whether a request is a call of the API. Others are for health checks and for operators.
    public static func isCall(_ request: HTTPRequest) -> Bool {
        request.header("authorization") != nil || request.header("x-amz-target") != nil
            || CloudEventCall.isOne(request) || request.isForm || request.target.contains("X-Amz-Signature=")
    }

    /// The answer to a call that fails with `error`.
    public func response(_ error: AWSError, to request: HTTPRequest, requestID: String) -> HTTPResponse {
        if CloudEventCall.isOne(request) { return CloudEventCall.response(error, requestID: requestID) }
        let signed = try? SigV4Request.parse(request).get()
        let route = services.route(request, target: request.header("x-amz-target"), signingName: signed?.service)
        var response = route.wire.response(error, to: request, requestID: requestID)
        if request.method == "HEAD" { response.body = [] }
        return response
    }
}

extension CloudEventCall {
    /// The answer to a request that fails before anybody reads its events.
    fileprivate static func response(_ error: AWSError, requestID: String) -> HTTPResponse {
        let headers = [HTTPField("content-type", "application/json"), HTTPField("x-amzn-requestid", requestID)]
        let body: JSONObject = ["__type": .string(error.kind.code), "message": .string(error.message)]
        return HTTPResponse(status: error.kind.status, headers: headers, body: JSONValue.object(body).bytes)
    }
}
