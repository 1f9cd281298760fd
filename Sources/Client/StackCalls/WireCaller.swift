import EventModel
import SansIO

/// Calls operations in the protocols of AWS's services, through a transport that signs them.
///
/// It repeats a call that was throttled, and a read that got a server error. Any other change is sent once, because only the caller
/// can find out whether it has had its effect.
package final class WireCaller: AWSCaller {
    private static let firstPause: Duration = .milliseconds(50)
    private static let longestPause: Duration = .seconds(2)
    private static let pausesBeforeResending: [Duration] = [.milliseconds(100), .milliseconds(500), .seconds(2)]
    /// These fields hold a user's text, which is only passed on.
    private static let payloads: [TextKey] = ["Body", "Summary", "Bytes", "Input", "InputTemplate"]

    private let transport: any CallTransport
    private let clock: any BlockingClock
    private let patience: Duration
    private let resendsReads: Bool

    /// No attempt of a call starts later than `patience` after the first, except that with `resendsReads`, a read that gets no
    /// response is sent three more times. That is for a command that holds no lease.
    package init(
        transport: any CallTransport,
        clock: any BlockingClock,
        patience: Duration = .seconds(10),
        resendsReads: Bool = false
    ) {
        self.transport = transport
        self.clock = clock
        self.patience = patience
        self.resendsReads = resendsReads
    }

    package func call(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
        -> JSONObject
    {
        try Self.output(of: operation, service, response(to: service, operation, input))
    }

    /// The successful response as it has arrived, for a caller that reads a large body without a tree.
    package func response(to service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
        -> HTTPResponse
    {
        let request: HTTPClientRequest = try request(service, operation, input)
        let isRead: Bool = ["Get", "List", "Describe"].contains { operation.hasBytePrefix($0) }
        let deadline: Duration = clock.elapsed + patience
        var pause: Duration = Self.firstPause
        while true {
            let response: HTTPResponse =
                isRead && resendsReads ? try insist(on: request, to: service) : try transport.send(request, to: service)
            if (200..<300).contains(response.status) { return response }
            let refusal: ErrorResponse = ErrorResponse(response)
            let mayRepeat: Bool = refusal.isTransient || (isRead && refusal.failure.kind == .uncertain)
            guard mayRepeat, clock.elapsed + pause <= deadline else { throw refusal.failure }
            clock.pause(for: pause)
            pause = min(pause * 2, Self.longestPause)
        }
    }

    /// A server that stays silent is an outage, also if it has refused the connection.
    private func insist(on request: HTTPClientRequest, to service: StackService) throws(CallFailure) -> HTTPResponse {
        var pauses: ArraySlice<Duration> = Self.pausesBeforeResending[...]
        while true {
            do throws(CallFailure) {
                return try transport.send(request, to: service)
            } catch {
                guard error.kind != .denied else { throw error }
                guard let pause = pauses.popFirst() else { throw CallFailure(.uncertain, error.description) }
                clock.pause(for: pause)
            }
        }
    }

    private func request(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
        -> HTTPClientRequest
    {
        var method: String = "POST"
        var target: String = "/"
        var headers: [HTTPField] = []
        var body: [UInt8] = []
        switch service.wireProtocol {
        case .json(let version, let prefix):
            headers.append(HTTPField("content-type", "application/x-amz-json-\(version)"))
            headers.append(HTTPField("x-amz-target", "\(prefix).\(operation)"))
            body = JSONValue.object(input).bytes
        case .query(let version):
            headers.append(HTTPField("content-type", "application/x-www-form-urlencoded; charset=utf-8"))
            body = QueryCoding.form(operation, version: version, input)
        case .rest(let routes):
            guard let route: RESTRoute = routes.first(where: { $0.operation == operation }) else {
                throw CallFailure(.refused, "Stacks cannot call \(service.rawValue):\(operation).")
            }
            var fields: JSONObject = input
            method = route.method
            target = try route.target(taking: &fields)
            if route.hasBody {
                headers.append(HTTPField("content-type", "application/json"))
                body = JSONValue.object(fields).bytes
            }
        }
        let url: String = transport.endpoint(of: service) + target
        guard let request: HTTPClientRequest = HTTPClientRequest(method: method, url: url, headers: headers, body: body)
        else { throw CallFailure(.refused, "The endpoint of \(service.rawValue) is not a valid HTTP or HTTPS URL.") }
        return request
    }

    private static func output(of operation: String, _ service: StackService, _ response: HTTPResponse)
        throws(CallFailure) -> JSONObject
    {
        let output: JSONObject?
        if case .query = service.wireProtocol {
            output = QueryCoding.output(of: operation, in: response.body)
        } else if response.body.isEmpty {
            output = JSONObject()
        } else {
            output = JSONObject(untrusted: response.body, payloads: payloads)
        }
        guard let output else {
            throw CallFailure(
                .uncertain,
                "The response to \(service.rawValue):\(operation) is not one of that service. Check the endpoint."
            )
        }
        return output
    }
}

/// How a service's requests name their operation and carry their fields (spec: control §1).
private enum ServiceProtocol {
    case json(version: String, targetPrefix: String)
    case query(version: String)
    case rest([RESTRoute])
}

extension StackService {
    fileprivate var wireProtocol: ServiceProtocol {
        switch self {
        case .events: .json(version: "1.1", targetPrefix: "AWSEvents")
        case .eventsV2: .json(version: "1.1", targetPrefix: "AWSEventsV2")
        case .iam: .query(version: "2010-05-08")
        case .inspect: .json(version: "1.1", targetPrefix: "BusbarInspect")
        case .kms: .json(version: "1.1", targetPrefix: "TrentService")
        case .lambda: .rest(RESTRoute.lambda)
        case .logs: .json(version: "1.1", targetPrefix: "Logs_20140328")
        case .pipes: .rest(RESTRoute.pipes)
        case .scheduler: .rest(RESTRoute.scheduler)
        case .sources: .json(version: "1.1", targetPrefix: "BusbarSources")
        case .sqs: .json(version: "1.0", targetPrefix: "AmazonSQS")
        case .stacks: .json(version: "1.1", targetPrefix: "BusbarStacks")
        case .sts: .query(version: "2011-06-15")
        }
    }
}
