import EventModel
import Router
import SansIO

/// Keeps stored secrets from going to an origin (scheme, host and port) for which nobody has supplied them.
enum SecretOrigin {
    /// Whether two URLs have the same origin. They are parsed as for a request; an invalid URL equals only itself.
    static func isSame(_ former: String, _ new: String) -> Bool {
        guard let left = HTTPClientRequest(method: "GET", url: former),
            let right = HTTPClientRequest(method: "GET", url: new)
        else { return former == new }
        return left.scheme == right.scheme && left.host.lowercased() == right.host.lowercased()
            && left.port == right.port
    }

    /// Applies an update to `AuthParameters`. If it moves `AuthorizationEndpoint` to another origin, it inherits no secret
    /// of the token request.
    ///
    /// - Throws: ``CatalogError`` that names a secret which the update must supply.
    static func updated(
        _ former: JSONObject,
        with changes: JSONObject,
        for authorization: Connection.Authorization
    ) throws(CatalogError) -> JSONObject {
        let merged = ConnectionParameters.updated(former, with: changes, for: authorization)
        guard let old = endpoint(in: former), let new = endpoint(in: merged), !isSame(old, new) else { return merged }
        var kept = former
        kept[oauth] = ConnectionParameters.shown(former)[oauth]
        let moved = ConnectionParameters.updated(kept, with: changes, for: authorization)
        guard let secret = missingSecret(in: moved[oauth]?.object) else { return moved }
        throw .invalid(
            "Parameter AuthParameters is not valid. Reason: AuthorizationEndpoint has a new scheme, host or port, "
                + "so the request must supply \(secret) again."
        )
    }

    private static let oauth: String = Connection.Authorization.oauth.block

    private static func endpoint(in parameters: JSONObject) -> String? {
        parameters[oauth]?.object?["AuthorizationEndpoint"]?.string
    }

    private static func missingSecret(in block: JSONObject?) -> String? {
        guard block?["ClientParameters"]?.object?["ClientSecret"]?.string != nil else { return "ClientSecret" }
        for list in ConnectionParameters.lists {
            let parameters = block?[ConnectionParameters.oauthHTTP]?.object?[list]?.array?.compactMap(\.object)
            let missing = parameters?.first { $0["IsValueSecret"]?.bool == true && $0["Value"]?.string == nil }
            if let key = missing?["Key"]?.string {
                return "the secret value of '\(key)' in OAuthHttpParameters.\(list)"
            }
        }
        return nil
    }
}

extension APIDestination {
    /// Whether a change sends the secrets of the destination's current connection to another origin.
    public func movesSecrets(_ change: Endpoints.DestinationChange) -> Bool {
        change.connection == nil && !SecretOrigin.isSame(endpoint, change.endpoint ?? endpoint)
    }
}
