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
    private static let getFunction: DeclaredAction = DeclaredAction("lambda:GetFunction", on: ["function"])

    private typealias Part = (index: Int, hash: String?, version: String)

    var launchOperations: [DeclaredOperation] {
        let audit = AuditRule.change(
            "FunctionName Version -Environment -Credentials.SecretAccessKey -Credentials.SessionToken"
        )
        return [
            ofWorker("LaunchFunction", "/launch", audit: audit, decode: Self.versionName)
                .checking(Self.getFunction) { [self] request throws(AWSError) in try mayRead(request.fields, request) }
                .passing(roleUser) { [self] in [realRole(of: $0.address, version: $0.fields)] }
                .run(launch),
            ofWorker("GetCodePart", "/code", audit: .read) { input -> Part in
                (
                    input.integer("Part", required: true, range: 0...1_000_000) ?? 0,
                    input.string("CodeSha256", required: true), Self.versionName(&input)
                )
            }
            .checking(Self.getFunction) { [self] request throws(AWSError) in
                try mayRead(request.fields.version, request)
            }
            .limited(calls: 32, bytes: 1 << 20).run(codePart),
        ]
    }

    /// The role of a version, unless it is a placeholder.
    func realRole(of function: FunctionAddress, version: String) -> String? {
        let role = router.catalog.state.version(FunctionReference(function, qualifier: version))?.version.role
        return role.flatMap { router.decider.role($0) == nil ? nil : $0 }
    }

    static func versionName(_ input: inout ConstraintChecker) -> String {
        input.string("Version", length: 1...32, pattern: .functionVersion) ?? FunctionVersion.latest
    }

    private func mayRead<Fields>(_ name: String, _ request: Request<FunctionAddress, Fields>) throws(AWSError) {
        try request.access.require(Self.getFunction.name, on: request.resource)
        // Workers run all versions, so the function's permission suffices. A Deny on the version still holds.
        let version = router.resources.function(FunctionReference(request.address, qualifier: name)).resource
        try request.access.require(Self.getFunction.name, on: version, needsAllow: false)
    }

    func stored(_ name: String, of address: FunctionAddress) throws(AWSError) -> (
        FunctionReference, FunctionVersion
    ) {
        let reference = FunctionReference(address, qualifier: name)
        _ = try deployment(of: address)
        guard let (_, version) = router.catalog.state.version(reference) else { throw .missingFunction(reference) }
        return (reference, version)
    }

    private func launch(_ request: Request<FunctionAddress, String>, _ respond: @escaping Respond) throws(AWSError) {
        let (call, name) = (request.call, request.fields)
        let (reference, version) = try stored(name, of: request.address)
        var output = version.configuration(reference)
        output["LaunchId"] = .string(functions.workers.launchID(name, version))
        output["LogGroupName"] = .string(Self.logGroup(in: version.settings, reference.function))
        output["OpenAdminOn"] = functions.workers.machineWithOpenAdmin().map(JSONValue.string)
        // A placeholder role has all rights of its account, so it gets no session.
        guard let role = router.decider.role(version.role) else { return respond(.success(output)) }
        let claims = SessionClaims(
            name: reference.function.name,
            seconds: RoleFacts.defaultSessionSeconds,
            assumedBy: call.caller.arn
        )
        sessions.issue(claims, of: role, in: reference.function.region, digest: inspector.digest) { result in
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

    private func codePart(_ request: Request<FunctionAddress, Part>, _ respond: @escaping Respond) throws(AWSError) {
        let (index, hash, name) = request.fields
        let (reference, version) = try stored(name, of: request.address)
        let replaced = AWSError(
            .functionConflict,
            "The code of \(reference.arn) was replaced, or has no part \(index)."
        )
        guard version.code.sha256 == hash else { throw replaced }
        functions.code.read(part: index, of: version.code.id, function: reference.function) { result in
            switch result {
            case .success(let bytes?): respond(.success(["Bytes": .string(Base64.encode(bytes))]))
            case .success(nil): respond(.failure(replaced))
            case .failure(let error):
                respond(.failure(AWSError(.functionFailure, "The code cannot be read: \(error.reason)")))
            }
        }
    }
}
