import AccessPolicy
import AccessReview
import Backups
import EventModel
import IAM
import KeyManagement
import Logs
import Router
import SansIO
import ServiceKit
import StorePorts
import Trust

/// Describes what takes access away in one state of a store: the Denies of IAM and of resources, guardrails and suspensions.
struct RestrictionSurvey {
    private(set) var access: StoredAccess = .init()

    /// `accounts` are those that the store hosts, with their organizations.
    init(in rows: RestoredRows, accounts: [AccountID: OrganizationPlace?]) throws {
        try addGuardrails(in: rows, of: accounts)
        guard rows.canRead else { return }
        for account in accounts.keys {
            let isSuspended: Bool = try rows.object(Suspension.key(of: account), at: .latest)?["since"] != nil
            access.add("account \(account)", restrictedBy: isSuspended ? ["its suspension"] : [], of: account)
        }
        try addIAM(in: rows)
        try addResources(in: rows)
    }

    private mutating func addGuardrails(in rows: RestoredRows, of accounts: [AccountID: OrganizationPlace?]) throws {
        let entries: [ConfigurationEntry] = try rows.keys(under: GuardrailBook.prefix).map {
            ConfigurationEntry(key: $0, value: try rows.bytes($0, at: .latest) ?? [], revision: 1)
        }
        for guardrail in try GuardrailBook(rows: entries).guardrails.guardrails {
            let items: [String] = DenySet(in: guardrail.document, attachment: .guardrail).titles.map {
                "\($0) in the guardrail \(guardrail.name)"
            }
            for (account, place) in accounts where guardrail.binds(account, in: place) {
                access.add("account \(account)", restrictedBy: items, of: account)
            }
        }
        for account in accounts.keys { access.add("account \(account)", restrictedBy: [], of: account) }
    }

    private mutating func addIAM(in rows: RestoredRows) throws(StoreError) {
        let directory = try IAMDirectory(of: IAMDirectory.prefixes.flatMap(rows.keys), in: rows, at: .latest)
        for (key, identity) in directory.identities {
            guard let account = RowAddress(key.text)?.account else { continue }
            let trust: [String] = DenySet(in: identity.trust?.text, attachment: .trust).titles
            let boundary: [String] = identity.boundary.map { ["the permissions boundary \($0)"] } ?? []
            access.add(
                "\(identity.kind.rawValue) \(identity.name) of account \(account)",
                restrictedBy: directory.denies(of: identity).titles + trust + boundary,
                of: account
            )
        }
    }

    private mutating func addResources(in rows: RestoredRows) throws(StoreError) {
        for table in LaterResourcePolicies().tables {
            try forEachRow(under: table.prefix, in: rows) { key, address, row in
                let denies = DenySet(
                    in: table.paths(row).compactMap { row[path: $0]?.string }.filter { !$0.isEmpty },
                    attachment: .resource
                )
                add(denies, of: address.title(table.noun), in: address.account, needsRow: table.blank(key, [:]) == nil)
            }
        }
        try forEachRow(under: StoredTable(ManagedKey.self).prefix, in: rows) { _, address, row in
            let denies = DenySet(in: ManagedKey(row)?.policy, attachment: .resource)
            add(denies, of: address.title("tenant key"), in: address.account, needsRow: true)
        }
        try forEachRow(under: StoredTable(LogPolicy.self).prefix, in: rows) { _, address, row in
            let denies = DenySet(in: LogPolicy(row)?.document, attachment: .resource)
            add(
                denies,
                of: "each log group of \(address.region)/\(address.account)",
                in: address.account,
                needsRow: false
            )
        }
    }

    /// A default bus and the log groups also exist without the row of their policy.
    private mutating func add(_ denies: DenySet, of subject: String, in account: AccountID, needsRow: Bool) {
        guard !needsRow else { return access.add(subject, restrictedBy: denies.titles, of: account) }
        for title in denies.titles { access.add(AccessEntry(.limit, holder: subject, item: title), of: account) }
    }
}

private func forEachRow(under prefix: String, in rows: RestoredRows, _ body: (String, RowAddress, JSONObject) -> Void)
    throws(StoreError)
{
    for key in rows.keys(under: prefix) {
        if let address = RowAddress(key), let row = try rows.object(key, at: .latest) { body(key, address, row) }
    }
}
