import AWSWire
import EventModel
import IAM

/// The inline policies, attached policies and boundaries of users, groups or roles.
struct PermissionOperations {
    let kind: IAMIdentity.Kind
    private var noun: String { kind.title }

    func all(_ store: IAMStore) -> [DeclaredOperation] {
        let target = IAMTarget(store, kind)
        let bounded = kind == .group ? target : target.showingBoundary
        let attaching = bounded.showing("iam:PolicyARN", from: "PolicyArn")
        let all = [
            bounded.edit("Put\(noun)Policy", put), bounded.read("Get\(noun)Policy", get),
            bounded.edit("Delete\(noun)Policy", delete),
            attaching.edit("Attach\(noun)Policy") { request, identity throws(IAMError) in
                identity.attachedPolicies.insert(try request.attachable())
            },
            attaching.edit("Detach\(noun)Policy", detach), target.read("ListAttached\(noun)Policies", listAttached),
            target.read("List\(noun)Policies") { request, identity throws(IAMError) in
                try request.page().output(
                    "PolicyNames",
                    Array(identity.inlinePolicies.keys),
                    by: { $0 },
                    show: JSONValue.string
                )
            },
        ]
        guard kind != .group else { return all }
        return all + [
            target.showing(IAMRequest.boundaryKey, from: "PermissionsBoundary").edit("Put\(noun)PermissionsBoundary") {
                request,
                identity throws(IAMError) in identity.boundary = try request.attachable()
            },
            bounded.edit("Delete\(noun)PermissionsBoundary") { _, identity in identity.boundary = nil },
        ]
    }

    /// The name of the request's inline policy, in the stored spelling if it exists.
    private func policyName(_ request: IAMRequest, of identity: IAMIdentity) throws(IAMError) -> String {
        let name = try request.name("PolicyName")
        return identity.inlinePolicies.keys.first { $0.lowercased() == name.lowercased() } ?? name
    }

    private func put(_ request: IAMRequest, _ identity: inout IAMIdentity) throws(IAMError) {
        let name = try policyName(request, of: identity)
        identity.inlinePolicies[name] = try PolicyText.validated(request.text("PolicyDocument"))
    }

    private func get(_ request: IAMRequest, _ identity: IAMIdentity) throws(IAMError) -> JSONObject {
        let name = try policyName(request, of: identity)
        guard let text = identity.inlinePolicies[name] else { throw .missing("\(kind.rawValue) policy", name) }
        return ["\(noun)Name": .string(identity.name), "PolicyName": .string(name), "PolicyDocument": .document(text)]
    }

    private func delete(_ request: IAMRequest, _ identity: inout IAMIdentity) throws(IAMError) {
        let name = try policyName(request, of: identity)
        guard identity.inlinePolicies.removeValue(forKey: name) != nil else {
            throw .missing("\(kind.rawValue) policy", name)
        }
    }

    private func detach(_ request: IAMRequest, _ identity: inout IAMIdentity) throws(IAMError) {
        let arn = request.fields.policyARN
        guard identity.attachedPolicies.remove(request.named(arn, in: "aws")) != nil else {
            throw IAMError(.noSuchEntity, "Policy \(arn) was not found.")
        }
    }

    private func listAttached(_ request: IAMRequest, _ identity: IAMIdentity) throws(IAMError) -> JSONObject {
        let prefix = try request.pathPrefix()
        let arns = Array(identity.attachedPolicies).filter { $0.drop { $0 != "/" }.hasPrefix(prefix) }
        return try request.page().output("AttachedPolicies", arns, by: \.self) {
            .object(["PolicyName": .string(ManagedPolicy.name(in: $0)), "PolicyArn": .string(request.named($0))])
        }
    }
}

extension IAMTarget where Entity == IAMIdentity {
    fileprivate func edit(_ name: String, _ body: @escaping (IAMRequest, inout IAMIdentity) throws(IAMError) -> Void)
        -> DeclaredOperation
    {
        change(name) { request, identity, change throws(IAMError) in
            var identity = identity
            try body(request, &identity)
            try change.save(identity)
        }
    }
}
