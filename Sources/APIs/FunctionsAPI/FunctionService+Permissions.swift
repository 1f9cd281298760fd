import AWSWire
import EventModel
import Functions
import Router

/// The policy of a function, statement by statement.
extension FunctionService {
    func addPermissionOperations() {
        let policy = "/2015-03-31/functions/{FunctionName}/policy"
        let qualifier = [WireMember("Qualifier")]
        addChange("AddPermission", RESTBinding("POST", policy, query: qualifier, status: 201)) {
            [unowned self] call, answer throws(AWSError) in try addPermission(call, answer)
        }
        let removal = RESTBinding(
            "DELETE",
            policy + "/{StatementId}",
            query: qualifier + [WireMember("RevisionId")],
            status: 204
        )
        addChange("RemovePermission", removal) { [unowned self] call, answer throws(AWSError) in
            try removePermission(call, answer)
        }
        add("GetPolicy", RESTBinding("GET", policy, query: qualifier)) { [unowned self] call throws(AWSError) in
            try getPolicy(call)
        }
    }

    private func addPermission(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let sid = checker.string("StatementId", required: true, length: 1...100, pattern: .functionStatement) ?? ""
        let action = checker.string("Action", required: true, pattern: .functionAction) ?? ""
        let principal = checker.string("Principal", required: true) ?? ""
        var permission = FunctionPermission(sid: sid, action: action, principal: principal)
        permission.sourceARN = checker.string("SourceArn", pattern: .sourceARN)
        permission.sourceAccount = checker.string("SourceAccount", pattern: .account)
        permission.organization = checker.string("PrincipalOrgID", length: 12...34)
        let revision = checker.string("RevisionId")
        let reference = try authorise(call, "AddPermission", reference(call, &checker))
        // Without its condition, the statement would allow more than its author wants.
        for name in ["EventSourceToken", "FunctionUrlAuthType", "InvokedViaFunctionUrl"] where call.input[name] != nil {
            throw AWSError(.functionParameter, "Busbar does not support \(name): it has no function URLs.")
        }
        guard reference.qualifier != "$LATEST" else {
            throw AWSError(.functionParameter, "We currently do not support adding policies for $LATEST.")
        }
        guard !router.catalog.state.lacksQualifier(of: reference) else { throw .missingFunction(reference) }
        guard permission.hasKnownPrincipal else {
            throw AWSError(
                .functionParameter,
                "The provided principal was invalid. Please check the principal and try again."
            )
        }
        router.addPermission(permission, to: reference, revision: revision) { result in
            let statement = JSONValue.object(permission.statement(on: reference)).text
            answer(
                result.map { _ in ["Statement": .string(statement)] }
                    .mapError { AWSError($0, reference, statement: sid) }
            )
        }
    }

    private func removePermission(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let sid = checker.string("StatementId", required: true, length: 1...100) ?? ""
        let revision = checker.string("RevisionId")
        let reference = try authorise(call, "RemovePermission", reference(call, &checker))
        guard router.function(reference.function) != nil else {
            throw AWSError(.functionNotFound, "No policy found for: \(reference.function.arn)")
        }
        router.removePermission(sid, from: reference, revision: revision) { result in
            answer(result.map { _ in nil }.mapError { AWSError($0, reference, statement: sid) })
        }
    }

    private func getPolicy(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let reference = try authorise(call, "GetPolicy", reference(call, &checker))
        guard let policy = router.function(reference.function)?.policy(reference.qualifier) else {
            throw AWSError(.functionNotFound, "The resource you requested does not exist.")
        }
        return ["Policy": .string(policy), "RevisionId": .string(Function.revision(of: policy))]
    }
}

extension FunctionPermission {
    /// Whether the principal is everybody, an account, a principal's ARN or a service.
    fileprivate var hasKnownPrincipal: Bool {
        if principal == "*" || AccountID(principal) != nil { return true }
        if principal.hasPrefix("arn:") { return ARN(principal)?.service == "iam" }
        return principal.contains(".") && principal.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }
}
