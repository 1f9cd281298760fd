/// What can change alone among the files of a ``CertificateStore`` when the others are not usable.
enum CertificatePart: Hashable, CustomStringConvertible {
    /// The authorities with all revocation lists: a new authority must not count without its list.
    case trust
    /// One more or one newer revocation list.
    case revocationList(String)
    /// The certificate with its key.
    case identity

    var description: String {
        switch self {
        case .trust: "the CAs and revocation lists"
        case .revocationList(let file): "the revocation list \(file)"
        case .identity: "the certificate with its key"
        }
    }
}

extension CertificateFiles {
    /// The parts, in the order in which they are tried.
    var parts: [CertificatePart] {
        [.trust] + revocationListFiles.map(CertificatePart.revocationList) + [.identity]
    }

    /// These files with a part of others in the place of their own.
    func taking(_ part: CertificatePart, from others: CertificateFiles) -> CertificateFiles {
        var files = self
        switch part {
        case .trust:
            files.authorityFiles = others.authorityFiles
            files.revocationListFiles = others.revocationListFiles
        case .revocationList(let file):
            if !revocationListFiles.contains(file) { files.revocationListFiles.append(file) }
        case .identity:
            files.certificateChainFile = others.certificateChainFile
            files.privateKeyFile = others.privateKeyFile
        }
        return files
    }

    fileprivate func paths(of part: CertificatePart) -> [String] {
        switch part {
        case .trust: authorityFiles + revocationListFiles
        case .revocationList(let file): [file]
        case .identity: [certificateChainFile, privateKeyFile].compactMap { $0 }
        }
    }
}

extension CertificateFileContents {
    /// The contents of `files`: those of a part are new, and the others are these. Nil if a file was not read.
    func taking(
        _ part: CertificatePart,
        of files: CertificateFiles,
        from new: CertificateFileContents
    ) -> CertificateFileContents? {
        let changed = Set(files.paths(of: part))
        var contents = CertificateFileContents()
        for path in files.paths {
            guard let found = changed.contains(path) ? new.bytes[path] : bytes[path] else { return nil }
            contents.bytes[path] = found
        }
        return contents
    }
}
