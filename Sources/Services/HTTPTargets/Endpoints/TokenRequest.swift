import EventModel
import SansIO

/// How a client authenticates to an authorization server. A request may use only one method (RFC 6749 §2.3).
enum ClientAuthentication: Equatable {
    /// HTTP Basic with the form-encoded id and secret, which every server must support (RFC 6749 §2.3.1).
    case basic
    /// The parameters `client_id` and `client_secret`.
    case parameters
    /// HTTP Basic for servers that do not decode the id and the secret.
    case unencodedBasic
}

extension ConnectionCredentials.OAuthClient {
    /// The methods to try, in order.
    var authentications: [ClientAuthentication] {
        if (body + query).contains(where: { $0.key == "client_secret" }) { return [.parameters] }
        let hasOwnHeader = headers.contains { $0.key.lowercased() == "authorization" }
        return [.basic, .parameters] + (hasOwnHeader || pair == encodedPair ? [] : [.unencodedBasic])
    }

    /// The request of the client credentials grant (RFC 6749 §4.4): a form, or JSON if a header parameter says so.
    func request(_ authentication: ClientAuthentication) -> HTTPClientRequest? {
        var fields = headers.map { HTTPField.written($0.key, $0.value) }
        fields.removeAll { HTTPField.protocolNames.contains($0.name) }
        func setDefault(_ name: String, _ value: String) {
            if !fields.contains(where: { $0.name == name }) { fields.append(HTTPField(name, value)) }
        }
        var form: [(key: String, value: String)] = []
        if !(body + query).contains(where: { $0.key == "grant_type" }) { form = [("grant_type", "client_credentials")] }
        if authentication == .parameters {
            // No parameter may be repeated (RFC 6749 §3.2).
            let given = (method == "GET" ? body + query : body).map(\.key)
            if !given.contains("client_id") { form.append(("client_id", id)) }
            if !given.contains("client_secret") { form.append(("client_secret", secret)) }
        } else {
            let credentials = authentication == .basic ? encodedPair : pair
            setDefault("authorization", "Basic \(Base64.encode(Array(credentials.utf8)))")
        }
        form += body.map { (key: $0.key, value: $0.value) }
        var parameters = query.map { (key: $0.key, value: $0.value) }
        var content: [UInt8] = []
        if method == "GET" {
            parameters += form
        } else if fields.mediaType.isJSON {
            content = JSONValue.object(JSONObject(form.map { .init(key: $0.key, value: .string($0.value)) })).bytes
        } else {
            content = Array(URLEncoding.pairs(form, isForm: true).utf8)
            setDefault("content-type", "application/x-www-form-urlencoded")
        }
        setDefault("accept", "application/json")
        let url = URLEncoding.adding(parameters, to: endpoint)
        var request = HTTPClientRequest(method: method, url: url, headers: fields, body: content)
        request?.spell(headers.map(\.key))
        return request
    }
}

/// Why a request got no token (RFC 6749 §5.2). If all methods fail, the greatest case is reported, because a server gives the
/// lesser ones for any method that it does not support.
enum TokenRefusal: Comparable {
    case malformedRequest
    /// The same credentials would get the same response.
    case invalidClient
    /// May pass: servers have bad moments, and gateways have responses of their own.
    case other
    /// The server is down or overloaded, so no other method is tried.
    case unavailable

    init(_ result: Result<HTTPResponse, HTTPClientFailure>) {
        let status: Int?
        var error: String?
        switch result {
        case .failure(let failure): status = failure.status
        case .success(let response):
            status = response.status
            error = JSONObject(untrusted: response.body)?["error"]?.string
        }
        switch status {
        // Not 502: a gateway responds so when its function fails for a missing parameter.
        case nil, 408, 429, 503, 504: self = .unavailable
        case 401: self = .invalidClient
        case 400 where error == "invalid_client" || error == "unauthorized_client": self = .invalidClient
        case 400 where error == nil || error == "invalid_request": self = .malformedRequest
        default: self = .other
        }
    }
}
