import EventModel
import IAM

/// The inline policies, attached policies and boundaries of users, groups or roles.
struct PermissionOperations {
    let kind: IAMIdentity.Kind
    private var noun: String { kind.title }

    var all: [String: IAMOperation] {
        var all: [String: IAMOperation] = [
            "Put\(noun)Policy": .change(put), "Get\(noun)Policy": .read(get), "Delete\(noun)Policy": .change(delete),
            "Attach\(noun)Policy": .change(attach), "Detach\(noun)Policy": .change(detach),
            "ListAttached\(noun)Policies": .read(listAttached),
        ]
        all["List\(noun)Policies"] = .read { request throws(IAMError) in
            let names = Array(try request.identity(kind).inlinePolicies.keys)
            return try request.page().list("PolicyNames", names, by: { $0 }, show: JSONValue.string)
        }
        guard kind != .group else { return all }
        all["Put\(noun)PermissionsBoundary"] = .change { request, change throws(IAMError) in
            let arn = try request.arn("PermissionsBoundary")
            var identity = try request.identity(kind, policies: [IAMRequest.boundaryKey: arn])
            identity.boundary = try request.attachable(arn)
            try change.save(identity)
        }
        all["Delete\(noun)PermissionsBoundary"] = .change { request, change throws(IAMError) in
            var identity = try request.identity(kind)
            identity.boundary = nil
            try change.save(identity)
        }
        return all
    }

    /// The name of the request's inline policy, in the stored spelling if it exists.
    private func policyName(_ request: IAMRequest, of identity: IAMIdentity) throws(IAMError) -> String {
        let name = try request.name("PolicyName")
        return identity.inlinePolicies.keys.first { $0.lowercased() == name.lowercased() } ?? name
    }

    private func put(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        var identity = try request.identity(kind)
        let name = try policyName(request, of: identity)
        identity.inlinePolicies[name] = try PolicyText.validated(request.text("PolicyDocument"))
        try change.save(identity)
    }

    private func get(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        let identity = try request.identity(kind)
        let name = try policyName(request, of: identity)
        guard let text = identity.inlinePolicies[name] else { throw .missing("\(kind.rawValue) policy", name) }
        return ["\(noun)Name": .string(identity.name), "PolicyName": .string(name), "PolicyDocument": .document(text)]
    }

    private func delete(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        var identity = try request.identity(kind)
        let name = try policyName(request, of: identity)
        guard identity.inlinePolicies.removeValue(forKey: name) != nil else {
            throw .missing("\(kind.rawValue) policy", name)
        }
        try change.save(identity)
    }

    private func attach(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        let arn = try request.arn("PolicyArn")
        var identity = try request.identity(kind, policies: ["iam:PolicyARN": arn])
        identity.attachedPolicies.insert(try request.attachable(arn))
        try change.save(identity)
    }

    private func detach(_ request: IAMRequest, _ change: IAMTransaction) throws(IAMError) {
        let arn = try request.arn("PolicyArn")
        var identity = try request.identity(kind, policies: ["iam:PolicyARN": arn])
        guard identity.attachedPolicies.remove(request.named(arn, in: "aws")) != nil else {
            throw IAMError(.noSuchEntity, "Policy \(arn) was not found.")
        }
        try change.save(identity)
    }

    private func listAttached(_ request: IAMRequest) throws(IAMError) -> JSONObject {
        let (identity, prefix) = (try request.identity(kind), try request.pathPrefix())
        let arns = Array(identity.attachedPolicies).filter { $0.drop { $0 != "/" }.hasPrefix(prefix) }
        return try request.page().list("AttachedPolicies", arns, by: \.self) {
            .object(["PolicyName": .string(ManagedPolicy.name(in: $0)), "PolicyArn": .string(request.named($0))])
        }
    }
}
