import EventModel
import SansIO
import StackCalls

/// A Deny that an identity has through a managed policy or a group.
package struct AttachedDeny {
    /// The ARN of the policy, or the name of the group.
    package let link: String
    package let statement: JSONValue
}

extension ResourceSite {
    /// The Denies of the managed policies and groups of an identity, except those in `omitted` and those that the caller may not read.
    package func attachedDenies(of identity: LiveResource, except omitted: [String]) throws(CallFailure)
        -> [AttachedDeny]
    {
        var found: [AttachedDeny] = []
        for arn in identity.properties.strings(in: "ManagedPolicyArns") where !omitted.hasIAMName(arn) {
            found += (try denies(ofManagedPolicy: arn) ?? []).map { AttachedDeny(link: arn, statement: $0) }
        }
        for name in identity.properties.strings(in: "Groups") where !omitted.hasIAMName(name) {
            guard let group: LiveResource = try groupIfReadable(name) else { continue }
            let inline: [JSONValue] = group.properties["Policies"]?.denyStatements ?? []
            let managed: [JSONValue] = try attachedDenies(of: group, except: []).map(\.statement)
            found += (inline + managed).map { AttachedDeny(link: name, statement: $0) }
        }
        return found
    }

    /// Nil if the policy is missing, or if the caller may not read it.
    func denies(ofManagedPolicy arn: String) throws(CallFailure) -> [JSONValue]? {
        do throws(CallFailure) {
            var key: JSONObject = ["PolicyArn": .string(arn)]
            key["VersionId"] = try caller.call(.iam, "GetPolicy", key)["Policy"]?.object?["DefaultVersionId"]
            let version: JSONObject = try caller.call(.iam, "GetPolicyVersion", key)
            let fields: JSONObject = ["PolicyDocument": version["PolicyVersion"]?.object?["Document"] ?? .null]
            return JSONValue.object(ManagedPolicyType().schema.templateForm(of: fields)).denyStatements
        } catch {
            guard error.kind == .denied || error.kind == .missing else { throw error }
            return nil
        }
    }

    private func groupIfReadable(_ name: String) throws(CallFailure) -> LiveResource? {
        let spec: ResourceSpec = ResourceSpec(owner: "", properties: ["GroupName": .string(name)])
        do throws(CallFailure) {
            return try IdentityType(.group).read(spec, identity: nil, at: self)
        } catch {
            guard error.kind == .denied else { throw error }
            return nil
        }
    }
}
