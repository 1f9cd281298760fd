import Foundation
import TLS

extension TenantFiles {
    /// ``edit(_:)`` queues nothing.
    package var hasPendingCommands: Bool { get throws { false } }

    /// Decides on what the identity file has while it is locked.
    package func edit<Value>(_ change: (inout TenantBook) throws -> Value) throws -> Value {
        try IdentityFile.edit(identities.file) { file in
            var book: TenantBook = TenantBook(
                path: path,
                configuration: configuration,
                declared: configuration.accounts,
                file: file
            )
            book.sealing = try? sealingKey()
            let value: Value = try change(&book)
            file = book.file
            return value
        }
    }

    /// Creates the identity file and the sealing key if they are missing. They get the owner of the files that the node alone
    /// can read, so that the node can read them when root has created them.
    package func makeFiles() throws {
        let files = FileManager.default
        if !files.fileExists(atPath: identities.file) {
            let keys = configuration.listeners.compactMap(\.tls?.privateKeyFile) + [configuration.cluster?.peers.key]
            let owned = [configuration.dataDirectory] + keys.compactMap { $0 }
            try IdentityFile.edit(identities.file, ownerOf: owned.first(where: files.fileExists)) { _ in }
        }
        if let key = identities.sealingKeyFile, !files.fileExists(atPath: key) {
            try IdentityFile.makeSealingKey(key, for: identities.file)
        }
    }

    /// The tenants that the files have now.
    package func book() throws -> TenantBook { try TenantBook(path, configuration) }
}
