import Authorization
import EventModel
import Router
import SansIO

/// The node's part in the authorization code flow with PKCE (OpenID Connect Core §3.1, RFC 7636).
///
/// The browser keeps the state, the nonce and the verifier, so any node can finish a sign-in that another one has begun.
package final class ConsoleProvider {
    package typealias Completion<Value> = (Result<Value, WebIdentityFailure>) -> Void

    /// What the browser needs to go to the provider.
    package struct Entrance {
        package let issuer: String
        package let clientID: String
        package let authorizationURL: String
        package let scopes: [String]
        package let signOutURL: String?
        fileprivate let tokenURL: String
        fileprivate let wantsSecretInForm: Bool
    }

    /// What the browser brings back from the provider, and what it has kept meanwhile.
    package struct Grant {
        let code: String
        let verifier: String
        let nonce: String
        let redirectURL: String

        /// Nil if a field is missing or too long.
        package init?(_ body: JSONObject) {
            func text(_ name: String, _ length: ClosedRange<Int>) -> String? {
                body[name]?.string.flatMap { length.contains($0.utf8.count) ? $0 : nil }
            }
            guard let code = text("code", 1...8_192), let verifier = text("verifier", 43...128),
                let nonce = text("nonce", 16...128), let url = text("redirectUri", 1...512), url.hasSuffix("/console/")
            else { return nil }
            (self.code, self.verifier, self.nonce, redirectURL) = (code, verifier, nonce, url)
        }
    }

    private typealias Discovery = Result<Entrance, WebIdentityFailure>

    /// Anyone can ask, so fetches are this far apart. It is short, so that few people are sent to a provider that is down.
    private static let freshness: Duration = .seconds(5)
    /// Sign-ins belong to no account yet, and share the limits of this one.
    private static let nobody: AccountID? = AccountID(number: 0)

    private let verifier: WebIdentityVerifier
    private var latest: (issuer: IssuerSettings, result: Discovery, at: Timestamp)?
    private var waiting: [Completion<Entrance>] = []

    package init(_ verifier: WebIdentityVerifier) { self.verifier = verifier }

    /// The provider's entry in the settings; nil if the console has none.
    package var issuer: IssuerSettings? { verifier.issuers.first { $0.console != nil } }

    package func entrance(from address: String, completion: @escaping Completion<Entrance>) {
        limited(address, completion) { [self] issuer, account, finish in discover(issuer, account, completion: finish) }
    }

    /// Exchanges a code for an ID token, and verifies that.
    package func redeem(
        _ grant: Grant,
        from address: String,
        completion: @escaping Completion<(token: String, identity: WebIdentity)>
    ) {
        limited(address, completion) { [self] issuer, account, finish in
            let provider: IdentityProvider = IdentityProvider(
                arn: "",
                issuer: issuer.url,
                clientIDs: issuer.console.map { [$0.id] } ?? [],
                thumbprints: []
            )
            token(for: grant, issuer, account) { [verifier] result in
                let token: String
                do throws(WebIdentityFailure) { token = try result.get() } catch { return finish(.failure(error)) }
                verifier.verify(token, for: account, from: address, by: provider) { result in
                    if case .success(let identity) = result, identity.claims["nonce"]?.string != grant.nonce {
                        return finish(.failure(.invalid("The token belongs to another sign-in.")))
                    }
                    finish(result.map { (token, $0) })
                }
            }
        }
    }

    private func limited<Value>(
        _ address: String,
        _ completion: @escaping Completion<Value>,
        _ body: (IssuerSettings, AccountID, @escaping Completion<Value>) -> Void
    ) {
        guard let issuer, let account = Self.nobody else {
            return completion(.failure(.invalid("The console has no identity provider.")))
        }
        guard verifier.begin(account, address) else { return completion(.failure(.throttled)) }
        body(issuer, account) { [verifier] result in
            verifier.end(account, address)
            completion(result)
        }
    }

    private func discover(_ issuer: IssuerSettings, _ account: AccountID, completion: @escaping Completion<Entrance>) {
        let clock: any ClockPort = verifier.router.clock
        if let latest, latest.issuer == issuer, clock.now - latest.at < Self.freshness {
            return completion(latest.result)
        }
        waiting.append(completion)
        guard waiting.count == 1 else { return }
        verifier.fetch(from: issuer.url, issuer, for: account).discover { [weak self] fetched in
            guard let self else { return }
            let result: Discovery = fetched.flatMap { Self.entrance($0, of: issuer) }.mapError { report($0, issuer) }
            latest = (issuer, result, clock.now)
            let waiters: [Completion<Entrance>] = waiting
            waiting = []
            for waiter in waiters { waiter(result) }
        }
    }

    private static func entrance(_ document: JSONObject, of issuer: IssuerSettings)
        -> Result<Entrance, KeySetFetch.Failure>
    {
        func url(_ name: String) -> String? {
            document[name]?.string.flatMap { HTTPClientRequest(method: "GET", url: $0)?.scheme == .https ? $0 : nil }
        }
        guard let client = issuer.console, let start = url("authorization_endpoint"), let token = url("token_endpoint")
        else {
            let reason: String =
                "the discovery document lacks an https URL for authorization_endpoint or token_endpoint"
            return .failure(KeySetFetch.Failure(reason: reason))
        }
        // Some providers refuse a scope that they do not know.
        let hasGroups: Bool = WebIdentity.texts(document["scopes_supported"]).contains("groups")
        let usual: [String] = ["email", "profile"] + (hasGroups ? ["groups"] : [])
        let methods: [String] = WebIdentity.texts(document["token_endpoint_auth_methods_supported"])
        return .success(
            Entrance(
                issuer: issuer.url,
                clientID: client.id,
                authorizationURL: start,
                scopes: ["openid"] + (client.scopes.isEmpty ? usual : client.scopes.filter { $0 != "openid" }),
                signOutURL: url("end_session_endpoint"),
                tokenURL: token,
                wantsSecretInForm: methods.contains("client_secret_post") && !methods.contains("client_secret_basic")
            )
        )
    }

    private func token(
        for grant: Grant,
        _ issuer: IssuerSettings,
        _ account: AccountID,
        completion: @escaping Completion<String>
    ) {
        discover(issuer, account) { [self] result in
            let entrance: Entrance
            do throws(WebIdentityFailure) { entrance = try result.get() } catch { return completion(.failure(error)) }
            guard let file = issuer.console?.secretFile else {
                return exchange(grant, at: entrance, secret: nil, issuer, completion: completion)
            }
            verifier.port.readSecret(in: file) { [self] result in
                switch result {
                case .success(let secret): exchange(grant, at: entrance, secret: secret, issuer, completion: completion)
                case .failure(let error):
                    let reason: String = "the node cannot read its client secret"
                    completion(.failure(report(KeySetFetch.Failure(reason: reason, detail: "\(error)"), issuer)))
                }
            }
        }
    }

    private func exchange(
        _ grant: Grant,
        at entrance: Entrance,
        secret: String?,
        _ issuer: IssuerSettings,
        completion: @escaping Completion<String>
    ) {
        var fields: [(String, String)] = [
            ("grant_type", "authorization_code"), ("code", grant.code), ("redirect_uri", grant.redirectURL),
            ("code_verifier", grant.verifier),
        ]
        var headers: [HTTPField] = [
            HTTPField("content-type", "application/x-www-form-urlencoded"), HTTPField("accept", "application/json"),
            HTTPField("user-agent", "Busbar"),
        ]
        if let secret, !entrance.wantsSecretInForm {
            let pair: String = "\(PercentEncoding.encode(entrance.clientID)):\(PercentEncoding.encode(secret))"
            headers.append(HTTPField("authorization", "Basic \(Base64.encode(Array(pair.utf8)))"))
        } else {
            fields.append(("client_id", entrance.clientID))
            if let secret { fields.append(("client_secret", secret)) }
        }
        let form: [UInt8] = Array(fields.map { "\($0)=\(PercentEncoding.encode($1))" }.joined(separator: "&").utf8)
        guard let request = HTTPClientRequest(method: "POST", url: entrance.tokenURL, headers: headers, body: form)
        else { preconditionFailure("an entrance has a valid URL") }
        // The bearer token is for the provider's documents. Here, the client has credentials of its own.
        var settings: IssuerSettings = issuer
        settings.tokenFile = nil
        verifier.port.fetch(request, settings: settings, permit: nil) { [self] result in
            completion(Result { () throws(WebIdentityFailure) in try token(in: result, from: issuer) })
        }
    }

    private func token(in result: Result<HTTPResponse, HTTPClientFailure>, from issuer: IssuerSettings)
        throws(WebIdentityFailure) -> String
    {
        let response: HTTPResponse = try result.mapError {
            let reason: String = "the request for the token failed (\($0.kind.rawValue))"
            return report(KeySetFetch.Failure(reason: reason, detail: $0.message), issuer)
        }.get()
        let body: JSONObject = JSONObject(untrusted: response.body, maximumDepth: 32) ?? [:]
        if response.status == 200, let token = body["id_token"]?.string {
            guard token.utf8.count <= 20_000 else {
                throw .invalid("The token has more than 20,000 bytes. The provider must send fewer groups.")
            }
            return token
        }
        let code: String = body["error"]?.string ?? ""
        if code == "invalid_grant" { throw .invalid("The provider has refused the code. It may be used or too old.") }
        let reason: String =
            switch response.status {
            case 200: "its response has no ID token"
            case _ where code == "invalid_client", 401: "it refuses the console's client ID or secret"
            default: "the request for the token got status \(response.status)"
            }
        let detail: String = String("\(code) \(body["error_description"]?.string ?? "")".prefix(300))
        throw report(KeySetFetch.Failure(reason: reason, detail: detail), issuer)
    }

    private func report(_ failure: KeySetFetch.Failure, _ issuer: IssuerSettings) -> WebIdentityFailure {
        let fields: [String: String] = ["issuer": issuer.url, "reason": failure.reason, "detail": failure.detail]
        let message: String = "people cannot sign in through the identity provider"
        verifier.router.notice(.service(ServiceNotice(kind: "sign-in", .warning, message, fields: fields)))
        return .unreachable("The identity provider cannot be used: \(failure.reason).")
    }
}
