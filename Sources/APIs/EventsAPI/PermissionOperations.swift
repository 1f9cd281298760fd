import AWSWire
import AccessPolicy
import EventModel
import Router

/// Permissions of a bus: its resource policy, statement by statement or whole (spec: control §7.1, §7.2).
extension EventService {
    private typealias Permission = (
        policy: String?, sid: String?, action: String?, principal: String?, condition: JSONObject?
    )

    var permissionOperations: [DeclaredOperation] {
        let bus = ownBus("EventBusName", pattern: .name)
        let put: AuditMembers = "EventBusName Action Principal StatementId Condition{} Policy"
        let ignored = ["Action", "Condition", "Principal", "StatementId"].map { name in
            IgnoredField(name, "only Policy applies") { $1["Policy"]?.string != nil }
        }
        return [
            AWSOperation("PutPermission", on: bus, audit: .change(put)) { input -> Permission in
                (
                    input.string("Policy"), input.string("StatementId", length: 1...64, pattern: .statementID),
                    input.string("Action", length: 1...64, pattern: .eventsAction),
                    input.string("Principal", length: 1...12, pattern: .permissionPrincipal), input.object("Condition")
                )
            }
            .ignoring(ignored).run(putPermission),
            AWSOperation("RemovePermission", on: bus, audit: .change("StatementId RemoveAllPermissions EventBusName")) {
                ($0.string("StatementId", length: 1...64, pattern: .statementID), $0.bool("RemoveAllPermissions"))
            }
            .run { [self] request, answer throws(AWSError) in
                let (sid, all) = request.fields
                if let expected = try Self.expectedPolicy(in: request.call, isWhole: all == true) {
                    return replacePolicy(of: request.address, expecting: expected, with: nil, answer)
                }
                guard all != true else { return router.removePolicy(of: request.address) { answer($0.emptyAnswer) } }
                guard let sid else { throw .validation("Parameter StatementId is required.") }
                router.removeStatement(sid, of: request.address) { answer($0.emptyAnswer) }
            },
        ]
    }

    private func putPermission(_ request: Request<BusAddress, Permission>, _ answer: @escaping Respond) throws(AWSError)
    {
        let (address, (policy, sid, action, principal, condition)) = (request.address, request.fields)
        if let expected = try Self.expectedPolicy(in: request.call, isWhole: policy != nil), let policy {
            let document: PolicyDocument = try asking { () throws(CatalogError) in
                try router.policy(policy, for: address)
            }
            return replacePolicy(of: address, expecting: expected, with: document, answer)
        }
        if let policy {
            router.putPolicy(policy, on: address) { answer($0.emptyAnswer) }
            return
        }
        for (member, value) in [("StatementId", sid), ("Action", action), ("Principal", principal)] where value == nil {
            throw .validation("Parameter \(member) is required.")
        }
        guard action == "events:PutEvents" else {
            throw .validation("Provided value in parameter 'action' is not supported.")
        }
        let statement = PermissionStatement(
            sid: sid ?? "",
            principal: principal ?? "",
            organization: try organization(condition, principal: principal ?? "")
        )
        router.putStatement(statement, on: address) { answer($0.emptyAnswer) }
    }

    /// Not a field of AWS. With it, a client that reads and writes a whole policy drops no statement of another.
    private static func expectedPolicy(in call: APICall, isWhole: Bool) throws(AWSError) -> String? {
        guard let expected = call.input["ExpectedPolicy"] else { return nil }
        guard isWhole, let text = expected.string else {
            throw .validation("ExpectedPolicy is a text, and needs Policy or RemoveAllPermissions.")
        }
        return text
    }

    private func replacePolicy(
        of bus: BusAddress,
        expecting expected: String,
        with policy: PolicyDocument?,
        _ answer: @escaping Respond
    ) {
        router.replacePolicy(of: bus, expecting: expected, with: policy) { result in
            if case .success(false) = result { answer(.failure(.stalePolicy)) } else { answer(result.emptyAnswer) }
        }
    }

    /// The one condition that the statement form knows (spec: control §7.1).
    private func organization(_ condition: JSONObject?, principal: String) throws(AWSError) -> String? {
        guard let condition else { return nil }
        var checker = ConstraintChecker(condition, path: "condition")
        let type = checker.string("Type", required: true)
        let key = checker.string("Key", required: true)
        let value = checker.string("Value", required: true)
        try checker.finish()
        guard type == "StringEquals" else {
            throw .validation("Provided value in parameter 'condition.type' is not supported.")
        }
        guard key == "aws:PrincipalOrgID" else {
            throw .validation("Provided value in parameter 'condition.key' is not supported.")
        }
        guard principal == "*" else {
            throw .validation("Value of the parameter 'principal' must be '*' when the parameter 'condition' is set.")
        }
        return value
    }
}
