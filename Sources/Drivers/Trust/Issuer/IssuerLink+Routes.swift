import EventModel
import SansIO

extension IssuerLink {
    /// Translates the messages of enrolled cells and edges for the ``Issuer``.
    func serveIssuer(issuesNodes: Bool) {
        serve(CredentialSet.path, to: AuthorityKind.allCases) { [weak self] caller, body, respond in
            do {
                guard let issuer = self?.issuer, let role = issuer.role(of: caller),
                    let set = CredentialSet(untrustedJSON: body)
                else { throw JoinFailure("the request is malformed") }
                try issuer.register(set, by: caller, role) { result in
                    respond(Self.response(result.map(CredentialSet.Response.init)))
                }
            } catch {
                respond(TrustRefusal(of: error).response)
            }
        }
        guard issuesNodes else { return }
        serve(InvitationOrder.path) { [weak self] caller, body, respond in
            guard let issuer = self?.issuer, let order = InvitationOrder(untrustedJSON: body) else {
                return respond(TrustRefusal("the issuing cell does not know this request; upgrade it").response)
            }
            issuer.take(order, from: caller) { respond(Self.response($0)) }
        }
        serve(GrantRequest.path) { [weak self] caller, body, respond in
            guard let issuer = self?.issuer else { return respond(HTTPResponse(status: 503)) }
            issuer.answer(GrantRequest(untrustedJSON: body), from: caller.cell) { respond(Self.response(.success($0))) }
        }
    }

    private static func response<Body: JSONRecord>(_ result: Result<Body, any Error>) -> HTTPResponse {
        switch result {
        case .success(let body): HTTPResponse(status: 200, body: body.jsonBytes)
        case .failure(let error): TrustRefusal(of: error).response
        }
    }
}
