import AWSWire
import AccessPolicy
import EventModel
import IAM
import SansIO

/// Entities as responses show them. Lists omit the details.
extension IAMRequest {
    func show(_ identity: IAMIdentity, withDetails: Bool = false) -> JSONValue {
        var object: JSONObject = [
            "Path": .string(identity.path), "\(identity.kind.title)Name": .string(identity.name),
            "\(identity.kind.title)Id": .string(identity.id), "Arn": .string(named(identity.arn(in: account))),
            "CreateDate": .date(identity.created),
        ]
        if identity.kind == .role {
            object["AssumeRolePolicyDocument"] = store.trustPolicy(of: identity).map {
                // The policy of a declared role is stored as the operator wrote it.
                JSONValue.document(AccountPrincipals.expanded(in: $0, partition: partition))
            }
            object["Description"] = identity.description.map(JSONValue.string)
            object["MaxSessionDuration"] = .integer(identity.maximumSessionSeconds)
        }
        guard withDetails else { return .object(object) }
        object["PermissionsBoundary"] = identity.boundary.map {
            .object(["PermissionsBoundaryType": "Policy", "PermissionsBoundaryArn": .string(named($0))])
        }
        if !identity.tags.isEmpty { object["Tags"] = TagDialect.iam.json(identity.tags) }
        return .object(object)
    }

    func show(_ policy: ManagedPolicy, withDetails: Bool = false) -> JSONValue {
        var object: JSONObject = [
            "PolicyName": .string(policy.name), "PolicyId": .string(policy.id), "Arn": .string(named(policy.arn)),
            "Path": .string(policy.path), "DefaultVersionId": .string("v\(policy.defaultVersion)"),
            "IsAttachable": .bool(policy.owner != .configuration), "CreateDate": .date(policy.created),
        ]
        object["UpdateDate"] = policy.versions.last.map { .date($0.created) }
        object["AttachmentCount"] = .integer(store.referrers(.attachment(policyARN: policy.arn), in: account).count)
        object["PermissionsBoundaryUsageCount"] = .integer(
            store.referrers(.boundary(policyARN: policy.arn), in: account).count
        )
        guard withDetails else { return .object(object) }
        object["Description"] = policy.description.map(JSONValue.string)
        if !policy.tags.isEmpty { object["Tags"] = TagDialect.iam.json(policy.tags) }
        return .object(object)
    }
}

extension JSONValue {
    static func date(_ seconds: Int) -> JSONValue { .string(CivilTime(seconds: seconds).iso8601) }

    /// IAM percent-encodes policy documents.
    static func document(_ text: String) -> JSONValue { .string(PercentEncoding.encode(text)) }
}
