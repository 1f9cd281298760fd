import EventModel
import Foundation

extension TenantBook {
    /// `covers` tells whether the certificate for peers covers an account.
    package mutating func apply(_ change: TenantChange, covers: (AccountID) -> Bool) throws -> TenantOutcome {
        let former: TenantBook = self
        return try apply(change, sealing: former.sealingKey, covers: covers)
    }

    /// The accounts of a node that has no files.
    package init(fixed configuration: NodeConfiguration) {
        self.init(
            path: "this node",
            configuration: configuration,
            declared: configuration.accounts,
            file: IdentityFile()
        )
    }
}
