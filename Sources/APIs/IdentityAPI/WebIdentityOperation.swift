import AWSWire
import Authorization
import EventModel
import IAM
import Router
import SansIO
import Sessions

/// AssumeRoleWithWebIdentity (spec: sts §3).
struct WebIdentityOperation {
    private static let action: String = "sts:AssumeRoleWithWebIdentity"
    /// The prefix of the claims by which an issuer shapes the session.
    private static let namespace: String = "https://aws.amazon.com/"

    let grant: SessionGrant

    func run(_ call: APICall, respond: @escaping (APIResult, WebIdentityUser?) -> Void) {
        guard let token = call.input["WebIdentityToken"]?.string, (4...20_000).contains(token.utf8.count) else {
            return respond(.failure(.invalid("WebIdentityToken must have 4 to 20000 characters.")), nil)
        }
        grant.webIdentities.verify(token, for: call.caller.account, from: call.sourceAddress) { result in
            switch result {
            case .failure(let failure): respond(.failure(AWSError(failure)), nil)
            case .success(let identity):
                let user = WebIdentityUser(
                    provider: identity.providerARN,
                    audience: identity.audience,
                    subject: identity.subject
                )
                do throws(AWSError) {
                    try assume(call, as: identity) { respond($0, user) }
                } catch {
                    respond(.failure(error), user)
                }
            }
        }
    }

    private func assume(_ call: APICall, as identity: WebIdentity, respond: @escaping (APIResult) -> Void)
        throws(AWSError)
    {
        var input = try Self.input(call.input, with: identity.claims)
        // The audit log names the person by the session, so the caller must not choose that name.
        if input["RoleArn"]?.string.flatMap(grant.router.decider.role).map({ Team.owns(role: $0.arn) }) == true {
            input["RoleSessionName"] = .string(identity.person)
        }
        var request = try SessionRequest(input, assumedBy: "\(identity.subject) of \(identity.providerARN)")
        request.claims.conditions = identity.sessionContext.flatMap { key, values in
            values.map { Tag(key: key, value: $0) }
        }
        if let limit = identity.claims[Self.namespace + "session_duration"] {
            guard let seconds = limit.integer ?? limit.string.flatMap({ Int($0) }), seconds > 0 else {
                throw Self.malformed("session_duration")
            }
            request.claims.seconds = min(request.claims.seconds, seconds)
        }
        let roles = identity.claims[Self.namespace + "roles"].map {
            WebIdentity.texts($0).flatMap { $0.split(separator: ";") }
        }
        guard request.account == call.caller.account, roles?.contains(request.roleARN[...]) ?? true else {
            throw .denied("Not authorized to perform \(Self.action)")
        }
        let context = identity.trustContext + [("sts:RoleAuthorizedByIdp", ["\(roles != nil)"])]
        let caller = TrustCaller.federated(providerARN: identity.providerARN)
        try grant.run(request, action: Self.action, by: caller, in: call, keys: context) { result in
            guard case .success(var output?) = result else { return respond(result) }
            output["SubjectFromWebIdentityToken"] = .string(identity.subject)
            output["Provider"] = .string(identity.providerARN)
            output["Audience"] = .string(identity.audience)
            respond(.success(output))
        }
    }

    /// The request with the fields that only the issuer may set. The caller's own values for them never count.
    private static func input(_ sent: JSONObject, with claims: JSONObject) throws(AWSError) -> JSONObject {
        var input = sent
        input["ExternalId"] = nil
        input["RoleSessionName"] = claims[namespace + "role_session_name"] ?? sent["RoleSessionName"]
        input["SourceIdentity"] = claims[namespace + "source_identity"]
        guard let nested = (claims[namespace + "tags"] ?? .object([:])).object,
            var fields = (nested["principal_tags"] ?? .object([:])).object?.members
        else { throw malformed("tags") }
        // The flattened form is for issuers that cannot nest claims.
        let flat = namespace + "tags/principal_tags/"
        for claim in claims.members where claim.key.hasBytePrefix(flat) {
            fields.append(.init(key: String(Substring(claim.key.utf8.dropFirst(flat.utf8.count))), value: claim.value))
        }
        var tags: [Tag] = []
        for field in fields {
            let values = WebIdentity.texts(field.value)
            guard values.count == 1 else { throw malformed("tags") }
            tags.append(Tag(key: field.key, value: values[0]))
        }
        input["Tags"] = tags.fields
        input["TransitiveTagKeys"] = nested["transitive_tag_keys"] ?? claims[namespace + "tags/transitive_tag_keys"]
        return input
    }

    private static func malformed(_ claim: String) -> AWSError {
        AWSError(WebIdentityFailure.invalid("The claim \(namespace)\(claim) is not valid."))
    }
}
