import SansIO
import SigV4

/// Refuses requests of the API where none of its services runs, in the protocols of the services.
public final class APIRefusals {
    /// A service without operations.
    private final class Absent: APIService {
        let model: ServiceModel

        init(_ model: ServiceModel) { self.model = model }
    }

    private var services = ServiceDirectory()

    /// Creates the refusals of the services with these names and protocols.
    public init(_ outlines: [ServiceModel]) {
        for outline in outlines { services.add(Absent(outline)) }
    }

    /// Whether a request is a call of the API. Others are for health checks and for operators.
    public func isCall(_ request: HTTPRequest) -> Bool {
        request.header("authorization") != nil || request.header("x-amz-target") != nil
            || services.customRoutes.contains { $0.matches(request) } || request.isForm
            || request.target.contains("X-Amz-Signature=")
    }

    /// The answer to a call that fails with `error`.
    public func response(_ error: AWSError, to request: HTTPRequest, requestID: String) -> HTTPResponse {
        if let route = services.customRoutes.first(where: { $0.matches(request) }) {
            return route.refusal(error, requestID)
        }
        let signed = try? SigV4Request.parse(request).get()
        let route = services.route(request, target: request.header("x-amz-target"), signingName: signed?.service)
        var response = route.wire.response(error, to: request, requestID: requestID)
        if request.method == "HEAD" { response.body = [] }
        return response
    }
}
