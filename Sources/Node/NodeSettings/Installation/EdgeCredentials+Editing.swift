import Synchronization
import TLS

extension EdgeCredentials {
    /// Held while a node rewrites its certificate, roots and lists. Its renewal and a rotation both do.
    package static let writing: Mutex<Void> = Mutex(())

    /// Changes the files of a node, if it could start with the result. Returns whether anything has changed.
    package static func edit(in files: CertificateFiles, _ change: (inout EdgeCredentials) throws -> Void) throws
        -> Bool
    {
        try writing.withLock { _ in
            let present: EdgeCredentials = EdgeCredentials(
                chain: try TextFile.read(files.certificateChainFile ?? ""),
                roots: try TextFile.read(files.authorityFiles.first ?? ""),
                revocationLists: try TextFile.read(files.revocationListFiles.first ?? "")
            )
            var next: EdgeCredentials = present
            try change(&next)
            if next != present { try next.install(in: files) }
            return next != present
        }
    }
}
