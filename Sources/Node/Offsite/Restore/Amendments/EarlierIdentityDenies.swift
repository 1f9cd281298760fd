import AccessPolicy
import Backups
import EventModel
import IAM
import SansIO
import ServiceKit
import StorePorts

/// A user or a role keeps its latest policies, and gets back the Denies that protected the restored data from it.
struct EarlierIdentityDenies: RestoreAmendment {
    let prefixes: [String] = IAMDirectory.prefixes

    func amend(_ rows: inout RestoredRows) throws(StoreError) -> [String] {
        let changed: [String] = prefixes.flatMap(rows.changedKeys).filter { rows.exists($0, at: .earlier) }
        let keys: [TextKey: [String]] = Dictionary(grouping: prefixes.flatMap(rows.keys), by: Self.account)
        var names: [String] = []
        var trusting: [String] = []
        for account in Set(changed.map(Self.account)).sorted() {
            let earlier = try IAMDirectory(of: keys[account] ?? [], in: rows, at: .earlier)
            let latest = try IAMDirectory(of: keys[account] ?? [], in: rows, at: .latest)
            let namesakes: [TextKey: [IAMIdentity]] = Dictionary(grouping: earlier.identities.values, by: Self.name)
            for (key, identity) in latest.identities.sorted(by: { $0.key < $1.key }) {
                // One that was made again under its name takes the place of the former one.
                guard let former = earlier.identities[key] ?? namesakes[Self.name(of: identity)]?.first else {
                    continue
                }
                guard var row = try rows.object(key.text, at: .latest) else { continue }
                let name: String = "\(account.text)/\(Self.name(of: identity).text)"
                var amended: IAMIdentity = identity
                let missing: DenySet = earlier.denies(of: former).subtracting(latest.denies(of: identity))
                if !missing.isEmpty {
                    let text: String? = identity.inlinePolicies[IAMIdentity.restoredPolicyName]
                    amended.inlinePolicies[IAMIdentity.restoredPolicyName] = missing.added(to: text)
                    names.append(name)
                }
                let trust: TrustPolicy? = Self.trust(of: identity, withDeniesOf: former)
                if let trust {
                    amended.trust = trust
                    trusting.append(name)
                }
                guard !missing.isEmpty || trust != nil else { continue }
                // The row has further fields, such as the tags.
                for member in amended.object.members { row[member.key] = member.value }
                try rows.write(JSONValue.object(row).bytes, at: key.text, format: amended.minimumLogFormat)
            }
        }
        let again: String = "get back the Denies of that time"
        return Self.note("Users and roles that \(again), as the inline policy \(DenySet.name)", names)
            + Self.note("Trust policies that \(again), as statements \(DenySet.name)N", trusting)
    }

    /// Nil if none is missing.
    private static func trust(of role: IAMIdentity, withDeniesOf former: IAMIdentity) -> TrustPolicy? {
        guard let latest = role.trust, let earlier = former.trust else { return nil }
        let missing: DenySet = DenySet(in: earlier.text, attachment: .trust)
            .subtracting(DenySet(in: latest.text, attachment: .trust))
        return missing.isEmpty ? nil : latest.replacingText(missing.added(to: latest.text), alsoBoundAs: earlier)
    }

    private static func name(of identity: IAMIdentity) -> TextKey {
        TextKey("\(identity.kind.rawValue)/\(identity.name)")
    }

    /// A key is `KIND/REGION/ACCOUNT/NAME`.
    private static func account(in key: String) -> TextKey {
        TextKey(String(key.split(separator: "/").dropFirst(2).first ?? ""))
    }
}
