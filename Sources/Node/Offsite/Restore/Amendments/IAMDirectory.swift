import AccessPolicy
import Backups
import EventModel
import IAM
import SansIO
import ServiceKit
import StorePorts

/// The users, roles, groups and managed policies in some rows, at one time.
struct IAMDirectory {
    private static let policies: String = StoredTable(ManagedPolicy.self).prefix
    static let prefixes: [String] = [StoredTable(IAMIdentity.self).prefix, policies]

    /// The users and roles, by the keys of their rows.
    private(set) var identities: [TextKey: IAMIdentity] = [:]
    private var groupsByID: [TextKey: IAMIdentity] = [:]
    private var textsByARN: [TextKey: String] = [:]

    init(of keys: [String], in rows: RestoredRows, at time: RestoredRows.Time) throws(StoreError) {
        for key in keys {
            guard let row = try rows.object(key, at: time) else { continue }
            if key.hasBytePrefix(Self.policies) {
                if let policy = ManagedPolicy(row) { textsByARN[TextKey(policy.arn)] = policy.text }
            } else if let identity = IAMIdentity(row) {
                if identity.kind == .group {
                    groupsByID[TextKey(identity.id)] = identity
                } else {
                    identities[TextKey(key)] = identity
                }
            }
        }
    }

    /// AWS's own policies have no Deny.
    func denies(of identity: IAMIdentity) -> DenySet {
        let holders: [IAMIdentity] = [identity] + identity.groups.compactMap { groupsByID[TextKey($0)] }
        let arns: [String] = holders.flatMap(\.attachedPolicies) + holders.compactMap(\.boundary)
        let inline: [String] = holders.flatMap(\.inlinePolicies.values)
        return DenySet(in: (inline + arns.compactMap { textsByARN[TextKey($0)] }).sorted(), attachment: .identity)
    }
}
