import EmbeddedStore
import EventModel
import Foundation
import ServiceKit
import StorePorts

/// What the rows of a stopped node's store tell by their keys alone, because their values may be encrypted.
extension TenantFiles {
    /// Refuses to add accounts without an organization if they have left data here as members of one, whose guardrails may bind it.
    package func requireNoFormerOrganization(of accounts: [AccountID]) throws {
        let keys: Set<String> = try storedKeys(withPrefixes: accounts.map(Self.organizationRow))
        guard let account = accounts.first(where: { keys.contains(Self.organizationRow(of: $0)) }) else { return }
        throw Failure(
            description: "account \(account) has data here, which the guardrails of its former organization may bind. "
                + "Repeat the command with --organization and the account's paths, or with --no-organization"
        )
    }

    /// Whether the store comes from a backup and has peers, so that its accounts may have moved on since.
    package func mayHaveStaleAccounts() throws -> Bool {
        try configuration.cluster != nil && !storedKeys(withPrefixes: [StoreOrigins.key]).isEmpty
    }

    /// The row in which `AccountRecords` keeps the organization of an account.
    private static func organizationRow(of account: AccountID) -> String {
        "account/\(ResourceKey.global)/\(account)/account"
    }

    private func storedKeys(withPrefixes prefixes: [String]) throws -> Set<String> {
        let data: String = configuration.dataDirectory
        guard !prefixes.isEmpty, FileManager.default.fileExists(atPath: data + "/rocksdb/CURRENT") else { return [] }
        return Set(try ReadOnlyRows.configuration(prefixes: prefixes, in: data).map(\.key))
    }
}
