import EventModel
import SansIO
import Webhooks

/// Finds signing secrets in the parameters of a connection (decision note 0045).
///
/// An API key or a header parameter named `webhook-signature` whose value begins with `whsec_` is never sent. Requests are signed
/// with it instead.
enum WebhookSigning {
    /// Wraps the sealed parameters of a signing connection. A release that cannot sign finds them incomplete, so its deliveries
    /// fail instead of carrying the secret.
    private static let wrapper: String = "SigningParameters"

    /// The secrets in complete `AuthParameters`, and whether DescribeConnection hides each.
    static func secrets(in parameters: JSONObject) -> [(text: String, isHidden: Bool)] {
        let key = parameters[Connection.Authorization.apiKey.block]?.object
        let headers = parameters[ConnectionParameters.invocation]?.object?["HeaderParameters"]?.array ?? []
        var candidates: [(JSONValue?, JSONValue?, Bool)] = [(key?["ApiKeyName"], key?["ApiKeyValue"], true)]
        candidates += headers.compactMap(\.object).map { ($0["Key"], $0["Value"], $0["IsValueSecret"]?.bool == true) }
        return candidates.compactMap { name, value, isHidden in
            let field = HTTPField.written(name?.string ?? "", value?.string ?? "")
            return isSecret(field) ? (field.value, isHidden) : nil
        }
    }

    private static func isSecret(_ field: HTTPField) -> Bool {
        field.name == StandardWebhooks.signatureHeader && field.value.hasPrefix(StandardWebhooks.secretPrefix)
    }

    /// Why the signing secret is not usable; nil if it is, or if there is none.
    static func fault(in parameters: JSONObject) -> String? {
        let (all, name) = (secrets(in: parameters), StandardWebhooks.signatureHeader)
        guard let secret = all.first else { return nil }
        guard all.count == 1 else { return "\(name) is given more than once." }
        guard secret.isHidden else { return "The header parameter \(name) needs IsValueSecret." }
        guard StandardWebhooks(secrets: secret.text) == nil else { return nil }
        return "\(name) must be whsec_ followed by 24 to 64 bytes in Base64, or two such secrets separated by a space."
    }

    static func wrapped(_ parameters: JSONObject) -> JSONObject {
        secrets(in: parameters).isEmpty ? parameters : [wrapper: .object(parameters)]
    }

    static func unwrapped(_ stored: JSONObject) -> JSONObject { stored[wrapper]?.object ?? stored }
}
