import TLS
import Transport

/// The certificates of the API listeners, reloaded when their files change. Listeners with the same files share them.
package struct ListenerCertificates: Sendable {
    /// How often the files are checked.
    package static let lookInterval: Duration = .seconds(10)

    /// One for each set of files, in the order of the listeners.
    package private(set) var stores: [CertificateStore] = []

    private let prepare: @Sendable (CertificateStore) throws -> Void

    /// `prepare` gets each new store before a listener uses it.
    package init(prepare: @escaping @Sendable (CertificateStore) throws -> Void = { _ in }) { self.prepare = prepare }

    /// The TLS context of a listener; nil for plain text.
    ///
    /// - Throws: ``TLSError`` that names the unusable file.
    package mutating func context(for tls: TLSConfiguration?) throws -> TLSContext? {
        guard let tls else { return nil }
        let files = tls.certificateFiles
        var store = stores.first { $0.files == files }
        if store == nil {
            let made = try CertificateStore(files: files, policy: tls.policy)
            try prepare(made)
            stores.append(made)
            store = made
        }
        return try store?.makeContext(
            role: .server,
            verification: files.authorityFiles.isEmpty ? .none : .optional,
            minimumVersion: tls.minimumVersion,
            applicationProtocols: tls.applicationProtocols
        )
    }
}

extension TLSConfiguration {
    /// The files of a listener: its certificate, and what verifies the certificates of clients.
    var certificateFiles: CertificateFiles {
        var files = CertificateFiles(certificateChainFile: certificateChainFile, privateKeyFile: privateKeyFile)
        if case .optional(let authorities) = peerVerification {
            files.authorityFiles = authorities
            files.revocationListFiles = revocationListFiles
        }
        return files
    }
}

extension NodeConfiguration {
    /// The files that a listener with these files has now: its revocation lists may be others, the rest changes only with a
    /// restart. Listeners that differ only in their lists may share a store, so the lists of all of them count.
    package func listenerFiles(replacing files: CertificateFiles) -> CertificateFiles {
        var lists: [String]?
        for candidate in (listeners + [admin].compactMap { $0 }).compactMap({ $0.tls?.certificateFiles }) {
            var former = files
            former.revocationListFiles = candidate.revocationListFiles
            guard former == candidate else { continue }
            let known = lists ?? []
            lists = known + candidate.revocationListFiles.filter { !known.contains($0) }
        }
        var files = files
        files.revocationListFiles = lists ?? files.revocationListFiles
        return files
    }
}
