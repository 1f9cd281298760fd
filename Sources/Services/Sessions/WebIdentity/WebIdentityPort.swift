import AccessPolicy
import Authorization
import SansIO

/// What the operator has configured for an OpenID Connect issuer. It grants nothing: each account registers its own providers.
package struct IssuerSettings: Equatable, Sendable {
    package var url: String
    /// The keys, which are then never fetched.
    package var keys: WebKeySet?
    /// The PEM file of the authorities that verify the issuer's servers.
    package var authorities: String?
    /// The file with a bearer token for those servers.
    package var tokenFile: String?
    /// Private networks in which those servers may be, beside the ones that are open to API destinations.
    package var allowedNetworks: [AddressRange] = []

    /// Set for the one issuer through which people sign in to the console.
    package var console: ConsoleClient?

    package init(url: String) { self.url = url }
}

/// The console as a client of an OpenID Connect provider.
package struct ConsoleClient: Equatable, Sendable {
    package var id: String
    /// The file with the client's secret; nil for a public client.
    package var secretFile: String?
    /// The scopes beside `openid`. Without any, the provider's discovery document decides.
    package var scopes: [String] = []

    package init(id: String) { self.id = id }
}

/// The network and the cryptography that web identities need. It belongs to the shard.
package protocol WebIdentityPort: AnyObject {
    /// Fetches a document of an issuer under the address guards, and completes on a later turn. It follows no redirect.
    /// There is a permit only for an account with rules in `networks`, and an issuer without settings.
    func fetch(
        _ request: HTTPClientRequest,
        settings: IssuerSettings?,
        permit: NetworkPermit?,
        completion: @escaping (Result<HTTPResponse, HTTPClientFailure>) -> Void
    )

    /// Reads a client's secret.
    func readSecret(in file: String, completion: @escaping (Result<String, any Error>) -> Void)

    /// Whether a token was signed with a key.
    func isSigned(_ token: WebToken, with key: WebKey) -> Bool
}
