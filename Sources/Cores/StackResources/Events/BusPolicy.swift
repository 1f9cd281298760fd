import EventModel
import StackCalls

/// The calls on the policy of one bus.
struct BusPolicy {
    let bus: String
    let site: ResourceSite

    /// Without statements if the bus does not exist.
    func read() throws(CallFailure) -> PolicyStatements {
        let output: JSONObject? = try site.caller.callIfPresent(.events, "DescribeEventBus", ["Name": .string(bus)])
        return try PolicyStatements(text: output?["Policy"]?.string)
    }

    /// The API has no conditional write, so the policy is read right before it is written.
    func replace(_ former: PolicyStatements, with wanted: PolicyStatements) throws(CallFailure) {
        guard !former.statements.isEmpty || !wanted.statements.isEmpty else { return }
        let present: PolicyStatements = try read()
        let shared: [JSONValue] = site.keptParts.statements(of: bus)
        let changed: JSONValue? = try present.replacing(former, with: wanted, keeping: shared).document
        guard changed != present.document else { return }
        if let changed {
            try perform("PutPermission", ["Policy": .string(changed.text)])
        } else {
            try perform("RemovePermission", ["RemoveAllPermissions": true])
        }
    }

    func perform(_ operation: String, _ fields: JSONObject) throws(CallFailure) {
        var input: JSONObject = fields
        input["EventBusName"] = .string(bus)
        try site.caller.perform(.events, operation, input)
    }
}
