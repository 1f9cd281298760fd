import AWSWire
import Authorization
import EventModel
import Router
import SansIO
import Sessions
import SigV4

/// The steps at the role's cell, whoever calls: the trust policy, the role's limits, and the credentials.
struct SessionGrant {
    unowned let router: EventRouter
    let issuer: SessionIssuer
    let webIdentities: WebIdentityVerifier
    let digest: any SigV4Digest

    /// Either throws or responds once.
    func run(
        _ request: SessionRequest,
        action: String,
        by caller: TrustCaller,
        in call: APICall,
        keys: ConditionValues = [],
        respond: @escaping (APIResult) -> Void
    ) throws(AWSError) {
        let (decider, arn, region) = (router.decider, request.roleARN, call.region)
        for action in [action] + request.furtherActions {
            let question = TrustRequest(action, on: arn, origin: call.origin, keys: request.context + keys)
            let verdict = decider.decideTrust(caller, question, work: call.work)
            // A caller may learn what its own policies say, but nothing about the role.
            if !verdict.isAllowed, case .local(let subject) = caller {
                try decider.decideOwnPolicies(of: subject, question, work: call.work).require()
            }
            try verdict.require()
        }
        guard let role = decider.role(arn) else { throw AWSError(.roleDeleted) }
        try check(request, against: role, work: call.work)
        issuer.issue(request.claims, of: role, in: region, digest: digest) { result in
            respond(result.map { Self.output($0, region: region) }.mapError { AWSError($0) })
        }
    }

    func refuseRootIfStrict(_ caller: Caller) throws(AWSError) {
        if router.isStrict, PolicyDecider.isRoot(caller.arn) {
            throw .denied("Roles may not be assumed by root accounts.")
        }
    }

    private func check(_ request: SessionRequest, against role: RoleFacts, work: WorkBudget) throws(AWSError) {
        let claims = request.claims
        guard !request.isChained || claims.seconds <= 3_600 else {
            throw .invalid(
                "The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining."
            )
        }
        guard claims.seconds <= role.maximumSessionSeconds else {
            throw .invalid("The requested DurationSeconds exceeds the MaxSessionDuration set for this role.")
        }
        if let policy = claims.policy, let fault = router.decider.fault(inSessionPolicy: policy, work: work) {
            throw .malformedPolicy("The session policy is not valid: \(fault)")
        }
        if let arn = claims.policyARNs.first(where: { !router.decider.hasManagedPolicy($0, in: role.account) }) {
            throw .malformedPolicy("Policy \(arn) does not exist in the role's account.")
        }
    }

    private static func output(_ credentials: SessionCredentials, region: String) -> JSONObject {
        let user = Caller(credentials.session, partition: ARN.partition(of: region))
        var output: JSONObject = [
            "Credentials": .object([
                "AccessKeyId": .string(credentials.accessKeyID), "SecretAccessKey": .string(credentials.secret),
                "SessionToken": .string(credentials.token),
                "Expiration": .string(CivilTime(credentials.expiresAt).iso8601),
            ]),
            "AssumedRoleUser": .object(["AssumedRoleId": .string(user.userID), "Arn": .string(user.arn)]),
            "PackedPolicySize": .integer(credentials.percentUsed),
        ]
        output["SourceIdentity"] = credentials.session.sourceIdentity.map(JSONValue.string)
        return output
    }
}
