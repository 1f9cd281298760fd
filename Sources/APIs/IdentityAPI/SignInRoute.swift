import AWSWire
import EventModel
import IAM
import SansIO
import Sessions

/// `POST /console/sign-in`. Without a body, it tells where to send the browser. With a code, it returns the ID token and the
/// person's teams. It issues no session: the browser then calls AssumeRoleWithWebIdentity.
struct SignInRoute {
    private static let target: String = "/console/sign-in"
    private static let maximumBytes: Int = 16 << 10

    let provider: ConsoleProvider
    let teams: TeamFinder

    /// Without `served`, the route only refuses.
    static func route(to served: SignInRoute?) -> CustomRoute {
        CustomRoute {
            $0.target.utf8.count == target.utf8.count && $0.target == target && $0.method == "POST"
        } handle: { _, request, reply, _ in
            guard let served else { return reply.send(refusal(AWSError(.serviceUnavailable, "The node is starting."))) }
            served.handle(request) { reply.send($0) }
        } refusal: { error, _ in
            refusal(error)
        }
    }

    private func handle(_ request: HTTPRequest, respond: @escaping (HTTPResponse) -> Void) {
        let address: String = request.connection.remoteAddress
        if request.body.isEmpty, request.fault == nil { return describe(to: address, respond: respond) }
        guard request.body.count <= Self.maximumBytes,
            let grant = JSONObject(untrusted: request.body, maximumDepth: 2).flatMap(ConsoleProvider.Grant.init)
        else { return respond(Self.refusal(.invalid("The body needs code, verifier, nonce and redirectUri."))) }
        let issuer: String = provider.issuer?.url ?? ""
        provider.redeem(grant, from: address) { [teams] result in
            switch result {
            case .failure(let failure): respond(Self.refusal(AWSError(failure)))
            case .success(let (token, identity)):
                teams.find(identity, of: issuer) { offers, isComplete in
                    let body: JSONObject = [
                        "token": .string(token), "person": .string(identity.person),
                        "subject": .string(identity.subject),
                        "groups": JSONValue(texts: WebIdentity.texts(identity.claims["groups"])),
                        "teams": .array(offers.map { .object($0.json) }), "isComplete": .bool(isComplete),
                    ]
                    respond(Self.response(body))
                }
            }
        }
    }

    private func describe(to address: String, respond: @escaping (HTTPResponse) -> Void) {
        guard let issuer = provider.issuer?.url else { return respond(Self.response([:])) }
        provider.entrance(from: address) { result in
            var body: JSONObject = ["issuer": .string(issuer)]
            switch result {
            case .failure(let failure): body["fault"] = .string(AWSError(failure).message)
            case .success(let entrance):
                body["url"] = .string(entrance.authorizationURL)
                body["clientId"] = .string(entrance.clientID)
                body["scope"] = .string(entrance.scopes.joined(separator: " "))
                body["signOutUrl"] = entrance.signOutURL.map(JSONValue.string)
            }
            respond(Self.response(body))
        }
    }

    private static func refusal(_ error: AWSError) -> HTTPResponse {
        response(["__type": .string(error.kind.code), "message": .string(error.message)], status: error.kind.status)
    }

    private static func response(_ body: JSONObject, status: Int = 200) -> HTTPResponse {
        let headers: [HTTPField] = [
            HTTPField("content-type", "application/json"), HTTPField("cache-control", "no-store"),
            HTTPField("x-content-type-options", "nosniff"),
        ]
        return HTTPResponse(status: status, headers: headers, body: JSONValue.object(body).bytes)
    }
}
