import Authorization
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import SansIO

/// The query of `GET /keys` and `GET /principals`.
package struct IdentityQuery: AdminInput, Equatable {
    package static let queryParameters: [QueryParameter] = [
        .init("account", "Only those of this account"),
        .init("id", "Only the key with this ID, or the principal with this ARN, which then has its policies"),
    ]

    package var account: AccountID?
    package var id: String?

    package init(account: AccountID? = nil, id: String? = nil) {
        self.account = account
        self.id = id
    }

    package init(_ request: HTTPRequest, rest: String) throws {
        self.init()
        for field in request.target.drop(while: { $0 != "?" }).dropFirst().split(separator: "&") {
            let name: Substring = field.prefix { $0 != "=" }
            let value: String = field.dropFirst(name.count + 1).removingPercentEncoding ?? ""
            switch name {
            case "account" where account == nil:
                account = AccountID(value)
                if account == nil { throw AdminRefusal("account must be twelve digits") }
            case "id" where id == nil && !value.isEmpty: id = value
            default: throw AdminRefusal("the query may have an account and an id, each once")
            }
        }
    }

    package var targetSuffix: String {
        let escaped: String? = id?.addingPercentEncoding(withAllowedCharacters: .alphanumerics)
        let fields: [String] = [account.map { "account=\($0)" }, escaped.map { "id=\($0)" }].compactMap { $0 }
        return fields.isEmpty ? "" : "?" + fields.joined(separator: "&")
    }

    func includes(_ id: String, of account: AccountID) -> Bool {
        (self.account ?? account) == account && (self.id ?? id) == id
    }
}

/// What has made a key or a principal.
package enum IdentityOrigin: String, CaseIterable, Decodable, Sendable {
    case configuration
    /// The identity file.
    case file
    /// A command or the admin API.
    case `operator`
    /// The tenant.
    case iam
}

package struct KeysView: AdminView {
    package struct Key: JSONFields {
        package var id, account: String
        /// The ARN of a root or user.
        package var owner: String
        package var isActive: Bool
        package var origin: IdentityOrigin
        /// In RFC 3339. Keys of the configuration have no `created`, and only those of IAM have `lastUsed`.
        package var created, lastUsed: String?
    }

    package var keys: [Key]
}

extension KeysView {
    package init(_ set: IdentitySet, _ query: IdentityQuery, iam: [Key] = []) {
        let own: [Key] = set.keys.filter { query.includes($0.id, of: $0.account) }.map {
            Key(
                id: $0.id,
                account: $0.account.description,
                owner: $0.owner,
                isActive: $0.isActive,
                origin: $0.created == nil ? .configuration : $0.isOfIdentityFile ? .file : .operator,
                created: $0.created
            )
        }
        self.init(
            keys: (own + iam).sorted { ($0.owner, $0.created ?? "", $0.id) < ($1.owner, $1.created ?? "", $1.id) }
        )
    }
}

package struct PrincipalTag: JSONFields {
    package var key, value: String
}

package struct PrincipalsView: AdminView {
    package struct Policy: JSONFields {
        package var name, text: String
    }

    package struct Principal: JSONFields {
        package var arn: String
        package var origin: IdentityOrigin
        /// Whether it is one of IAM that has no access, because the operator has one of the same name.
        package var isHidden: Bool
        package var policyCount, keyCount: Int
        package var tags: [PrincipalTag]
        /// With the boundary and the trust policy. Nil unless the query names the principal.
        package var policies: [Policy]?
    }

    package var principals: [Principal]
}

extension PrincipalsView {
    package init(_ set: IdentitySet, _ query: IdentityQuery, iam: [Principal] = []) {
        var found: [Principal] = []
        for principal in set.principals {
            let declared: PrincipalDeclaration = principal.declaration
            let arn: String = declared.arn(in: principal.account)
            guard query.includes(arn, of: principal.account) else { continue }
            var policies: [Policy] = declared.policies.enumerated().map { Policy(name: "policy \($0 + 1)", text: $1) }
            if let text = declared.permissionsBoundary {
                policies.append(Policy(name: "permissions boundary", text: text))
            }
            if let text = declared.trustPolicy { policies.append(Policy(name: "trust policy", text: text)) }
            found.append(
                Principal(
                    arn: arn,
                    origin: principal.isConfigured ? .configuration : principal.isOfIdentityFile ? .file : .operator,
                    isHidden: false,
                    policyCount: declared.policies.count,
                    keyCount: principal.keyCount,
                    tags: declared.tags.map { PrincipalTag(key: $0.key, value: $0.value) },
                    policies: query.id == nil ? nil : policies
                )
            )
        }
        self.init(principals: (found + iam).sorted { ($0.arn, $0.isHidden ? 1 : 0) < ($1.arn, $1.isHidden ? 1 : 0) })
    }
}

/// A request that changes an account, a principal or a key.
package protocol IdentityInput: AdminBody {
    /// Throws an ``AdminRefusal`` for a field that is not valid.
    func change() throws -> IdentityChange
}

extension IdentityInput {
    fileprivate static func subject(_ text: String, needsPrincipal: Bool) throws -> IdentityFile.Subject {
        let subject: IdentityFile.Subject
        do { subject = try IdentityFile.Subject(text) } catch { throw AdminRefusal("\(error)") }
        guard subject.principal != nil || !needsPrincipal else { throw AdminRefusal("'\(text)' names no user or role") }
        return subject
    }

    fileprivate static func field(_ name: String, _ value: String?, cleared: Bool?) throws
        -> IdentityChange.Field<String>
    {
        guard value == nil || cleared != true else { throw AdminRefusal("the \(name) cannot be both set and removed") }
        return IdentityChange.Field(value, clears: cleared == true)
    }
}

package struct KeyInput: IdentityInput {
    package static let usage: String = "the JSON body needs an id and an action: activate, deactivate or delete"
    package var id, action: String

    package func change() throws -> IdentityChange {
        guard let action = IdentityChange.KeyAction(rawValue: action) else { throw AdminRefusal(Self.usage) }
        return .changeKey(id: id, action)
    }
}

package struct NewKeyInput: IdentityInput {
    package static let usage: String = usage(#"{"principal": ARN or ACCOUNT, "clientToken": TEXT}"#)
    package static let isClosed: Bool = true
    package var principal: String
    /// With it, a repetition gets the secret again, so it is a secret too.
    package var clientToken: String

    package func change() throws -> IdentityChange {
        try AddTenantInput.check(clientToken: clientToken)
        return .createKey(try Self.subject(principal, needsPrincipal: false), clientToken: clientToken)
    }
}

package struct PutAccountInput: IdentityInput {
    package static let usage: String = usage(
        #"{"account": ACCOUNT}, optionally with "name", "organization", "organizationPaths", "noOrganization", "#
            + #""quotas" and "force""#
    )
    package static let isClosed: Bool = true
    package var account: String
    package var name: String?
    package var organization: String?
    package var organizationPaths: [String]?
    package var noOrganization: Bool?
    package var quotas: QuotaValues?
    /// Adds the account although another cell is known to host it.
    package var force: Bool?

    package func change() throws -> IdentityChange {
        guard let id = AccountID(account) else { throw AdminRefusal("an account is twelve digits") }
        try AddTenantInput.check(name: name)
        try AddTenantsInput.check(organization: organization, paths: organizationPaths)
        var fields: IdentityChange.AccountFields = IdentityChange.AccountFields()
        fields.name = name
        fields.organization = try Self.field("organization", organization, cleared: noOrganization)
        fields.paths = organizationPaths
        fields.quotas = try quotas?.changes() ?? []
        return .putAccount(id, fields)
    }
}

package struct PutPrincipalInput: IdentityInput {
    package static let usage: String = usage(
        #"{"arn": ARN}, optionally with "policies", "boundary", "noBoundary", "trust", "noTrust", "tags" and "removeTags""#
    )
    package static let isClosed: Bool = true
    package var arn: String
    /// The texts of all identity policies.
    package var policies: [String]?
    package var boundary: String?
    package var noBoundary: Bool?
    package var trust: String?
    package var noTrust: Bool?
    package var tags: [PrincipalTag]?
    package var removeTags: [String]?

    package func change() throws -> IdentityChange {
        var fields: IdentityChange.PrincipalFields = IdentityChange.PrincipalFields()
        fields.policies = policies
        fields.boundary = try Self.field("boundary", boundary, cleared: noBoundary)
        fields.trust = try Self.field("trust policy", trust, cleared: noTrust)
        for tag in tags ?? [] { fields.tags[tag.key] = tag.value }
        fields.removedTags = removeTags ?? []
        guard fields.tags[""] == nil else { throw AdminRefusal("a tag needs a key") }
        return .putPrincipal(try Self.subject(arn, needsPrincipal: true), fields)
    }
}

package struct RemovePrincipalInput: IdentityInput {
    package static let usage: String = usage(#"{"arn": ARN}"#)
    package static let isClosed: Bool = true
    package var arn: String

    package func change() throws -> IdentityChange { .removePrincipal(try Self.subject(arn, needsPrincipal: true)) }
}

package struct IdentityChangeView: AdminView {
    package var account: String
    package var changed: Bool
    package var warnings: [String]
    /// Only of a new key.
    package var accessKeyId, secretAccessKey: String?
}

extension IdentityChangeView {
    package init(_ outcome: IdentityOutcome) {
        self.init(
            account: outcome.account.description,
            changed: outcome.isChanged,
            warnings: outcome.warnings,
            accessKeyId: outcome.key?.id,
            secretAccessKey: outcome.key?.secret
        )
    }
}

package struct AddTenantsInput: AdminBody {
    package struct Tenant: JSONFields {
        package var account: String
        package var name: String?
    }

    package static let usage: String = usage(
        #"{"tenants": [{"account": ACCOUNT, "name": NAME}, ...], "clientToken": TEXT}, optionally with "organization", "#
            + #""organizationPaths", "quotas", "force", "noOrganization" and "allowSameName""#
    )
    package static let isClosed: Bool = true
    package var tenants: [Tenant]
    package var clientToken: String
    package var organization: String?
    package var organizationPaths: [String]?
    package var quotas: QuotaValues?
    package var force, noOrganization, allowSameName: Bool?

    package func batch() throws -> TenantBatch {
        try AddTenantInput.check(clientToken: clientToken)
        try Self.check(organization: organization, paths: organizationPaths)
        guard organization == nil || noOrganization != true else {
            throw AdminRefusal("'organization' and 'noOrganization' exclude each other")
        }
        var seen: Set<AccountID> = []
        let wanted: [TenantFiles.NewTenant] = try tenants.map { tenant in
            guard let id = AccountID(tenant.account), seen.insert(id).inserted else {
                throw AdminRefusal("each account is twelve digits, and is named once")
            }
            try AddTenantInput.check(name: tenant.name)
            return TenantFiles.NewTenant(account: id, name: tenant.name)
        }
        let common: TenantChange.Addition = TenantChange.Addition(
            name: nil,
            organization: organization.map { .init(id: $0, paths: organizationPaths ?? []) },
            quotas: try quotas?.changes() ?? [],
            clientToken: clientToken
        )
        return TenantBatch(wanted, common: common, allowsSameName: allowSameName == true)
    }

    /// An organization that is merely unusual causes a warning later.
    fileprivate static func check(organization: String?, paths: [String]?) throws {
        guard organization != nil || paths == nil else { throw AdminRefusal("paths need an organization") }
        let texts: [String] = (organization.map { [$0] } ?? []) + (paths ?? [])
        guard texts.count <= 17, texts.allSatisfy({ (1...1_024).contains($0.utf8.count) }) else {
            throw AdminRefusal("an organization looks like o-a1b2c3, and has up to 16 paths like o-a1b2c3/r-1/ou-1/")
        }
    }
}

package struct AddedTenantsView: AdminView {
    package struct Tenant: JSONFields {
        package var account: String
        /// Nil if the account existed, and has no active key of the client token.
        package var accessKeyId, secretAccessKey: String?
    }

    package var tenants: [Tenant]
    package var warnings: [String]
}

extension AddedTenantsView {
    package init(_ batch: TenantBatch, _ outcome: TenantBatch.Outcome) {
        let tenants: [Tenant] = zip(batch.tenants, outcome.keys).map {
            Tenant(account: $0.account.description, accessKeyId: $1?.id, secretAccessKey: $1?.secret)
        }
        self.init(tenants: tenants, warnings: outcome.warnings)
    }
}
