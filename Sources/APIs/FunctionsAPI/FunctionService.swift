import AWSWire
import Authorization
import EventModel
import Functions
import Router

/// The part of the service `lambda` that rules and their owners need, and the operations of workers.
///
/// A node stores the code of a function and never runs it. Workers do, behind `busbar function run`.
public final class FunctionService: APIService {
    let router: EventRouter
    private var operations: [String: ServiceOperation] = [:]
    private(set) var parts: [(resourceType: String, model: ServiceModel)] = []

    /// Creates the service in front of a router.
    public init(router: EventRouter) {
        self.router = router
        addPermissionOperations()
        addInvoke()
        addTagOperations()
        addWorkerOperations()
        addLaunchOperations()
        addDescribingOperations()
        addDeploymentOperations()
        addVersionOperations()
        addConcurrencyOperations()
        let qualifier = [WireMember("Qualifier")]
        addChange("DeleteFunction", RESTBinding("DELETE", Self.functionPath, query: qualifier, status: 204)) {
            [unowned self] call, answer throws(AWSError) in try deleteFunction(call, answer)
        }
    }

    /// The names and protocols of the service, without its operations.
    public static var outline: ServiceModel {
        ServiceModel(name: "lambda", protocols: [.restJSON], throttling: .functionThrottled)
    }

    /// The service as data.
    public var model: ServiceModel {
        var model = Self.outline.serving(operations, audit: AuditRule.functions, ignoring: IgnoredField.functions)
        if let inspector = router.functionCode.inspector {
            model.customRoutes = [.codeUploads(side: inspector.side, digest: inspector.digest)]
        }
        for (_, part) in parts {
            model.operations.merge(part.operations) { own, _ in own }
            model.audit.merge(part.audit) { own, _ in own }
            model.ignoredFields += part.ignoredFields
        }
        model.addLegacyForeignAccess(router.decider, accessDenied, foreignAccess)
        return model
    }

    /// Adds the operations of another resource type of `lambda`. Its tag operations get the calls for ARNs of that type.
    package func including(_ model: ServiceModel, resourceType: String) -> FunctionService {
        parts.append((resourceType, model))
        return self
    }

    /// Adds an operation that answers at once or throws.
    func add(_ name: String, _ rest: RESTBinding, _ body: @escaping (APICall) throws(AWSError) -> JSONObject?) {
        addChange(name, rest) { call, answer throws(AWSError) in answer(.success(try body(call))) }
    }

    /// Adds an operation that either throws, or answers when it is done.
    func addChange(
        _ name: String,
        _ rest: RESTBinding,
        _ body: @escaping (APICall, @escaping (APIResult) -> Void) throws(AWSError) -> Void
    ) {
        operations[name] = ServiceOperation(rest: rest, throwing: body)
    }

    /// The function that a request names, once the checker has found nothing wrong.
    func reference(
        _ call: APICall,
        _ checker: inout ConstraintChecker
    ) throws(AWSError) -> Resolved<FunctionReference> {
        let name = checker.string("FunctionName", required: true, length: 1...256, pattern: .function)
        let qualifier = checker.string("Qualifier", length: 1...128, pattern: .functionQualifier)
        try checker.finish()
        guard var found = FunctionReference(name ?? "", region: call.region, account: call.caller.account) else {
            throw AWSError(.functionParameter, "The name of the function is not valid.")
        }
        guard let qualifier else { return router.resources.function(found) }
        guard found.qualifier == nil || found.qualifier == qualifier else {
            throw AWSError(
                .functionParameter,
                "The derived qualifier from the function name does not match the specified qualifier."
            )
        }
        found.qualifier = qualifier
        return router.resources.function(found)
    }

    /// Refuses unless the caller may do `action` on a function, and returns that function.
    func authorise(
        _ call: APICall,
        _ action: String,
        _ resolved: Resolved<FunctionReference>
    ) throws(AWSError) -> FunctionReference {
        try ask(call, "lambda:\(action)", resolved.resource)
        return resolved.address
    }

    func ask(
        _ call: APICall,
        _ action: String,
        _ resource: PolicyResource,
        context: ConditionValues = [],
        needsAllow: Bool = true
    ) throws(AWSError) {
        var request = AccessRequest(
            subject: call.caller.subject,
            action: action,
            resource: resource,
            context: context + call.conditionContext
        )
        request.needsAllow = needsAllow
        if case .denied(let text) = router.decider.decide(request) {
            throw AWSError(.functionAccessDenied, text)
        }
    }

    private func deleteFunction(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let reference = try authorise(call, "DeleteFunction", reference(call, &checker))
        guard let version = reference.qualifier else {
            return router.deleteFunction(reference.function) { result in
                answer(result.map { nil }.mapError { AWSError($0, reference) })
            }
        }
        change(reference.function, answer) { edit throws(DeploymentFault) in
            try edit.deleteVersion(version)
            return nil
        }
    }
}
