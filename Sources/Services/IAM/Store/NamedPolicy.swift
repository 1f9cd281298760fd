import AccessPolicy
import Authorization
import EventModel
import Router
import SansIO

/// The text of a policy, with the place where people find it.
package struct NamedPolicy: Hashable {
    package let arn: String
    /// Which of the entity's policies it is, e.g. `trust policy`.
    package let name: String
    @TextKey package private(set) var text: String
    package let attachment: PolicyDocument.Attachment

    package init(arn: String, name: String, text: String, attachment: PolicyDocument.Attachment) {
        self.arn = arn
        self.name = name
        self.text = text
        self.attachment = attachment
    }
}

extension IAMIdentity {
    func namedPolicies(in account: AccountID) -> [NamedPolicy] {
        let arn = arn(in: account)
        var all = inlinePolicies.sorted { $0.key < $1.key }.map {
            NamedPolicy(arn: arn, name: "policy \($0.key)", text: $0.value, attachment: .identity)
        }
        if let trust { all.append(NamedPolicy(arn: arn, name: "trust policy", text: trust.text, attachment: .trust)) }
        if let text = declaration?.permissionsBoundary {
            all.append(NamedPolicy(arn: arn, name: "permissions boundary", text: text, attachment: .identity))
        }
        return all
    }
}

extension ManagedPolicy {
    var namedPolicies: [NamedPolicy] {
        versions.map { NamedPolicy(arn: arn, name: "version \($0.id)", text: $0.text, attachment: .identity) }
    }
}

extension IAMStore {
    /// All policies of an account's users, groups and roles, stored or declared, and all versions of its managed policies.
    package func namedPolicies(of account: AccountID) -> [NamedPolicy] {
        let stored = identityIDs(of: account).compactMap { identity(id: $0, in: account) }
        let declared = PrincipalDeclaration.Kind.allCases.flatMap { directory.principals($0, of: account) }
        return (stored + declared.map { IAMIdentity($0, in: account) }).flatMap { $0.namedPolicies(in: account) }
            + policies(of: account).flatMap(\.namedPolicies)
    }

    /// Those that were stored through the API, with only the default version of each managed policy.
    package func storedPolicies(of account: AccountID) -> [NamedPolicy] {
        let identities: [IAMIdentity] = identityIDs(of: account).compactMap { identity(id: $0, in: account) }
        let managed: [NamedPolicy] = policies(of: account).compactMap { policy in
            policy.text.map {
                NamedPolicy(arn: policy.arn, name: "its default version", text: $0, attachment: .identity)
            }
        }
        return identities.flatMap { $0.namedPolicies(in: account) } + managed
    }

    /// Logs the likely mistakes of a policy that was just stored.
    func warn(about policy: NamedPolicy) {
        router.context.work(about: ARN(policy.arn).flatMap { AccountID($0.account) }).charge(
            PolicyWeight(policy.text).steps
        )
        for warning in router.decider.warnings(aboutPolicy: policy.text, attachment: policy.attachment) {
            router.notice(.doubtfulPolicy(resource: policy.arn, warning: "\(policy.name): \(warning)"))
        }
    }
}
