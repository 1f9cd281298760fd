import AWSWire
import Authorization
import EventModel

extension FunctionService {
    package var accessDenied: AWSErrorKind { .functionAccessDenied }

    /// Workers belong to the function's own account.
    private static let crossAccountOperations: Set<String> = [
        "Invoke", "GetFunction", "GetFunctionConfiguration", "DeleteFunction", "GetPolicy", "AddPermission",
        "RemovePermission",
    ]

    package func foreignAccess(of operation: String, _ call: APICall) -> ForeignAccess? {
        var checker = ConstraintChecker(call.input)
        guard Self.crossAccountOperations.contains(operation),
            let resource = try? reference(call, &checker).resource, resource.account != call.caller.account
        else { return nil }
        let isInvoke = operation == "Invoke"
        let waits = isInvoke && call.input["InvocationType"]?.string ?? "RequestResponse" == "RequestResponse"
        return ForeignAccess(
            action: isInvoke ? "lambda:InvokeFunction" : "lambda:\(operation)",
            resource: resource,
            // An invocation may wait a minute for a worker, and then run for 15.
            wait: waits ? .seconds(16 * 60) : .zero
        )
    }
}
