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

    /// Reads the files of a single node, which may have no identity file.
    package init(reading path: String) throws {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: path)
        try self.init(path, ConfigurationFile.parse(ConfigurationFile.text(path), file: path, environment: environment))
    }

    /// Reads the identity file of a configuration, if there is one.
    init(_ path: String, _ configuration: NodeConfiguration) throws {
        var file: IdentityFile = IdentityFile()
        if let identities = configuration.identities?.file, FileManager.default.fileExists(atPath: identities) {
            file = try IdentityFile.load(identities)
        }
        self.init(path: path, configuration: configuration, declared: configuration.accounts, file: file)
    }
}
