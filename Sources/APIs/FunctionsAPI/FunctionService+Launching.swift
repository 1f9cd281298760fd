import AWSWire
import Authorization
import EventModel
import Functions
import Router
import SansIO
import Sessions
import StorePorts

/// What a worker needs to start deployed code.
///
/// `lambda:RunFunction` alone yields only events. Code and variables also need `lambda:GetFunction`, and the role's session needs
/// `iam:PassRole`, like any other way to run code with a role.
extension FunctionService {
    func addLaunchOperations() {
        addChange("LaunchFunction", RESTBinding("POST", Self.place + "/launch")) {
            [unowned self] call, respond throws(AWSError) in try launch(call, respond)
        }
        let code = RESTBinding("POST", Self.place + "/code")
        addChange("GetCodePart", code) { [unowned self] call, respond throws(AWSError) in try codePart(call, respond) }
    }

    private func requestedVersion(_ call: APICall, _ checker: inout ConstraintChecker) throws(AWSError) -> (
        FunctionReference, name: String, FunctionVersion
    ) {
        let name = checker.string("Version", length: 1...32, pattern: .functionVersion) ?? FunctionVersion.latest
        let address = try ownFunction(call, &checker)
        _ = try wholeFunction(call, "GetFunction", &checker)
        let reference = FunctionReference(address, qualifier: name)
        // Workers run all versions, so the function's permission suffices. A Deny on the version still holds.
        try ask(call, "lambda:GetFunction", router.resources.function(reference).resource, needsAllow: false)
        _ = try deployment(of: address)
        guard let (_, version) = router.catalog.state.version(reference) else { throw .missingFunction(reference) }
        return (reference, name, version)
    }

    private func launch(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let (reference, name, version) = try requestedVersion(call, &checker)
        var output = version.configuration(reference)
        output["LaunchId"] = .string(router.functions.launchID(name, version))
        // A placeholder role has all rights of its account, so it gets no session.
        guard let role = router.decider.role(version.role) else { return respond(.success(output)) }
        try checkRole(version.role, of: reference.function, call)
        let claims = SessionClaims(
            name: reference.function.name,
            seconds: RoleFacts.defaultSessionSeconds,
            assumedBy: call.caller.arn
        )
        router.sessions.issue(claims, of: role, digest: try inspector.digest) { result in
            switch result {
            case .success(let session):
                output["Credentials"] = .object([
                    "AccessKeyId": .string(session.accessKeyID), "SecretAccessKey": .string(session.secret),
                    "SessionToken": .string(session.token), "Seconds": .integer(claims.seconds),
                ])
                respond(.success(output))
            case .failure(.key(let error)): respond(.failure(AWSError(DeploymentFault(error), of: reference.function)))
            case .failure: respond(.failure(AWSError(.functionFailure, "No session of \(role.arn) can be issued now.")))
            }
        }
    }

    private func codePart(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let index = checker.integer("Part", required: true, range: 0...1_000_000) ?? 0
        let hash = checker.string("CodeSha256", required: true)
        let (reference, _, version) = try requestedVersion(call, &checker)
        let replaced = AWSError(
            .functionConflict,
            "The code of \(reference.arn) was replaced, or has no part \(index)."
        )
        guard version.code.sha256 == hash else { throw replaced }
        router.functionCode.read(part: index, of: version.code.id, function: reference.function) { result in
            switch result {
            case .success(let bytes?): respond(.success(["Bytes": .string(Base64.encode(bytes))]))
            case .success(nil): respond(.failure(replaced))
            case .failure(let error):
                respond(.failure(AWSError(.functionFailure, "The code cannot be read: \(error.reason)")))
            }
        }
    }
}
