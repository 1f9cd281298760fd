import EventModel
import StackCalls

/// Something that uses a resource, and that a successor of the resource does not inherit.
package struct Dependent {
    /// Such as "the pipe".
    package let kind: String
    /// What `Ref` would give for it.
    package let reference: String
}

extension ResourceSite {
    /// The readers of a queue, the mappings of a function, the access keys of a user, or the members of a group.
    package func dependents(of type: String, _ identity: ResourceIdentity) throws(CallFailure) -> [Dependent] {
        switch type {
        case "AWS::SQS::Queue":
            return try readers(of: identity.attributes["Arn"] ?? "")
        case "AWS::Lambda::Function":
            return try mappings(["FunctionName": .string(identity.reference)])
        case "AWS::IAM::User":
            return try PolicyHolder(kind: .user, name: identity.reference)
                .names("ListAccessKeys", items: "AccessKeyMetadata", field: "AccessKeyId", at: self)
                .map { Dependent(kind: "the access key", reference: $0) }
        case "AWS::IAM::Group":
            return try PolicyHolder(kind: .group, name: identity.reference)
                .names("GetGroup", items: "Users", field: "UserName", at: self)
                .map { Dependent(kind: "the user", reference: $0) }
        default:
            return []
        }
    }

    /// The mappings and pipes of the account and region whose source is this ARN.
    package func readers(of queue: JSONValue) throws(CallFailure) -> [Dependent] {
        let pipes: [JSONValue] = try caller.list(.pipes, "ListPipes", ["SourcePrefix": queue], items: "Pipes")
        let names: [String] = pipes.filter { $0.object?["Source"] == queue && $0.object?["CurrentState"] != "DELETING" }
            .compactMap { $0.object?["Name"]?.string }
        return try mappings(["EventSourceArn": queue]) + names.map { Dependent(kind: "the pipe", reference: $0) }
    }

    package func ruleNames(on bus: String) throws(CallFailure) -> [String] {
        try caller.list(.events, "ListRules", ["EventBusName": .string(bus)], items: "Rules").compactMap {
            $0.object?["Name"]?.string
        }
    }

    private func mappings(_ filter: JSONObject) throws(CallFailure) -> [Dependent] {
        try caller.list(.lambda, "ListEventSourceMappings", filter, items: "EventSourceMappings", paging: .nextMarker)
            .compactMap { $0.object?["UUID"]?.string }.map { Dependent(kind: "the mapping", reference: $0) }
    }
}
