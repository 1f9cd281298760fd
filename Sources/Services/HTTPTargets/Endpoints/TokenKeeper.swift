import Delivery
import EventModel
import KeyManagement
import Router
import SansIO
import ServiceKit

/// Fetches the tokens of OAuth connections, keeps them in memory, and renews them (spec: control §11.4).
final class TokenKeeper {
    /// The value of an `Authorization` header.
    typealias Completion = (Result<HTTPField, DeliveryFailure>) -> Void

    struct Token {
        /// The sealed secret for which the token was given. A changed connection needs a new token.
        var secret: String?
        var field: HTTPField
        /// When the token is replaced; nil if the server did not say when it ends.
        var renewal: Timestamp?
    }

    private unowned let endpoints: Endpoints
    private(set) var tokens: [ResourceKey: Token] = [:]
    /// The method that got the last token of a connection, with the sealed secret of that time.
    private var accepted: [ResourceKey: (secret: String?, method: ClientAuthentication)] = [:]
    /// Who waits for the token of a connection, by its ARN: a new connection of the same name gets no token of the old one.
    private var waiting: [String: [Completion]] = [:]
    /// The next attempts to authorize connections without a token.
    private var retries: [ResourceKey: TimerToken] = [:]
    /// Shared by those who have waited for the same token.
    private(set) var round: Clearance.Round = Clearance.Round()
    private var context: RouterContext { endpoints.context }

    /// A token is renewed this many seconds before its end, or after half of its life if that is later. Otherwise each delivery
    /// would fetch a token from a server whose tokens live for a minute.
    private static let reserve = 60.0
    private static let timeout = Duration.seconds(10)
    /// Seconds between the attempts to get a first token; the last number repeats. Clients wait up to two minutes for it.
    private static let delays: [Int64] = [1, 3, 10, 20, 60, 300, 600]
    /// The same after the server has refused the client.
    static let delaysOfRefused: [Int64] = [300, 900, 3_600]

    init(_ endpoints: Endpoints) { self.endpoints = endpoints }

    /// Completes with a valid token, which is fetched if there is none.
    func token(of key: ResourceKey, _ connection: Connection, completion: @escaping Completion) {
        if let token = tokens[key], token.secret == connection.sealed,
            token.renewal.map({ context.clock.now < $0 }) ?? true
        {
            return completion(.success(token.field))
        }
        let arn = connection.arn(key)
        if waiting[arn] != nil {
            waiting[arn]?.append(completion)
            return
        }
        waiting[arn] = [completion]
        fetch(key, connection) { [self] result in
            if case .failure(let failure) = result, !failure.isRetryable, isCurrent(key, connection) {
                endpoints.note(.deauthorized, failure.message.exposed(for: .noPayload), of: key, version: connection)
                authorizeLater(key, connection)
            }
            round = Clearance.Round()
            for completion in waiting.removeValue(forKey: arn) ?? [] { completion(result) }
        }
    }

    /// Forgets a token that a destination has refused, unless there is a newer one.
    func forget(_ refused: HTTPField, of key: ResourceKey) {
        if tokens[key]?.field == refused { tokens[key] = nil }
    }

    /// Forgets the token of a connection, which may be from a server that its account may no longer reach.
    func forget(_ key: ResourceKey) { tokens[key] = nil }

    /// Forgets what a connection has no use for after a change: all of it if it was deleted or its account has left the cell.
    func release(_ key: ResourceKey) {
        let isHosted = context.catalog.state.accounts.contains(key.account)
        let connection = isHosted ? endpoints.connection(key) : nil
        if connection?.sealed != tokens[key]?.secret || connection?.state == .deauthorized { tokens[key] = nil }
        if connection?.sealed != accepted[key]?.secret { accepted[key] = nil }
        if connection?.sealed == nil, let timer = retries.removeValue(forKey: key) { context.clock.cancel(timer) }
    }

    /// Gets the first token of a connection, and notes whether the connection is authorized. Goes on until it is, or until the
    /// connection changes. `attempt` counts the failures before.
    func authorize(_ key: ResourceKey, _ connection: Connection, attempt: Int = 0) {
        if let timer = retries.removeValue(forKey: key) { context.clock.cancel(timer) }
        fetch(key, connection) { [self] result in
            guard isCurrent(key, connection), let state = endpoints.connection(key)?.state else { return }
            switch result {
            case .success: endpoints.note(.authorized, nil, of: key, version: connection)
            case .failure(let failure) where failure.isRetryable:
                if state == .authorizing {
                    endpoints.note(.authorizing, failure.message.exposed(for: .noPayload), of: key, version: connection)
                }
                let pause = min(failure.retryAfter ?? .zero, .seconds(600))
                authorizeLater(key, connection, Self.delays, attempt: attempt, atLeast: pause)
            case .failure(let failure):
                endpoints.note(.deauthorized, failure.message.exposed(for: .noPayload), of: key, version: connection)
                let former = state == .deauthorized ? attempt : 0
                authorizeLater(key, connection, Self.delaysOfRefused, attempt: former)
            }
        }
    }

    /// Tries to authorize a connection again after a while.
    func authorizeLater(
        _ key: ResourceKey,
        _ connection: Connection,
        _ delays: [Int64] = TokenKeeper.delaysOfRefused,
        attempt: Int = 0,
        atLeast pause: Duration = .zero
    ) {
        let longest = delays[min(attempt, delays.count - 1)] * 1_000
        // Connections that failed together do not come back together.
        let random = Int64(context.generator.next() % UInt64(longest / 2))
        if let timer = retries[key] { context.clock.cancel(timer) }
        retries[key] = context.clock.schedule(
            after: max(pause, .milliseconds(longest - random)),
            for: .account(key.account)
        ) { [weak self] in
            guard let self else { return }
            retries[key] = nil
            // The connection is authorized anew when its account goes on.
            guard isCurrent(key, connection), !context.isPaused(key.account) else { return }
            authorize(key, connection, attempt: attempt + 1)
        }
    }

    /// Whether a connection still has the credentials that it had.
    private func isCurrent(_ key: ResourceKey, _ connection: Connection) -> Bool {
        guard context.catalog.state.accounts.contains(key.account), let current = endpoints.connection(key) else {
            return false
        }
        return current.uuid == connection.uuid && current.sealed == connection.sealed && current.sealed != nil
    }

    /// Tries the methods of client authentication in turn, beginning with the one that worked last.
    private func fetch(_ key: ResourceKey, _ connection: Connection, completion: @escaping Completion) {
        let missing = DeliveryFailure.permanent("NO_PERMISSIONS", "The connection has no credentials.")
        // A call that has waited may belong to a deleted connection, whose name another one has now.
        guard let current = endpoints.connection(key), current.uuid == connection.uuid, current.sealed != nil else {
            return completion(.failure(missing))
        }
        if let bound = current.boundKey, let fault = context.keys.fault(of: bound, forConnection: key) {
            return completion(.failure(DeliveryFailure(fault)))
        }
        guard let credentials = endpoints.credentials(of: key) else {
            return completion(
                .failure(.misconfigured("The node's sealing key does not open the connection's secrets."))
            )
        }
        guard case .client(let client) = credentials.authorization else { return completion(.failure(missing)) }
        let known = accepted[key]?.method
        let methods = client.authentications.filter { $0 == known } + client.authentications.filter { $0 != known }
        func attempt(_ index: Int, after earlier: Refused?) {
            send(client.request(methods[index]), key, connection, credentials.secrets) { [self] result in
                switch result {
                case .success(let token):
                    if isCurrent(key, connection) {
                        tokens[key] = token
                        accepted[key] = (connection.sealed, methods[index])
                    }
                    completion(.success(token.field))
                case .failure(let refused):
                    var reported = refused
                    if let earlier, known != nil || earlier.kind >= refused.kind { reported = earlier }
                    guard index + 1 < methods.count, refused.kind != .unavailable, isCurrent(key, connection) else {
                        return completion(.failure(reported.failure))
                    }
                    attempt(index + 1, after: reported)
                }
            }
        }
        attempt(0, after: nil)
    }

    private struct Refused: Error {
        var kind: TokenRefusal
        var failure: DeliveryFailure
    }

    private func send(
        _ request: HTTPClientRequest?,
        _ key: ResourceKey,
        _ connection: Connection,
        _ secrets: SecretTexts,
        completion: @escaping (Result<Token, Refused>) -> Void
    ) {
        let refuse = { (kind: TokenRefusal, failure: DeliveryFailure) in
            completion(.failure(Refused(kind: kind, failure: failure)))
        }
        guard var request else {
            let text = "The AuthorizationEndpoint of the connection is no valid URL."
            return refuse(.unavailable, .permanent("INVALID_PARAMETER", text))
        }
        // Each connection fetches one token at a time, so each request can be a caller.
        request.caller = endpoints.http.newCaller(of: key.account)
        var call = TargetCall(request)
        call.secrets = secrets
        let client: any HTTPClientPort
        do throws(DeliveryFailure) {
            client = try endpoints.http.client(for: &call, of: key.account)
        } catch {
            // The operator may yet allow the server, so the connection is not deauthorized.
            var failure: DeliveryFailure = error
            failure.isRetryable = true
            failure.message = failure.message.prefixed(by: "No token: ")
            return refuse(.unavailable, failure)
        }
        client.send(
            request,
            timeout: Self.timeout,
            maximumResponseBytes: call.maximumResponseBytes
        ) { [self, call] result in
            switch AnswerRules.outcome(of: result, to: call, isStrict: endpoints.http.isStrict, now: context.clock.wall)
            {
            case .failed(var failure):
                let kind = TokenRefusal(result)
                failure.isRetryable = kind != .invalidClient
                failure.message = failure.message.prefixed(by: "No token: ")
                refuse(kind, failure)
            case .settled, .delivered, .discarded:
                guard case .success(let response) = result, let token = read(response, for: connection) else {
                    let text = "No token: \(call.request.authority) responded without an access_token."
                    return refuse(.other, DeliveryFailure(code: "NO_PERMISSIONS", message: text, isRetryable: true))
                }
                completion(.success(token))
            }
        }
    }

    private func read(_ response: HTTPResponse, for connection: Connection) -> Token? {
        guard let object = JSONObject(untrusted: response.body),
            let token = object["access_token"]?.string, !token.isEmpty,
            token.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F })
        else { return nil }
        let type = object["token_type"]?.string ?? ""
        // Servers write the type in any case, and some destinations take only this one.
        let scheme = type.isEmpty || type.lowercased() == "bearer" ? "Bearer" : type
        // Some servers write 0 for a token that does not end. One that has ended is replaced once a destination refuses it.
        let seconds = object["expires_in"]?.double ?? object["expires_in"]?.string.flatMap(Double.init)
        let life = seconds.flatMap { $0 > 0 ? min($0, 1e9) : nil }
        return Token(
            secret: connection.sealed,
            field: HTTPField("authorization", "\(scheme) \(token)"),
            renewal: life.map { context.clock.now + .milliseconds(Int64(max($0 - Self.reserve, $0 / 2) * 1_000)) }
        )
    }
}
