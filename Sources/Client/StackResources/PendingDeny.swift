import EventModel
import SansIO
import StackCalls

/// The statements that keep a new role closed until its Denies are written. An interrupted command of an earlier release may have
/// left such statements on a new queue or bus too.
package enum PendingDeny {
    fileprivate static let prefix: String = "BusbarStackPending"

    /// A trust policy that allows nobody, as text.
    static func closedTrust(in account: String) -> JSONValue {
        let statement: JSONObject = [
            "Sid": .string(prefix), "Effect": "Allow", "Action": "sts:AssumeRole",
            "Principal": .object(["AWS": .string(account)]),
            "Condition": .object(["StringEquals": .object(["aws:PrincipalAccount": .string(prefix)])]),
        ]
        return .string(JSONValue.object(["Version": "2012-10-17", "Statement": .array([.object(statement)])]).text)
    }
}

extension JSONValue {
    /// Whether it is a statement of ``PendingDeny``.
    package var isPendingDeny: Bool { object?["Sid"]?.string?.hasBytePrefix(PendingDeny.prefix) == true }
}
