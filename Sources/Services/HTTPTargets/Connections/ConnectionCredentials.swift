import EventModel
import SansIO
import Webhooks

/// A connection with its secrets in readable form, for requests. It exists in memory only.
struct ConnectionCredentials: CustomStringConvertible {
    /// A parameter that every request gets.
    struct Parameter {
        var key: String
        var value: String
    }

    enum Authorization {
        /// A header field.
        case header(HTTPField)
        /// A token for the credentials of a client.
        case client(OAuthClient)
    }

    struct OAuthClient {
        var endpoint: String
        var method: String
        var id: String
        var secret: String
        var headers: [Parameter]
        var query: [Parameter]
        var body: [Parameter]

        /// The credentials for HTTP Basic, before Base64.
        var pair: String { "\(id):\(secret)" }
        var encodedPair: String {
            [id, secret].map { String(decoding: URLEncoding.encodeForm($0), as: UTF8.self) }.joined(separator: ":")
        }
    }

    let authorization: Authorization
    /// The name of the header with an API key, as it was written.
    let keyName: String?
    let headers: [Parameter]
    let query: [Parameter]
    let body: [Parameter]
    let secrets: SecretTexts
    /// Nil unless the connection signs its requests.
    let signer: StandardWebhooks?

    /// Without anything secret, because a description may get into a log.
    var description: String { "credentials with \(secrets)" }

    /// Reads complete `AuthParameters`; nil when something is missing.
    init?(_ parameters: JSONObject, _ kind: Connection.Authorization) {
        guard ConnectionParameters.missing(in: parameters, for: kind) == nil,
            let block = parameters[kind.block]?.object
        else { return nil }
        let text = { (name: String) in block[name]?.string ?? "" }
        var secrets: [String] = []
        func read(_ list: String, of holder: JSONObject?) -> [Parameter] {
            (holder?[list]?.array ?? []).compactMap(\.object).compactMap { parameter in
                guard let key = parameter["Key"]?.string else { return nil }
                let value = parameter["Value"]?.string ?? ""
                if parameter["IsValueSecret"]?.bool == true {
                    secrets.append(value)
                    if list == "HeaderParameters" { secrets += Self.secretTexts(of: HTTPField.written(key, value)) }
                }
                return Parameter(key: key, value: value)
            }
        }
        switch kind {
        case .basic:
            let pair = "\(text("Username")):\(text("Password"))"
            secrets += [text("Password"), pair]
            authorization = .header(HTTPField("authorization", "Basic \(Base64.encode(Array(pair.utf8)))"))
        case .apiKey:
            let field = HTTPField.written(text("ApiKeyName"), text("ApiKeyValue"))
            secrets += Self.secretTexts(of: field)
            authorization = .header(field)
        case .oauth:
            let client = block["ClientParameters"]?.object
            let extra = block[ConnectionParameters.oauthHTTP]?.object
            let secret = client?["ClientSecret"]?.string ?? ""
            secrets.append(secret)
            authorization = .client(
                OAuthClient(
                    endpoint: text("AuthorizationEndpoint"),
                    method: text("HttpMethod"),
                    id: client?["ClientID"]?.string ?? "",
                    secret: secret,
                    headers: read("HeaderParameters", of: extra),
                    query: read("QueryStringParameters", of: extra),
                    body: read("BodyParameters", of: extra)
                )
            )
        }
        if case .client(let client) = authorization { secrets += [client.pair, client.encodedPair] }
        keyName = block["ApiKeyName"]?.string
        let invocation = parameters[ConnectionParameters.invocation]?.object
        headers = read("HeaderParameters", of: invocation)
        query = read("QueryStringParameters", of: invocation)
        body = read("BodyParameters", of: invocation)
        let signing = WebhookSigning.secrets(in: parameters).first?.text ?? ""
        signer = StandardWebhooks(secrets: signing)
        secrets += signing.split(separator: " ").map { String($0.trimmingPrefix(StandardWebhooks.secretPrefix)) }
        self.secrets = SecretTexts(secrets)
    }

    /// What is secret in a header field: the value, which has no space around it, and what follows a word such as `Bearer`,
    /// because endpoints repeat the token alone.
    private static func secretTexts(of field: HTTPField) -> [String] {
        guard let space = field.value.firstIndex(of: " ") else { return [field.value] }
        return [field.value, String(field.value[space...].dropFirst())]
    }
}
