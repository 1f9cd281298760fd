import Authorization
import EventModel
import Router
import SansIO

/// Verifies web identity tokens against the providers of an account.
///
/// Anyone can send a token, so this work counts for no account's quotas. It has limits of its own, and verifies one token in
/// each turn of the shard.
package final class WebIdentityVerifier {
    package typealias Completion = (Result<WebIdentity, WebIdentityFailure>) -> Void

    /// The issuers that the operator has configured. A change discards all fetched keys.
    package var issuers: [IssuerSettings] = [] {
        didSet { if issuers != oldValue { cache = makeCache() } }
    }

    unowned let router: EventRouter
    let port: any WebIdentityPort
    private let networks: NetworkAccess
    private lazy var cache: KeySetCache = makeCache()
    /// The client addresses of the open calls.
    private var open: [AccountID: [String]] = [:]
    private var openCount: Int = 0

    private static let maximumPerAddress: Int = 64
    private static let maximumPerAccount: Int = 256
    private static let maximumOpen: Int = 1_024
    /// What each account may have open even beyond ``maximumOpen``.
    private static let reservedPerAccount: Int = 4

    package init(_ router: EventRouter, port: any WebIdentityPort, networks: NetworkAccess) {
        self.router = router
        self.port = port
        self.networks = networks
    }

    /// `known` replaces the providers of the account.
    package func verify(
        _ text: String,
        for account: AccountID,
        from address: String,
        by known: IdentityProvider? = nil,
        completion: @escaping Completion
    ) {
        let token: WebToken
        do throws(WebIdentityFailure) {
            token = try WebToken(parsing: text)
            _ = try provider(of: token, in: account, known)
        } catch {
            return completion(.failure(error))
        }
        guard begin(account, address) else { return completion(.failure(.throttled)) }
        let check: KeySetCache.Completion = { [weak self] keys in
            let owner: WorkOwner = known == nil ? .account(account) : .node
            self?.router.clock.yield(for: owner, as: "AssumeRoleWithWebIdentity") { [weak self] in
                guard let self else { return }
                end(account, address)
                completion(
                    Result { () throws(WebIdentityFailure) in try identity(of: token, in: account, known, keys) }
                )
            }
        }
        let settings = issuers.first { $0.url == token.issuer }
        if let keys = settings?.keys { return check(.success(keys)) }
        cache.keys(for: token, using: fetch(from: token.issuer, settings, for: account), completion: check)
    }

    func fetch(from issuer: String, _ settings: IssuerSettings?, for account: AccountID) -> KeySetFetch {
        KeySetFetch(issuer: issuer, account: account, settings: settings, port: port, networks: networks)
    }

    private func provider(of token: WebToken, in account: AccountID, _ known: IdentityProvider?)
        throws(WebIdentityFailure) -> IdentityProvider
    {
        if let known {
            guard known.issuer == token.issuer else { throw .invalid("The token names another issuer.") }
            return known
        }
        guard let provider = router.decider.identityProvider(issuer: token.issuer, of: account) else {
            throw .invalid("No OpenIDConnect provider found in your account for \(token.issuer)")
        }
        return provider
    }

    private func identity(
        of token: WebToken,
        in account: AccountID,
        _ known: IdentityProvider?,
        _ keys: Result<WebKeySet, KeySetFetch.Failure>
    ) throws(WebIdentityFailure) -> WebIdentity {
        let missing = "Couldn't retrieve verification key from your identity provider"
        let set = try keys.mapError { WebIdentityFailure.unreachable("\(missing): \($0.reason)") }.get()
        let candidates = set.candidates(for: token)
        guard !candidates.isEmpty else { throw .invalid("\(missing): no key matches the token's kid and algorithm") }
        guard candidates.contains(where: { port.isSigned(token, with: $0) }) else {
            throw .invalid("The token's signature is not valid.")
        }
        // The provider may have changed while the keys were fetched.
        let identity = try WebIdentity(
            token.claims,
            provider: try provider(of: token, in: account, known),
            now: router.now
        )
        // For STS, `azp` replaces `aud`. But a token that the console has obtained for another party signs nobody in (OpenID Connect Core §3.1.3.7).
        let isForConsole: Bool = issuers.contains { $0.url == token.issuer && $0.console?.id == identity.audience }
        guard !isForConsole || WebIdentity.texts(token.claims["aud"]).contains(identity.audience) else {
            throw .invalid("Incorrect token audience")
        }
        return identity
    }

    func begin(_ account: AccountID, _ address: String) -> Bool {
        let addresses = open[account] ?? []
        let limit = openCount < Self.maximumOpen ? Self.maximumPerAccount : Self.reservedPerAccount
        guard addresses.count < limit, addresses.count(where: { $0 == address }) < Self.maximumPerAddress else {
            return false
        }
        open[account] = addresses + [address]
        openCount += 1
        return true
    }

    func end(_ account: AccountID, _ address: String) {
        if let index = open[account]?.firstIndex(of: address) { open[account]?.remove(at: index) }
        if open[account]?.isEmpty == true { open[account] = nil }
        openCount -= 1
    }

    private func makeCache() -> KeySetCache {
        let cache = KeySetCache(clock: router.clock)
        cache.onFailure = { [weak self] fetch, failure in
            let fields = [
                "account": "\(fetch.account)", "issuer": fetch.issuer, "reason": failure.reason,
                "detail": failure.detail,
            ]
            let message = "the keys of an identity provider cannot be fetched"
            self?.router.notice(.service(ServiceNotice(kind: "key set", .warning, message, fields: fields)))
        }
        return cache
    }
}
