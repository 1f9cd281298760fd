import AWSWire
import Authorization
import EventModel
import EventTransform
import KeyManagement
import Pipes
import Router
import ServiceKit
import StorePorts

extension PipeService {
    private static let definitionAudit: AuditRule = .change(
        """
        Name Description DesiredState Source Enrichment Target RoleArn KmsKeyIdentifier LogConfiguration Tags \
        -SourceParameters -EnrichmentParameters -TargetParameters
        """
    )

    private var roleUser: RoleUser<ResourceKey> {
        RoleUser(ServicePrincipal.pipes) { [router] in
            router.resources.role($0, in: $1)
        } names: {
            ($0.pipeARN, $0.pipeARN)
        } refusal: { role, reason in
            guard reason != nil else { return .validation("RoleArn is not the ARN of a role.") }
            return .validation(
                "The role \(role) must exist in this account and allow \(ServicePrincipal.pipes) to assume it."
            )
        }
    }

    var create: DeclaredOperation {
        onPipe("CreatePipe", "POST", audit: Self.definitionAudit) { Self.tags.read(&$0, field: "Tags") }
            .checking { request throws(AWSError) in _ = try PipeRequest(request.call.input, isCreation: true) }
            .tagging(as: "pipes:TagResource") { $0.fields }
            .passing(roleUser) { [$0.call.input["RoleArn"]?.string] }
            .logging(in: router)
            .run { [self] request, respond throws(AWSError) in
                let (key, wanted) = (request.address, try PipeRequest(request.call.input, isCreation: true))
                put(key, respond) { [self] current throws(AWSError) in
                    guard current == nil, let source = wanted.source, let target = wanted.target else {
                        throw AWSError(.pipeConflict, "Pipe \(key.name) already exists.")
                    }
                    var pipe = Pipe(source: source, target: target, role: wanted.role, created: router.now)
                    pipe.tags = request.fields.tags
                    pipe.state = wanted.desired == .stopped ? .stopped : .creating
                    if pipe.state == .stopped { pipe.stoppedCreation = .creating }
                    try apply(wanted, to: &pipe, at: key, request.call)
                    return pipe
                }
            }
    }

    var update: DeclaredOperation {
        let operation = onPipe("UpdatePipe", "PUT", audit: Self.definitionAudit)
            .checking { request throws(AWSError) in _ = try PipeRequest(request.call.input, isCreation: false) }
            .passing(roleUser) { [self] request in
                let role: String? = request.call.input["RoleArn"]?.string
                return keepsPlaceholder(role, in: pipes.table[request.address], at: request.address) ? [] : [role]
            }
        return Self.roleActions.reduce(operation) { $0.checking($1) }
            .logging(in: router)
            .run { [self] request, respond throws(AWSError) in
                let wanted = try PipeRequest(request.call.input, isCreation: false)
                let isPassed: Bool = !keepsPlaceholder(
                    wanted.role,
                    in: pipes.table[request.address],
                    at: request.address
                )
                modify(request.address, respond) { [self] pipe throws(AWSError) in
                    let former: Pipe = pipe
                    pipe.change(
                        to: wanted.desired ?? pipe.state.desired == .stopped ? .stopped : .updating,
                        at: router.now
                    )
                    try apply(wanted, to: &pipe, at: request.address, request.call)
                    if pipe.state != .stopped { try checkStoredLog(of: pipe, at: request.address, request.access) }
                    let hasNewEnds: Bool =
                        pipe.target != former.target || pipe.enrichment != former.enrichment || pipe.role != former.role
                    guard !isPassed else { return }
                    try checkUse(ofRoleOf: pipe, at: request.address, hasNewEnds: hasNewEnds, request.access)
                }
            }
    }

    /// A placeholder that stays is not passed anew.
    private func keepsPlaceholder(_ role: String?, in pipe: Pipe?, at key: ResourceKey) -> Bool {
        guard let pipe, let given = role.flatMap({ router.resources.role($0, in: key.region) }) else { return false }
        return given.address.description == pipe.role && router.decider.isPlaceholder(pipe.role, in: key.account)
    }

    var stop: DeclaredOperation {
        onPipe("StopPipe", "POST", "/stop").run { [self] request, respond in
            modify(request.address, respond) { [router] in
                if $0.state != .stopped { $0.change(to: .stopped, at: router.now) }
            }
        }
    }

    var delete: DeclaredOperation {
        onPipe("DeletePipe", "DELETE").run { [self] request, respond in
            pipes.table.delete(request.address) { [self] (result: Result<Pipe, PipeFailure>) in
                switch result {
                case .failure(let failure): respond(.failure(failure.error))
                case .success(let pipe):
                    var output = state(of: pipe, at: request.address)
                    output["DesiredState"] = "DELETED"
                    output["CurrentState"] = "DELETING"
                    respond(.success(output))
                }
            }
        }
    }

    /// Changes a pipe that exists, and responds with its state.
    func modify(
        _ key: ResourceKey,
        _ respond: @escaping Respond,
        _ change: @escaping (inout Pipe) throws(AWSError) -> Void
    ) {
        put(key, respond) { current throws(AWSError) in
            guard var pipe = current else { throw .missingPipe(key) }
            try change(&pipe)
            return pipe
        }
    }

    private func put(
        _ key: ResourceKey,
        _ respond: @escaping Respond,
        _ change: @escaping (Pipe?) throws(AWSError) -> Pipe
    ) {
        pipes.table.put(key) { current throws(PipeFailure) in
            do throws(AWSError) { return try change(current) } catch { throw PipeFailure(error: error) }
        } completion: { [self] result in
            respond(result.map { state(of: $0, at: key) }.mapError(\.error))
        }
    }

    private func apply(_ request: PipeRequest, to pipe: inout Pipe, at key: ResourceKey, _ call: APICall)
        throws(AWSError)
    {
        guard var parameters = try parameters(of: pipe, at: key, call) else {
            throw .validation(
                "The key of the pipe was deleted, and its parameters with it. Delete the pipe and create it again."
            )
        }
        pipe.role = router.resources.role(request.role, in: key.region)?.address.description ?? request.role
        try request.apply(to: &pipe, parameters: &parameters)
        let excess: String?
        do throws(TargetFault) {
            excess = try pipes.check(pipe, at: key, parameters: parameters, work: call.work)
        } catch {
            throw .pipeDefinition(error)
        }
        if let excess { throw AWSError(.pipeQuota, excess) }
        let (scope, user) = (KeyScope.pipe(key.pipeARN), call.keyUser)
        let wanted = KeyRequest(request.keyIdentifier, former: pipe.keyIdentifier, for: scope, by: user)
        do throws(KeyFault) {
            pipe.boundKey = try router.keys.choose(
                wanted,
                current: pipe.boundKey,
                account: key.account,
                region: key.region
            )
        } catch {
            throw .pipeKey(error)
        }
        if let identifier = request.keyIdentifier { pipe.keyIdentifier = identifier.isEmpty ? nil : identifier }
        pipe.parameters = JSONValue.object(parameters).text
        guard let bound = pipe.boundKey else { return }
        if let fault = router.keys.fault(of: bound, .send, for: scope, by: user) { throw .pipeKey(fault) }
        guard let sealed = router.keys.sealField(pipe.parameters, of: key.pipeARN, under: bound) else {
            throw AWSError(.pipeFailure, "The parameters cannot be encrypted.")
        }
        pipe.parameters = sealed
    }
}
