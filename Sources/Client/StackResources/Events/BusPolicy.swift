import EventModel
import StackCalls

/// The calls on the policy of one bus.
struct BusPolicy: SharedPolicy {
    let bus: String
    let site: ResourceSite

    func text() throws(CallFailure) -> String? {
        try site.caller.callIfPresent(.events, "DescribeEventBus", ["Name": .string(bus)]).map {
            $0["Policy"]?.string ?? ""
        }
    }

    /// Without statements if the bus does not exist.
    func read() throws(CallFailure) -> PolicyStatements { try PolicyStatements(text: try text()) }

    func write(_ document: JSONValue?, expecting expected: String) throws(CallFailure) {
        if let document {
            try perform("PutPermission", ["Policy": .string(document.text), "ExpectedPolicy": .string(expected)])
        } else {
            try perform("RemovePermission", ["RemoveAllPermissions": true, "ExpectedPolicy": .string(expected)])
        }
    }

    func replace(_ former: PolicyStatements, with wanted: PolicyStatements) throws(CallFailure) {
        guard !former.statements.isEmpty || !wanted.statements.isEmpty else { return }
        let shared: [JSONValue] = site.keptParts.statements(of: bus)
        let exists: Bool = try edit { (present: PolicyStatements) throws(CallFailure) -> PolicyStatements in
            try present.replacing(former, with: wanted, keeping: shared)
        }
        guard exists || wanted.statements.isEmpty else { throw CallFailure(.missing, "The bus \(bus) does not exist.") }
    }

    func perform(_ operation: String, _ fields: JSONObject) throws(CallFailure) {
        var input: JSONObject = fields
        input["EventBusName"] = .string(bus)
        try site.caller.perform(.events, operation, input)
    }
}
