import EventModel
import StackCalls

/// The policy of a queue or a bus, which is read and written whole, and in which others have statements too.
protocol SharedPolicy {
    /// Empty without a policy; nil if its queue or bus does not exist.
    func text() throws(CallFailure) -> String?

    /// Fails with `PreconditionFailedException` unless the present text is `expected`.
    func write(_ document: JSONValue?, expecting expected: String) throws(CallFailure)
}

extension SharedPolicy {
    /// Of the commands that write one policy at once, each attempt lets at least one finish.
    private static var attempts: Int { 20 }

    /// False if the queue or bus does not exist.
    @discardableResult
    func edit(_ change: (PolicyStatements) throws(CallFailure) -> PolicyStatements) throws(CallFailure) -> Bool {
        for _ in 0..<Self.attempts {
            guard let text = try text() else { return false }
            let present: PolicyStatements = try PolicyStatements(text: text)
            let changed: JSONValue? = try change(present).document
            do throws(CallFailure) {
                if changed != present.document { try write(changed, expecting: text) }
                return true
            } catch {
                guard error.code == "PreconditionFailedException" else { throw error }
            }
        }
        throw CallFailure(.conflict, "Another writer keeps changing the policy.")
    }

    func removePendingDenies() throws(CallFailure) {
        try edit { (present: PolicyStatements) throws(CallFailure) -> PolicyStatements in
            present.removing(where: \.isPendingDeny)
        }
    }
}

struct QueuePolicy: SharedPolicy {
    let url: String
    let site: ResourceSite

    func text() throws(CallFailure) -> String? {
        try site.queueAttributes(["Policy"], of: url).map { $0["Policy"]?.string ?? "" }
    }

    func write(_ document: JSONValue?, expecting expected: String) throws(CallFailure) {
        let input: JSONObject = [
            "QueueUrl": .string(url), "Attributes": .object(["Policy": .string(document?.text ?? "")]),
            "ExpectedPolicy": .string(expected),
        ]
        try site.caller.perform(.sqs, "SetQueueAttributes", input)
    }
}
