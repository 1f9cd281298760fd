import EventModel
import SansIO

/// A session that STS has issued. The decider caches its policies by object identity, so reuse one object for each token.
public final class RoleSession: Sendable, Equatable {
    package let roleARN: String
    /// The session ends with the role of this id, even if another role takes its name.
    package let roleID: String
    package let name: String
    package let account: AccountID
    package let issuedAt: Timestamp
    /// They override the role's tags with the same key, in any letter case.
    package let tags: [Tag]
    /// The inline session policy.
    package let policy: String?
    /// The managed session policies, whose current versions apply.
    package let policyARNs: [String]
    /// Further condition keys of every request, such as `aws:SourceIdentity`.
    package let context: ConditionValues
    /// Who assumed the role, for the audit log and explanations.
    package let assumedBy: String
    package let sourceIdentity: String?
    /// The keys of the tags that pass on to the next session of a role chain.
    package let transitiveTagKeys: [String]
    /// The session and who assumed it, as the history of events names it.
    package let label: String

    package init(
        roleARN: String,
        roleID: String,
        name: String,
        account: AccountID,
        issuedAt: Timestamp,
        tags: [Tag] = [],
        policy: String? = nil,
        policyARNs: [String] = [],
        context: ConditionValues = [],
        assumedBy: String = "",
        sourceIdentity: String? = nil,
        transitiveTagKeys: [String] = []
    ) {
        self.roleARN = roleARN
        self.roleID = roleID
        self.name = name
        self.account = account
        self.issuedAt = issuedAt
        self.tags = tags
        self.policy = policy
        self.policyARNs = policyARNs
        self.context = context
        self.assumedBy = assumedBy
        self.sourceIdentity = sourceIdentity
        self.transitiveTagKeys = transitiveTagKeys
        label = Self.label(role: roleARN, name: name, assumedBy: assumedBy)
    }

    package var subject: AccessRequest.Subject { .session(role: roleARN, self) }

    /// Compares object identities.
    public static func == (left: RoleSession, right: RoleSession) -> Bool { left === right }
}
