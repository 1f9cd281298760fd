import EventModel
import StackCalls

/// Stands in for the Deny that a new queue gets from a separate resource, which can only follow its creation.
enum PendingDeny {
    fileprivate static let sid: String = "BusbarStackPending"

    static var policy: PolicyStatements {
        let statement: JSONObject = [
            "Sid": .string(sid), "Effect": "Deny", "Principal": "*",
            "Action": .array(["sqs:SendMessage", "sqs:ReceiveMessage"]), "Resource": "*",
        ]
        return PolicyStatements(.object(["Version": "2012-10-17", "Statement": .array([.object(statement)])]))
    }

    static func removed(from present: PolicyStatements) throws(CallFailure) -> PolicyStatements {
        guard present.includes(policy) else { return present }
        return try present.replacing(policy, with: PolicyStatements(), keeping: [])
    }
}

extension JSONValue {
    /// Whether it is the statement that keeps a new queue closed.
    package var isPendingDeny: Bool { object?["Sid"] == .string(PendingDeny.sid) }
}
