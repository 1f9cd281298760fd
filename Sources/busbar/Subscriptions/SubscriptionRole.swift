import EventModel
import SansIO
import StackCalls

/// The role with which a subscription delivers. Its description tells the node not to count it as the first role of its account.
struct SubscriptionRole {
    static let policyName: JSONValue = "subscription"

    let parts: any SubscriptionResources

    private var home: SubscriptionCalls { parts.home }

    /// Returns the statements that the role now has. It keeps the former ones, which a former target needs until it is replaced.
    func put(_ present: JSONObject?, adding grants: [JSONValue], usedIf condition: JSONObject) throws -> [JSONValue] {
        let trust: JSONValue = EditedPolicy.statementForRules(action: "sts:AssumeRole", on: nil, if: condition)
        let document: JSONValue = .string(EditedPolicy([trust]).text)
        var policy: EditedPolicy = EditedPolicy([])
        if let present {
            if try !EditedPolicy(parsing: present["AssumeRolePolicyDocument"]?.string).contains(trust) {
                try home.change(.iam, "UpdateAssumeRolePolicy", parts.role.adding(["PolicyDocument": document]))
            }
            policy = try EditedPolicy(
                parsing: home.read(.iam, "GetRolePolicy", parts.rolePolicy)?["PolicyDocument"]?.string
            )
        } else {
            let fields: JSONObject = ["Description": parts.mark, "AssumeRolePolicyDocument": document]
            try home.change(.iam, "CreateRole", parts.role.adding(fields))
        }
        let missing: [JSONValue] = grants.filter { !policy.contains($0) }
        if !missing.isEmpty { try putPolicy(policy.statements + missing) }
        return policy.statements + missing
    }

    func putPolicy(_ statements: [JSONValue]) throws(CallFailure) {
        let document: JSONValue = .string(EditedPolicy(statements).text)
        try home.change(.iam, "PutRolePolicy", parts.rolePolicy.adding(["PolicyDocument": document]))
    }

    func delete() throws(CallFailure) {
        let inline: [JSONValue] = try home.list(.iam, "ListRolePolicies", parts.role, "PolicyNames")
        let attached: [JSONValue] = try home.list(.iam, "ListAttachedRolePolicies", parts.role, "AttachedPolicies")
        if inline.contains(Self.policyName) { try home.change(.iam, "DeleteRolePolicy", parts.rolePolicy) }
        guard attached.isEmpty, inline.allSatisfy({ $0 == Self.policyName }) else {
            return home.warn("The role \(parts.localName) stays, because it has other policies.")
        }
        try home.change(.iam, "DeleteRole", parts.role)
    }
}
