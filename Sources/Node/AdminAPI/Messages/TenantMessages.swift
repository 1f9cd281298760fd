import Accounting
import EventModel
import JSONRecords
import NodeSettings
import NodeSupport

/// Quotas by name. In a request, `null` stands for the general quota.
package struct QuotaValues: RawRepresentable, SelfDescribingField, Sendable {
    package let rawValue: JSONObject

    package init(rawValue: JSONObject) { self.rawValue = rawValue }

    package init(_ changes: [QuotaChange]) {
        rawValue = changes.reduce(into: JSONObject()) { $0[$1.name] = $1.value.map { .integer($0) } ?? JSONValue.null }
    }

    package init(of tenant: TenantFiles.Tenant) {
        self.init(tenant.quotas.sorted { $0.key < $1.key }.map { QuotaChange(name: $0.key, value: $0.value) })
    }

    package init(from decoder: any Decoder) throws {
        let value: JSONValue = try JSONValue(from: decoder)
        guard value.isNull || value.object != nil else { throw RecordDecoder.Mismatch() }
        rawValue = value.object ?? [:]
    }

    package static var sample: QuotaValues { QuotaValues([]) }

    package static var schema: JSONObject {
        var properties: JSONObject = [:]
        for quota in Quota.allCases {
            properties[quota.rawValue] = .object([
                "type": "integer", "nullable": true, "minimum": .integer(quota.range.lowerBound),
                "maximum": .integer(quota.range.upperBound),
            ])
        }
        return ["type": "object", "properties": .object(properties)]
    }

    func changes() throws -> [QuotaChange] {
        var changes: [QuotaChange] = []
        for member in rawValue.members {
            guard member.key.utf8.count <= 64 else { throw AdminRefusal("the name of a quota is too long") }
            // No quota may be 0, so the error for another type names the range.
            let change = QuotaChange(name: member.key, value: member.value.isNull ? nil : member.value.integer ?? 0)
            if let fault = change.fault { throw AdminRefusal(fault) }
            guard !changes.contains(where: { $0.name == change.name }) else {
                throw AdminRefusal("the quota \(change.name) is repeated")
            }
            changes.append(change)
        }
        return changes
    }
}

package struct TenantInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT}"#)
    package static let isClosed: Bool = true
    package var account: String
}

package struct SuspendInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT, "reason": TEXT}"#)
    package static let isClosed: Bool = true
    package var account: String
    package var reason: String
}

package struct QuotasInput: AdminBody {
    package static let usage: String = usage(#"{"account": ACCOUNT, "quotas": {NAME: NUMBER or null, ...}}"#)
    package static let isClosed: Bool = true
    package var account: String
    package var quotas: QuotaValues
}

package struct AddTenantInput: AdminBody {
    package static let usage: String = usage(
        #"{"account": ACCOUNT, "clientToken": TEXT}, optionally with "name", "organization", "organizationPaths", "#
            + #""quotas", "force" and "noOrganization""#
    )
    package static let isClosed: Bool = true
    package var account: String
    /// With it, a repetition gets the secret again, so it is a secret too.
    package var clientToken: String
    package var name: String?
    package var organization: String?
    package var organizationPaths: [String]?
    package var quotas: QuotaValues?
    /// Adds the account although another cell is known to host it.
    package var force: Bool?
    /// Lets a removed account leave the organization whose guardrails bind it.
    package var noOrganization: Bool?

    private static func isWord(_ text: String, _ lengths: ClosedRange<Int>) -> Bool {
        lengths.contains(text.utf8.count) && text.utf8.allSatisfy { (0x21...0x7E).contains($0) }
    }

    static func check(clientToken: String) throws {
        guard isWord(clientToken, 16...128) else {
            throw AdminRefusal("a client token is 16 to 128 ASCII characters without spaces, such as a random UUID")
        }
    }

    static func check(name: String?) throws {
        guard name.map(TenantChange.isName) != false else {
            throw AdminRefusal("a name is 1 to 64 letters, digits, '-' and '_'")
        }
    }

    func addition() throws -> TenantChange.Addition {
        try Self.check(clientToken: clientToken)
        try Self.check(name: name)
        guard organization == nil || noOrganization != true else {
            throw AdminRefusal("'organization' and 'noOrganization' exclude each other")
        }
        guard organization.map(TenantChange.isName) != false else {
            throw AdminRefusal("an organization looks like o-a1b2c3")
        }
        let paths: [String] = organizationPaths ?? []
        let isWithin: (String) -> Bool = { path in organization.map { path.hasPrefix($0 + "/") } ?? false }
        guard paths.count <= 16, paths.allSatisfy({ Self.isWord($0, 1...1_024) && isWithin($0) }) else {
            throw AdminRefusal("an account has up to 16 paths, which begin with its organization: o-a1b2c3/r-1/ou-1/")
        }
        return TenantChange.Addition(
            name: name,
            organization: organization.map { .init(id: $0, paths: paths) },
            quotas: try quotas?.changes() ?? [],
            clientToken: clientToken
        )
    }
}

package struct TenantView: AdminView {
    package struct Suspension: JSONFields {
        package var reason: String
        /// In RFC 3339.
        package var since: String
    }

    package var account: String
    package var name: String?
    package var organization: String?
    package var organizationPaths: [String]
    /// The numbers without what the tenant has created through IAM.
    package var keys: Int
    package var users: Int
    package var roles: Int
    /// Its own quotas. The general ones apply besides.
    package var quotas: QuotaValues
    package var suspension: Suspension?
    package var isHosted: Bool
}

package struct TenantsView: AdminView {
    package var cell: String
    /// The URL of the first API listener; nil if the system chooses its port.
    package var endpoint: String?
    package var regions: [String]
    package var tenants: [TenantView]
}

package struct AddedTenantView: AdminView {
    package var tenant: TenantView
    /// False for a repetition.
    package var changed: Bool
    package var warnings: [String]
    package var accessKeyId: String
    package var secretAccessKey: String
    package var endpoint: String?
    package var region: String
}

package struct TenantChangeView: AdminView {
    /// Only after a change of quotas.
    package var tenant: TenantView?
    package var changed: Bool
}
