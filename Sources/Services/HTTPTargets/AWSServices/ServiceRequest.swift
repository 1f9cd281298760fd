import EventModel
import SansIO

/// Writes and signs the requests of one service.
struct ServiceRequest {
    let service: TargetService
    let arn: ARN
    let endpoint: ServiceEndpoint

    /// The URL of the service, without a slash at its end.
    var url: String { endpoint.url(for: arn) }

    /// The signed call of an operation; nil if the URL of the endpoint is not valid.
    func call(_ operation: String, _ members: JSONObject, at time: Timestamp) -> TargetCall? {
        signed(request(members, operation), at: time)
    }

    /// The signed call with a body as it is, for REST-JSON; nil if the URL of the endpoint is not valid.
    func call(_ body: [UInt8], path: String, headers: [HTTPField], at time: Timestamp) -> TargetCall? {
        let request = HTTPClientRequest(
            method: "POST",
            url: url + path,
            headers: headers + [HTTPField("content-type", "application/json")],
            body: body
        )
        return signed(request, at: time)
    }

    private func signed(_ request: HTTPClientRequest?, at time: Timestamp) -> TargetCall? {
        guard var request else { return nil }
        endpoint.signer.sign(&request, service: service.name, region: arn.region, at: time)
        var call = TargetCall(request)
        call.isConfigured = true
        call.secrets = endpoint.secrets
        return call
    }

    private func request(_ members: JSONObject, _ operation: String) -> HTTPClientRequest? {
        switch service.wire {
        case .json(let prefix, let version):
            let headers = [
                HTTPField("content-type", "application/x-amz-json-\(version)"),
                HTTPField("x-amz-target", "\(prefix).\(operation)"),
            ]
            return HTTPClientRequest(
                method: "POST",
                url: url + "/",
                headers: headers,
                body: JSONValue.object(members).bytes
            )
        case .query(let version):
            let pairs =
                [(key: "Action", value: operation), (key: "Version", value: version)]
                + members.members.flatMap { Self.pairs($0.key, $0.value) }
            return HTTPClientRequest(
                method: "POST",
                url: url + "/",
                headers: [HTTPField("content-type", "application/x-www-form-urlencoded; charset=utf-8")],
                body: Array(URLEncoding.pairs(pairs, isForm: true).utf8)
            )
        case .rest: return nil
        }
    }

    /// A member in the query protocol, such as `Entries.member.1.Id=0`.
    private static func pairs(_ name: String, _ value: JSONValue) -> [(key: String, value: String)] {
        switch value {
        case .array(let elements):
            elements.enumerated().flatMap { index, element in pairs("\(name).member.\(index + 1)", element) }
        case .object(let object): object.members.flatMap { pairs("\(name).\($0.key)", $0.value) }
        default: [(name, value.string ?? value.text)]
        }
    }
}
