import Foundation
import SansIO
import TLS

extension EdgeCredentials {
    /// Replaces the files of an edge, if it could start with the new ones. The key stays, and the lists go into the first list file.
    package func install(in files: CertificateFiles) throws { try install(in: files, owner: nil) }

    func install(in files: CertificateFiles, owner: (user: uid_t, group: gid_t)?, now: Timestamp = .system) throws {
        guard let certificate = files.certificateChainFile, let authorities = files.authorityFiles.first,
            let lists = files.revocationListFiles.first
        else { throw JoinFailure("peers must name a certificate, roots and a revocation list") }
        let contents = [(lists, revocationLists), (certificate, chain), (authorities, roots)]
        let suffix = ".received"
        defer { for (path, _) in contents { unlink(path + suffix) } }
        for (path, text) in contents { try DurableFile.write(Array(text.utf8), to: path + suffix, owner: owner) }
        let trial = try CertificateStore(
            files: CertificateFiles(
                certificateChainFile: certificate + suffix,
                privateKeyFile: files.privateKeyFile,
                authorityFiles: [authorities + suffix],
                revocationListFiles: [lists + suffix]
            )
        )
        _ = try ChainVerifier(trial).verify(trial.ownChain, usage: .client, now: now)
        // New roots come first and former ones go last, so that the edge can start after a crash at any point.
        try Self.add(roots: roots, to: authorities, owner: owner)
        for (path, _) in contents {
            guard rename(path + suffix, path) == 0 else { throw DurableFile.failure(path) }
            try DurableFile.syncDirectory(of: path)
        }
    }

    /// Adds roots to those in a file. Returns whether any was new.
    @discardableResult
    package static func add(roots: String, to path: String, owner: (user: uid_t, group: gid_t)? = nil) throws -> Bool {
        let present = (try? X509Certificate.parse(TextFile.read(path), name: path))?.map(\.pem) ?? []
        let added = try X509Certificate.parse(roots, name: "the roots").map(\.pem).filter { !present.contains($0) }
        if !added.isEmpty { try DurableFile.write(Array((added + present).joined().utf8), to: path, owner: owner) }
        return !added.isEmpty
    }
}
