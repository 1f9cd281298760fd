import EventModel
import SansIO
import StackCalls

/// The statements with which a new queue or bus is created, and which stand in for its Denies until those are written.
package enum PendingDeny {
    fileprivate static let prefix: String = "BusbarStackPending"

    /// Keeps a queue closed to everybody. Its first Deny opens it.
    package static let closing: JSONValue = .object([
        "Sid": .string(prefix), "Effect": "Deny", "Principal": "*",
        "Action": .array(["sqs:SendMessage", "sqs:ReceiveMessage"]), "Resource": "*",
    ])

    /// The `Sid` of a statement that the resource with the mark `owner` removes when it writes its own.
    package static func sid(_ index: Int, of owner: String) -> String { sidPrefix(of: owner) + String(index) }

    /// A trust policy that allows nobody, as text.
    static func closedTrust(in account: String) -> JSONValue {
        let statement: JSONObject = [
            "Sid": .string(prefix), "Effect": "Allow", "Action": "sts:AssumeRole",
            "Principal": .object(["AWS": .string(account)]),
            "Condition": .object(["StringEquals": .object(["aws:PrincipalAccount": .string(prefix)])]),
        ]
        return .string(JSONValue.object(["Version": "2012-10-17", "Statement": .array([.object(statement)])]).text)
    }

    static func policy(of statements: [JSONValue]) -> JSONValue? {
        statements.isEmpty ? nil : .object(["Version": "2012-10-17", "Statement": .array(statements)])
    }

    /// The end of a mark is a hash and a generation.
    fileprivate static func sidPrefix(of owner: String) -> String {
        prefix + (owner.split(separator: "/").last ?? "").filter { $0 != "-" } + "x"
    }
}

extension PolicyStatements {
    /// Without what stands in for the Denies of the resource with the mark `owner`.
    func withoutPendingDenies(of owner: String) -> PolicyStatements {
        let prefix: String = PendingDeny.sidPrefix(of: owner)
        return removing { Self.sid(of: $0)?.hasBytePrefix(prefix) == true }
    }

    /// An interrupted command may have left those of another template.
    func replacingPendingDenies(with awaited: [JSONValue]) throws(CallFailure) -> PolicyStatements {
        let present: PolicyStatements = removing { !$0.isPendingDeny }
        return try replacing(present, with: PolicyStatements(PendingDeny.policy(of: awaited)), keeping: [])
    }

    var opened: PolicyStatements { removing { Self.sid(of: $0) == PendingDeny.prefix } }
}

extension ResourceSite {
    func pendingDenies(of spec: ResourceSpec) -> [JSONValue] { pendingDenies[TextKey(spec.owner)] ?? [] }
}

extension JSONValue {
    var isClosedTrust: Bool {
        let statements: [JSONValue] = object?["Statement"]?.array ?? []
        return statements.count == 1 && statements[0].object?["Sid"] == .string(PendingDeny.prefix)
    }

    /// Whether it is a statement of ``PendingDeny``.
    package var isPendingDeny: Bool { object?["Sid"]?.string?.hasBytePrefix(PendingDeny.prefix) == true }
}
