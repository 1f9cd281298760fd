import Authorization
import EventModel
import SansIO

/// Fetches the discovery document of an issuer, then the key set that it names (OpenID Connect Discovery §4).
struct KeySetFetch {
    struct Failure: Error {
        /// For the client, who may be anyone.
        var reason: String
        /// For the log.
        var detail: String = ""
    }

    let issuer: String
    let account: AccountID
    let settings: IssuerSettings?
    let port: any WebIdentityPort
    let networks: NetworkAccess

    func run(completion: @escaping (Result<WebKeySet, Failure>) -> Void) {
        discover { result in
            switch result.flatMap({ Self.url("jwks_uri", in: $0) }) {
            case .failure(let failure): completion(.failure(failure))
            case .success(let url): get(url, "the key set") { completion($0.flatMap(Self.keySet)) }
            }
        }
    }

    func discover(completion: @escaping (Result<JSONObject, Failure>) -> Void) {
        let base = issuer.hasSuffix("/") ? issuer.dropLast() : issuer[...]
        get("\(base)/.well-known/openid-configuration", "the discovery document") { completion($0.flatMap(document)) }
    }

    private func document(_ body: [UInt8]) -> Result<JSONObject, Failure> {
        let document: JSONObject = JSONObject(untrusted: body, maximumDepth: 32) ?? [:]
        return Self.url("jwks_uri", in: document).flatMap { _ in
            guard document["issuer"]?.string?.utf8.elementsEqual(issuer.utf8) == true else {
                return .failure(Failure(reason: "the discovery document names another issuer"))
            }
            return .success(document)
        }
    }

    private static func url(_ name: String, in document: JSONObject) -> Result<String, Failure> {
        guard let url = document[name]?.string, url.utf8.count <= 2_048 else {
            return .failure(Failure(reason: "the discovery document has no valid \(name)"))
        }
        return .success(url)
    }

    private static func keySet(_ body: [UInt8]) -> Result<WebKeySet, Failure> {
        WebKeySet(parsing: body).map { .success($0) } ?? .failure(Failure(reason: "the key set is not valid"))
    }

    private func get(_ url: String, _ name: String, completion: @escaping (Result<[UInt8], Failure>) -> Void) {
        let headers = [
            HTTPField("accept", "application/json, application/jwk-set+json"), HTTPField("user-agent", "Busbar"),
        ]
        guard var request = HTTPClientRequest(method: "GET", url: url, headers: headers), request.scheme == .https
        else {
            return completion(.failure(Failure(reason: "\(name) has no https URL")))
        }
        // Targets count their callers from 1.
        request.caller = HTTPCaller(account: account.number, number: .max)
        let hasRules: Bool = settings == nil && networks.hasRules(for: account)
        let permit: NetworkPermit? = hasRules ? networks.permit(to: ChosenServer(request), for: account) : nil
        if let permit, let text: String = permit.limitText, !permit.mayReach(request.host) {
            // The client may be anyone, so only the log names the limit.
            let reason: String = "the request for \(name) failed (\(HTTPClientFailure.Kind.addressNotAllowed.rawValue))"
            return completion(.failure(Failure(reason: reason, detail: "\(request.authority) \(text)")))
        }
        port.fetch(request, settings: settings, permit: permit) { result in
            switch result {
            case .success(let response) where response.status == 200: completion(.success(response.body))
            case .success(let response):
                completion(.failure(Failure(reason: "the request for \(name) got status \(response.status)")))
            case .failure(let failure):
                let reason = "the request for \(name) failed (\(failure.kind.rawValue))"
                completion(.failure(Failure(reason: reason, detail: failure.message)))
            }
        }
    }
}
