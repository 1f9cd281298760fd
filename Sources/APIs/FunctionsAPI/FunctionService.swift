import AWSWire
import Authorization
import EventModel
import Functions
import Router
import SigV4

/// The part of the service `lambda` that rules and their owners need, and the operations of workers.
///
/// A function has no code here: programs that speak Lambda's Runtime API run it, behind `busbar function run`.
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
        let function = "/2015-03-31/functions/{FunctionName}"
        let qualifier = [WireMember("Qualifier")]
        add("GetFunction", RESTBinding("GET", function, query: qualifier)) { [unowned self] call throws(AWSError) in
            try getFunction(call)
        }
        let page = [
            WireMember("Marker"), WireMember("MaxItems", .literal), WireMember("FunctionVersion"),
            WireMember("MasterRegion"),
        ]
        let list = RESTBinding("GET", "/2015-03-31/functions", query: page)
        add("ListFunctions", list) { [unowned self] call throws(AWSError) in try listFunctions(call) }
        addChange("DeleteFunction", RESTBinding("DELETE", function, query: qualifier, status: 204)) {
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
        for (_, part) in parts {
            model.operations.merge(part.operations) { own, _ in own }
            model.audit.merge(part.audit) { own, _ in own }
            model.ignoredFields += part.ignoredFields
        }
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
        try ask(call, action, resolved.resource)
        return resolved.address
    }

    private func ask(_ call: APICall, _ action: String, _ resource: PolicyResource) throws(AWSError) {
        let request = AccessRequest(
            subject: call.caller.subject,
            action: "lambda:\(action)",
            resource: resource,
            context: call.conditionContext
        )
        if case .denied(let text) = router.decider.decide(request) {
            throw AWSError(.functionAccessDenied, text)
        }
    }
}

/// What exists.
extension FunctionService {
    private func getFunction(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let reference = try authorise(call, "GetFunction", reference(call, &checker))
        guard let function = router.function(reference.function) else { throw .missingFunction(reference) }
        return ["Configuration": .object(configuration(reference, function)), "Code": .object([:])]
    }

    private func listFunctions(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let marker = checker.string("Marker")
        let limit = checker.integer("MaxItems", range: 1...10_000)
        try checker.finish()
        try ask(call, "ListFunctions", call.anyResource)
        let all = router.functions(of: call.caller.account, region: call.region)
        let rest = all.drop { address in marker.map { address.name <= $0 } ?? false }
        // AWS returns at most 50 functions at a time.
        let page = rest.prefix(min(limit ?? 50, 50))
        let functions = page.compactMap { address in
            router.function(address).map { JSONValue.object(configuration(FunctionReference(address), $0)) }
        }
        var output: JSONObject = ["Functions": .array(functions)]
        if page.count < rest.count { output["NextMarker"] = page.last.map { .string($0.name) } }
        return output
    }

    private func deleteFunction(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let resolved = try reference(call, &checker)
        guard resolved.address.qualifier == nil else {
            throw AWSError(.functionParameter, "A function is deleted as a whole: name no qualifier.")
        }
        let reference = try authorise(call, "DeleteFunction", resolved)
        router.deleteFunction(reference.function) { result in
            answer(result.map { nil }.mapError { AWSError($0, reference) })
        }
    }

    /// What is known of a function, in the members that AWS has for it.
    private func configuration(_ reference: FunctionReference, _ function: Function) -> JSONObject {
        let workers = router.functions.summary(of: reference.function)
        var members: JSONObject = [
            "FunctionName": .string(reference.function.name), "FunctionArn": .string(reference.arn),
            "Version": "$LATEST",
            "LastModified": .string(CivilTime(function.modified).iso8601Milliseconds.dropLast() + "+0000"),
        ]
        members["Timeout"] = workers.timeout.map { .integer($0.components.seconds) }
        members["Handler"] = workers.handler.map(JSONValue.string)
        guard !router.functions.isServed(reference.function) else {
            members["State"] = "Active"
            return members
        }
        members["State"] = "Inactive"
        members["StateReason"] = .string(router.functions.whyUnserved(reference))
        members["StateReasonCode"] = "Idle"
        return members
    }
}
