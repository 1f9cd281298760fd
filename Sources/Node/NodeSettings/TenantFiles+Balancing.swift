import EventModel
import Foundation

extension TenantFiles {
    /// The accounts that only the identity file declares, each with its organization.
    package func movableAccounts() throws -> [String: IdentityFile.Organization?] {
        guard FileManager.default.fileExists(atPath: identities.file) else { return [:] }
        let declared = Set(configuration.accounts.map(\.id.description))
        let accounts = try IdentityFile.load(identities.file).accounts.filter { !declared.contains($0.id) }
        return Dictionary(accounts.map { ($0.id, $0.organization) }) { first, _ in first }
    }
}
