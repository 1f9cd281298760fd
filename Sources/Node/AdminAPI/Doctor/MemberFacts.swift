import NodeSettings
import SansIO
import TLS

/// What each member has for itself, but should have like the others. Otherwise a failover changes how the cell behaves.
///
/// Only members exchange these values. Findings name the members that differ, and no digests.
package struct MemberFacts: Codable, Equatable, Sendable {
    var version: String = Release.version
    /// A digest of the role and credentials of each admin user, by name.
    var adminUsers: [String: String] = [:]
    /// The fingerprints of `peers.roots`.
    var roots: [String] = []
    /// A digest of each compared setting of the configuration file, by key; nil if the file has errors.
    var settings: [String: String]?

    /// Settings that are neither replicated, nor the paths and addresses of one machine.
    private static let compared: [String] = [
        "trustDomain", "cell.logMegabytes", "limits", "store", "audit.enabled", "audit.events", "traces.service",
        "gossip.preset", "peers.limits", "peers.requireRevocationLists", "peers.clockSkewSeconds",
        "peers.revocationStalenessHours", "cell.preferredLeader", "cell.returnSeconds", "enrollment.certificateSeconds",
        "enrollment.graceDays",
    ]
    /// Sections whose values may differ, but that all members or none should have.
    private static let optionalSections: [String] = ["traces", "proxy", "monitoring", "webhooks"]

    /// One finding for each fact in which the members differ.
    package static func compare(_ members: [String: MemberFacts], cell: String) -> [Finding] {
        var findings: [Finding] = []
        func check(
            _ severity: Finding.Severity,
            _ name: String,
            _ what: String,
            remedy: String,
            _ value: (MemberFacts) -> String?
        ) {
            let values = members.compactMapValues(value)
            let groups = Dictionary(grouping: values.keys.sorted()) { values[$0] }.values.map {
                $0.joined(separator: ", ")
            }
            guard groups.count > 1 else { return }
            let problem = "the members differ in \(what): \(groups.sorted().joined(separator: " versus "))"
            findings.append(Finding(severity, name, cell, problem, remedy: remedy))
        }
        let versions = Set(members.values.map(\.version)).sorted().joined(separator: ", ")
        check(
            .warning,
            "version",
            "their versions (\(versions))",
            remedy: "Complete the upgrade (docs/operations/high-availability.md)."
        ) {
            $0.version
        }
        check(.warning, "certificate", "peers.roots", remedy: "Install the same root certificates on all members.") {
            $0.roots.joined()
        }
        for user in Set(members.values.flatMap(\.adminUsers.keys)).sorted() {
            let remedy = "Give all members the same admin.users and token files, and reload each."
            check(.error, "adminUsers", "the admin user \(user)", remedy: remedy) { $0.adminUsers[user] ?? "" }
        }
        for key in Set(members.values.compactMap(\.settings).flatMap(\.keys)).sorted() {
            check(
                .warning,
                "settings",
                key,
                remedy: "Set the same value on all members, and restart them one at a time."
            ) { facts in
                facts.settings.map { $0[key] ?? "" }
            }
        }
        return findings
    }
}

extension MemberFacts {
    /// Reads the token files.
    package init(
        users: [AdminUser],
        held: HeldSecrets,
        roots: [X509Certificate],
        settings: FileSettings?,
        enrollment: NodeConfiguration.Enrollment? = nil
    ) {
        func digest(_ texts: [String]) -> String {
            Hexadecimal.text(OpenSSLDigest.sha256(Array(texts.sorted().joined(separator: "\n").utf8)))
        }
        for user in users {
            let tokens = user.tokenFile.flatMap { try? AdminTokenFile.read($0) } ?? []
            adminUsers[user.name] = digest([user.role.rawValue] + held.tokens(for: tokens) + user.certificates)
        }
        self.roots = roots.map(\.fingerprint).sorted()
        guard let values = settings?.values else { return }
        var digests = values.filter { Self.compared.contains(where: $0.key.isWithin) && !SharedSettings.covers($0.key) }
            .mapValues(digest)
        for section in Self.optionalSections where values.keys.contains(where: { $0.isWithin(section) }) {
            digests[section] = "present"
        }
        for (key, kind) in [("certificate", Secret.Kind.edgeAuthority), ("nodes", .nodeAuthority)] {
            digests["enrollment.\(key)"] = (try? enrollment?.configured(kind)).flatMap {
                held.present(for: $0).certificate
            }.map(JoinToken.digest)
        }
        self.settings = digests
    }
}
