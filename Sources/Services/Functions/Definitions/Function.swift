import EventModel
import Router
import SansIO

/// A function as the catalog keeps it. Only workers run its program.
///
/// A function exists once it was deployed, a worker asked for its events, or a permission was added to it, and until it is deleted.
public struct Function: Sendable, Equatable {
    /// When the function came into being.
    public var created: Timestamp
    /// When the function was last changed.
    public var modified: Timestamp
    /// The resource policies by qualifier; that of the function itself has the empty name.
    @TextKeys public var policies: [String: String] = [:]
    /// The key of the target revision that accepted asynchronous invocations wait for; nil before the first.
    public var invocations: UInt64?
    /// The keys of its other target revisions, by the IDs of their targets.
    var targets: [String: UInt64] = [:]
    /// Nil for a function whose workers bring their own program.
    package var deployment: Deployment?

    /// Creates a function without a policy.
    public init(created: Timestamp) {
        self.created = created
        modified = created
    }

    /// The policy for invocations with this qualifier.
    public func policy(_ qualifier: String?) -> String? { policies[qualifier ?? ""] }

    /// The ID of the target of ``invocations``.
    static let plainTargetID: String = "invoke"

    /// The ID of the target for the invocations of a qualifier with ``AsyncSettings``.
    static func targetID(of qualifier: String) -> String { "\(plainTargetID):\(qualifier)" }

    /// Reads what ``targetID(of:)`` has made; nil for any other ID.
    static func qualifier(inTargetID id: String) -> String? {
        let prefix: String = targetID(of: "")
        return id.utf8.starts(with: prefix.utf8) ? String(id.dropFirst(prefix.count)) : nil
    }

    func targetKey(_ id: String) -> UInt64? { id == Self.plainTargetID ? invocations : targets[id] }

    var targetKeys: Set<UInt64> { Set(targets.values).union(invocations.map { [$0] } ?? []) }
}

extension CatalogCoding {
    static func encode(_ function: Function) -> JSONValue {
        let policies = function.policies.sorted { $0.key < $1.key }
        var object: JSONObject = [
            "created": .integer(function.created.milliseconds),
            "modified": .integer(function.modified.milliseconds),
            "policies": .object(JSONObject(policies.map { .init(key: $0.key, value: .string($0.value)) })),
        ]
        object["invocations"] = function.invocations.map { .integer($0) }
        let targets: [JSONObject.Member] = function.targets.sorted { $0.key < $1.key }.map {
            JSONObject.Member(key: $0.key, value: .integer($0.value))
        }
        if !targets.isEmpty { object["targets"] = .object(JSONObject(targets)) }
        object["deployment"] = function.deployment?.json
        return .object(object)
    }

    static func function(_ object: JSONObject) -> Function? {
        guard let created = object["created"]?.integer, let modified = object["modified"]?.integer,
            let policies = object["policies"]?.object
        else { return nil }
        var function = Function(created: Timestamp(milliseconds: Int64(created)))
        function.modified = Timestamp(milliseconds: Int64(modified))
        for member in policies.members {
            guard let text = member.value.string else { return nil }
            function.policies[member.key] = text
        }
        if case .number(let lexeme)? = object["invocations"] { function.invocations = UInt64(lexeme) }
        for member in object["targets"]?.object?.members ?? [] {
            guard case .number(let lexeme) = member.value, let key = UInt64(lexeme) else { return nil }
            function.targets[member.key] = key
        }
        if let value = object["deployment"] {
            guard let deployment = value.object.flatMap(Deployment.init) else { return nil }
            function.deployment = deployment
        }
        return function
    }
}
