import EventModel
import SansIO
import StackCalls
import StackResources

/// A record as the node returns it. Its texts are not checked yet.
struct StoredStack {
    let name: String
    let version: Int
    /// Empty in a list.
    let body: String
    let holder: String?
    let remainingSeconds: Int
    private let updatedAt: Double?
    private let digest: JSONObject

    init(_ output: JSONObject) {
        let lease: JSONObject? = output["Lease"]?.object
        name = output["Name"]?.string ?? ""
        version = output["Version"]?.integer ?? 0
        body = output["Body"]?.string ?? ""
        holder = lease.map { $0["Holder"]?.string ?? "another command" }
        remainingSeconds = lease?["RemainingSeconds"]?.integer ?? 0
        updatedAt = output["UpdatedAt"]?.double
        digest = JSONObject(untrusted: Array((output["Summary"]?.string ?? "").utf8)) ?? [:]
    }

    var summary: StackSummary {
        let isReadable: Bool = digest["format"]?.integer == StackRecord.format
        let status: StackStatus? = digest["status"]?.string.flatMap(StackStatus.init(rawValue:))
        return StackSummary(
            name: name,
            status: isReadable ? status ?? .unreadable : .unreadable,
            resourceCount: digest["resources"]?.integer ?? 0,
            updatedAt: updatedAt,
            holder: holder
        )
    }

    /// A value is null while a command is changing it.
    var exports: [JSONObject.Member] { digest["exports"]?.object?.members ?? [] }

    var imports: [String] { digest["imports"]?.array?.compactMap(\.string) ?? [] }

    func record() throws(StackError) -> StackRecord {
        do throws(RecordFault) {
            return try StackRecord(body: body)
        } catch {
            switch error {
            case .laterFormat(let format):
                throw StackError(.refused, "The record of the stack \(name) has format \(format). Use a later busbar.")
            case .corrupt(let field):
                throw StackError(
                    .refused,
                    "The record of the stack \(name) is corrupt (\(field)). "
                        + "Deleting the stack with --abandon '*' removes the record, and leaves its resources."
                )
            }
        }
    }
}

extension ResourceSite {
    func storedStack(named name: String) throws(StackError) -> StoredStack? {
        guard StackNames.isValid(name) else {
            throw StackError(
                .refused,
                "The name of a stack begins with a letter, and has at most 128 letters, digits and hyphens."
            )
        }
        do throws(CallFailure) {
            let output: JSONObject? = try persisting { () throws(CallFailure) -> JSONObject? in
                try caller.callIfPresent(.stacks, "GetStack", ["Name": .string(name)])
            }
            return output.map(StoredStack.init)
        } catch {
            throw StackError(.unavailable, "The record of the stack \(name) cannot be read: \(error)")
        }
    }

    func storedStacks() throws(StackError) -> [StoredStack] {
        do throws(CallFailure) {
            let items: [JSONValue] = try persisting { () throws(CallFailure) -> [JSONValue] in
                try caller.list(.stacks, "ListStacks", items: "Stacks")
            }
            return items.compactMap(\.object).map(StoredStack.init)
        } catch {
            throw StackError(.unavailable, "The stacks of the account cannot be listed: \(error)")
        }
    }

    /// Repeats work whose outcome is uncertain, for long enough to outlast a failover. It must be idempotent, or begin with a read.
    func persisting<Value>(_ work: () throws(CallFailure) -> Value) throws(CallFailure) -> Value {
        var interval: Duration = .milliseconds(250)
        while true {
            do throws(CallFailure) {
                return try work()
            } catch {
                guard error.kind == .uncertain, interval <= .seconds(4) else { throw error }
                clock.pause(for: interval)
                interval *= 2
            }
        }
    }
}
