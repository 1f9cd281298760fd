import AccessPolicy
import AccessReview
import Authorization
import Backups
import EventModel
import IAM
import NodeSettings
import Queues
import RetainedBuses
import RetainedModel
import SansIO
import ServiceKit
import StorePorts
import WebhookSources

/// Describes the access in one state of a store, so that `AccessChange` can compare two of them.
///
/// An entry stays the same if an amendment only takes access away.
package struct AccessSurvey {
    package private(set) var access: StoredAccess = .init()
    /// The policies that may test tags, in lower case.
    private var policies: [String] = []
    /// The accounts, with their organizations.
    private var places: [AccountID: OrganizationPlace?] = [:]

    /// That of an identity file alone.
    package init(of identities: IdentityFile) {
        for account in identities.accounts {
            guard let id = AccountID(account.id) else { continue }
            addAccount(id, in: account.organization.map { OrganizationPlace(id: $0.id, paths: $0.paths) })
            addKeys(account.keys, of: "account \(id)", in: id)
            for principal in account.principals {
                addKeys(principal.keys, of: "\(principal.kind) \(principal.name) of account \(id)", in: id)
                if let declaration = principal.declaration { addRights(of: declaration, in: id) }
            }
        }
    }

    /// Without the root key, it knows only the declared identities, the guardrails, and which IAM access keys exist.
    init(in rows: RestoredRows) throws {
        var entries: [ConfigurationEntry] = []
        for key in ["identity/", "cell-state/"].flatMap(rows.keys) {
            entries.append(ConfigurationEntry(key: key, value: try rows.bytes(key, at: .latest) ?? [], revision: 1))
        }
        let identities = try StoredIdentities(rows: entries)
        self.init(of: try identities.inForce)
        for account in try identities.configured { addConfigured(account) }
        access.merge(try RestrictionSurvey(in: rows, accounts: places).access)
        for key in rows.keys(under: StoredTable(IAMAccessKey.self).prefix) {
            guard let address = RowAddress(key) else { continue }
            if rows.canRead, try rows.object(key, at: .latest).flatMap(IAMAccessKey.init)?.status != .active {
                continue
            }
            add(.credential, "account \(address.account)", "the access key \(address.name)", in: address.account)
        }
        guard rows.canRead else { return }
        try addIAM(in: rows)
        try addWebhooks(in: rows)
        let shared: [ARN] = try addResourcePolicies(in: rows)
        access.merge(try EventFlows(in: rows).access(shared: shared))
        try addResourceTags(in: rows)
    }

    private mutating func add(_ kind: AccessEntry.Kind, _ holder: String, _ item: String, in account: AccountID) {
        access.add(AccessEntry(kind, holder: holder, item: item), of: account)
    }

    /// An account of both sources is in the organization that the later one names, if that names any.
    private mutating func addAccount(_ account: AccountID, in place: OrganizationPlace?) {
        places.updateValue(place ?? places[account] ?? nil, forKey: account)
    }

    /// A key of the configuration can get another secret under its ID.
    private mutating func addConfigured(_ account: NodeConfiguration.Account) {
        let id: AccountID = account.id
        func items(_ keys: [NodeConfiguration.Key]) -> [String] {
            keys.map { "the access key \($0.id) \(JSONValue.string($0.secret).version)" }
        }
        addAccount(id, in: account.organizationID.map { OrganizationPlace(id: $0, paths: account.organizationPaths) })
        for item in items(account.keys) { add(.credential, "account \(id)", item, in: id) }
        for principal in account.principals {
            let holder: String = Self.title(of: principal.declaration, in: id)
            for item in items(principal.keys) + principal.certificates.map({ "the client certificate \($0)" }) {
                add(.credential, holder, item, in: id)
            }
            addRights(of: principal.declaration, in: id)
        }
    }

    private static func title(of principal: PrincipalDeclaration, in account: AccountID) -> String {
        "\(principal.kind.rawValue) \(principal.name) of account \(account)"
    }

    private mutating func addRights(of principal: PrincipalDeclaration, in account: AccountID) {
        let holder: String = Self.title(of: principal, in: account)
        addPolicies(principal.policies, of: holder, in: account)
        addTags(principal.tags.map { Tag(key: $0.key, value: $0.value) }, of: holder, in: account)
        if let trust = principal.trustPolicy { addTrust(trust, of: holder, in: account) }
        let boundary: [String] =
            principal.permissionsBoundary.map { ["its permissions boundary \(JSONValue.string($0).version)"] } ?? []
        let denies: [DenySet] = [
            DenySet(in: principal.policies, attachment: .identity),
            DenySet(in: principal.trustPolicy, attachment: .trust),
        ]
        access.add(holder, restrictedBy: boundary + denies.flatMap(\.titles), of: account)
    }

    private mutating func addKeys(_ keys: [IdentityFile.Key], of holder: String, in account: AccountID) {
        for key in keys where key.active { add(.credential, holder, "the access key \(key.id)", in: account) }
    }

    private mutating func addPolicies(_ texts: [String], of holder: String, in account: AccountID) {
        for text in texts { add(.right, holder, "a policy \(JSONValue.string(text).version)", in: account) }
        policies += texts.map { $0.lowercased() }
    }

    private mutating func addTags(_ tags: [Tag], of holder: String, in account: AccountID) {
        for tag in tags { add(.right, holder, "the tag \(tag.key)=\(tag.value)", in: account) }
    }

    private mutating func addTrust(_ text: String, of holder: String, in account: AccountID) {
        for statement in PolicyTree(stored: text, attachment: .trust)?.statementsOf2012 ?? []
        where statement.object?["Effect"] == "Allow" {
            add(.role, holder, "a statement of trust \(statement.version)", in: account)
        }
    }

    private mutating func addIAM(in rows: RestoredRows) throws(StoreError) {
        for key in rows.keys(under: StoredTable(ManagedPolicy.self).prefix) {
            guard let address = RowAddress(key),
                let policy = try rows.object(key, at: .latest).flatMap(ManagedPolicy.init)
            else { continue }
            addPolicies([policy.text].compactMap { $0 }, of: "whoever has \(policy.arn)", in: address.account)
        }
        let table: LaterTags.Table = .init(prefix: StoredTable(IAMIdentity.self).prefix, noun: "identity")
        for key in rows.keys(under: table.prefix) {
            guard let account = RowAddress(key)?.account, let row = try rows.object(key, at: .latest),
                let identity = IAMIdentity(row)
            else { continue }
            let holder: String = "\(identity.kind.rawValue) \(identity.name) of account \(account)"
            let inline: [String] = identity.inlinePolicies.filter { $0.key != DenySet.name }.map(\.value)
            addPolicies(inline, of: holder, in: account)
            addTags(table.tags(in: row), of: holder, in: account)
            for arn in identity.attachedPolicies { add(.right, holder, "the policy \(arn)", in: account) }
            for group in identity.groups { add(.right, holder, "the rights of the group \(group)", in: account) }
            if let trust = identity.trust { addTrust(trust.text, of: holder, in: account) }
        }
    }

    private mutating func addWebhooks(in rows: RestoredRows) throws(StoreError) {
        for key in rows.keys(under: StoredTable(WebhookSource.self).prefix) {
            guard let address = RowAddress(key), let row = try rows.object(key, at: .latest) else { continue }
            let item: String = "its secret \(row.values(at: [["secret"]]).version)"
            add(.credential, "the sender of \(address.title("webhook source"))", item, in: address.account)
        }
    }

    /// Returns the resources whose events other accounts may read.
    private mutating func addResourcePolicies(in rows: RestoredRows) throws(StoreError) -> [ARN] {
        var shared: [ARN] = []
        for table in LaterResourcePolicies().tables {
            for key in rows.keys(under: table.prefix) {
                guard let address = RowAddress(key), let row = try rows.object(key, at: .latest) else { continue }
                let texts: [String] = table.paths(row).compactMap { row[path: $0]?.string }
                policies += texts.map { $0.lowercased() }
                for statement in texts.flatMap({ PolicyTree(stored: $0)?.statementsOf2012 ?? [] }) {
                    let outsiders: [String] = Outsiders.admitted(by: statement, besides: address.account)
                    for name in outsiders {
                        add(.grant, name, "access to \(address.title(table.noun))", in: address.account)
                    }
                    let actions: String = statement.object?["Action"]?.text.lowercased() ?? "*"
                    guard !outsiders.isEmpty, ["*", "receive", "subscriber"].contains(where: { actions.contains($0) })
                    else { continue }
                    if table.prefix == QueueKey.configurationPrefix { shared.append(address.arn("sqs", address.name)) }
                    if let bus = RetainedBusRecord(row).flatMap({ ARN($0.arn.description) }) { shared.append(bus) }
                }
            }
        }
        return shared
    }

    /// Only a tag that some policy tests gives access.
    private mutating func addResourceTags(in rows: RestoredRows) throws(StoreError) {
        let tested: Set<TextKey> = Set(
            policies.flatMap { $0.split(separator: "resourcetag/").dropFirst() }.map { rest in
                TextKey(String(rest.prefix { $0 != "\"" && $0 != "}" }))
            }
        )
        for table in LaterTags.tables where !tested.isEmpty {
            for key in rows.keys(under: table.prefix) {
                guard let address = RowAddress(key), let row = try rows.object(key, at: .latest) else { continue }
                for tag in table.tags(in: row) where tested.contains(TextKey(tag.key.lowercased())) {
                    let holder: String = "whoever a policy admits by the tag \(tag.key)=\(tag.value)"
                    add(.right, holder, "access to \(address.title(table.noun))", in: address.account)
                }
            }
        }
    }
}
