import AWSWire
import Authorization
import EventModel
import KeyManagement
import Pipes
import Router
import ServiceKit
import StorePorts

extension PipeService {
    func create(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        let request = try PipeRequest(call.input, isCreation: true)
        let tags = try Self.tags(call, "Tags")
        if !tags.isEmpty {
            try authorize(call, "pipes:TagResource", on: pipes.resolve(key).resource, tags.requestContext)
        }
        let role = try passRole(request.role, to: key, call)
        put(key, respond) { [self] current throws(AWSError) in
            guard current == nil, let source = request.source, let target = request.target else {
                throw AWSError(.pipeConflict, "Pipe \(key.name) already exists.")
            }
            var pipe = Pipe(source: source, target: target, role: role, created: router.now)
            pipe.tags = tags
            pipe.state = request.desired == .stopped ? .stopped : .creating
            try apply(request, to: &pipe, at: key, call)
            return pipe
        }
    }

    func update(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        let request = try PipeRequest(call.input, isCreation: false)
        let role = try passRole(request.role, to: key, call)
        modify(key, respond) { [self] pipe throws(AWSError) in
            pipe.role = role
            pipe.change(to: request.desired ?? pipe.state.desired == .stopped ? .stopped : .updating, at: router.now)
            try apply(request, to: &pipe, at: key, call)
        }
    }

    func start(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) {
        modify(key, respond) { [router] in if $0.state != .running { $0.change(to: .starting, at: router.now) } }
    }

    func stop(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) {
        modify(key, respond) { [router] in if $0.state != .stopped { $0.change(to: .stopped, at: router.now) } }
    }

    func delete(_ key: ResourceKey, _ call: APICall, respond: @escaping Respond) {
        pipes.table.delete(key) { [self] (result: Result<Pipe, PipeFailure>) in
            switch result {
            case .failure(let failure): respond(.failure(failure.error))
            case .success(let pipe):
                var output = state(of: pipe, at: key)
                output["DesiredState"] = "DELETED"
                output["CurrentState"] = "DELETING"
                respond(.success(output))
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

    /// The canonical ARN of a role that the caller may pass and the service may assume.
    private func passRole(_ text: String, to key: ResourceKey, _ call: APICall) throws(AWSError) -> String {
        guard let resolved = router.resources.role(text, in: key.region) else {
            throw .validation("RoleArn is not the ARN of a role.")
        }
        let (role, service) = (resolved.address.description, ServicePrincipal.pipes)
        try authorize(
            call,
            "iam:PassRole",
            on: resolved.resource,
            [("iam:PassedToService", [service]), ("iam:AssociatedResourceArn", [key.pipeARN])]
        )
        guard router.decider.assume(role: role, of: key.account, by: service, for: key.pipeARN).isAllowed else {
            throw .validation("The role \(role) must exist in this account and allow \(service) to assume it.")
        }
        return role
    }

    private func apply(_ request: PipeRequest, to pipe: inout Pipe, at key: ResourceKey, _ call: APICall)
        throws(AWSError)
    {
        guard var parameters = try parameters(of: pipe, at: key, call) else {
            throw .validation(
                "The key of the pipe was deleted, and its parameters with it. Delete the pipe and create it again."
            )
        }
        try request.apply(to: &pipe, parameters: &parameters)
        do throws(TargetFault) { try pipes.check(pipe, at: key, parameters: parameters) } catch {
            throw .pipeDefinition(error)
        }
        let (scope, user) = (KeyScope.pipe(key.pipeARN), KeyUser(call.caller.subject, call.conditionContext))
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
