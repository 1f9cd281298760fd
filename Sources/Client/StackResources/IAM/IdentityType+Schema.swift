import EventModel
import SansIO
import StackCalls
import StackTemplates
import TemplateTree

extension ResourceTypes {
    static let iamTypes: [any ResourceType] = [
        IdentityType(.role), IdentityType(.user), IdentityType(.group), ManagedPolicyType(), InlinePolicyType(of: nil),
        InlinePolicyType(of: .role), InlinePolicyType(of: .user), InlinePolicyType(of: .group),
    ]
}

/// What a template may say about a role, a user or a group.
extension IdentityType {
    static func schema(of kind: PolicyHolder.Kind) -> ResourceSchema {
        let policy: [PropertyRule] = [
            PropertyRule("PolicyName", isRequired: true), PropertyRule("PolicyDocument", .document, isRequired: true),
        ]
        var rules: [PropertyRule] = [
            PropertyRule(kind.nameField), PropertyRule("Path", replaces: kind == .role, default: "/"),
            PropertyRule("Policies", .list(.object(policy))), PropertyRule("ManagedPolicyArns", .list(.text)),
        ]
        if kind == .role {
            rules.append(PropertyRule("AssumeRolePolicyDocument", .document, isRequired: true))
            rules.append(PropertyRule("Description"))
            rules.append(PropertyRule("MaxSessionDuration", .integer, default: 3_600, allowed: .range(3_600...43_200)))
        }
        if kind == .user {
            rules.append(PropertyRule("Groups", .list(.text)))
            rules.append(PropertyRule("LoginProfile", .unsupported("users have access keys, and no passwords")))
        }
        if kind != .group { rules += [PropertyRule("PermissionsBoundary"), PropertyRule("Tags", .tags)] }
        return ResourceSchema(
            "AWS::IAM::\(kind.rawValue)",
            naming: ResourceSchema.Naming(kind.nameField, maximumLength: kind == .group ? 128 : 64),
            properties: rules,
            attributes: kind == .role ? ["Arn", "RoleId"] : ["Arn"]
        )
    }

    func prepare(_ properties: StackValue, at site: ResourceSite) throws(TemplateErrors) -> StackValue {
        var errors: [TemplateError] = properties.secrecyErrors(in: ["Path", "ManagedPolicyArns", "Groups"])
        var names: Set<TextKey> = []
        for policy in properties["Policies"]?.list ?? [] {
            errors += policy.secrecyErrors(in: ["PolicyName"])
            guard let name = policy["PolicyName"]?.publicText else { continue }
            if !names.insert(TextKey(name.lowercased())).inserted {
                errors.append(policy.error("two policies have the same PolicyName"))
            }
        }
        let boundary: [StackValue] = properties["PermissionsBoundary"].map { [$0] } ?? []
        for value in (properties["ManagedPolicyArns"]?.list ?? []) + boundary {
            guard let arn = value.publicText, Self.isMissingPolicyOfAWS(arn, at: site) else { continue }
            errors.append(
                value.error(
                    "Busbar does not have the managed policy \(arn). Remove it, or give its statements in Policies. "
                        + "`aws iam list-policies --scope AWS` lists those that it has"
                )
            )
        }
        try TemplateErrors.throwIfAny(errors)
        return schema.omittingDefault(of: "Path", in: properties)
    }

    /// A caller who cannot read the policy may still attach it, so any other failure is left to that call.
    private static func isMissingPolicyOfAWS(_ arn: String, at site: ResourceSite) -> Bool {
        guard ARN(arn)?.account == "aws" else { return false }
        do throws(CallFailure) {
            try site.caller.perform(.iam, "GetPolicy", ["PolicyArn": .string(arn)])
            return false
        } catch {
            return error.kind == .missing
        }
    }
}
