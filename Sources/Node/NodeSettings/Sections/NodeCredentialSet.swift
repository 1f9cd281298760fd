import Foundation
import SansIO
import TLS

extension NodeCredentialSet {
    /// Replaces the files of a node, if it could start with the new ones. The keys stay.
    package func install(
        in files: CertificateFiles,
        api apiFiles: CertificateFiles?,
        owner: (user: uid_t, group: gid_t)? = nil,
        now: Timestamp = .system
    ) throws {
        try peers.install(in: files, owner: owner, now: now)
        guard let api, let path = apiFiles?.certificateChainFile, let key = apiFiles?.privateKeyFile,
            (try? TextFile.read(path)) != api
        else { return }
        let leaf = try X509Certificate.parse(api, name: "the certificate for listeners")[0]
        guard try leaf.publicKeyDER == SigningRequest(key: TextFile.read(key)).publicKeyDER else {
            throw JoinFailure("the certificate for listeners is not for \(key)")
        }
        try DurableFile.write(Array(api.utf8), to: path, owner: owner)
    }
}

extension NodeConfiguration {
    /// The certificate and key of the listeners that are renewed together with the certificate for peers; nil if there are none.
    package var renewedListenerFiles: CertificateFiles? {
        guard cluster?.peers.registrar != nil else { return nil }
        let path = URL(fileURLWithPath: dataDirectory + "/api.pem").standardizedFileURL
        return allListeners.compactMap(\.tls).first { tls in
            tls.certificateChainFile.map { URL(fileURLWithPath: $0).standardizedFileURL } == path
        }.map { CertificateFiles(certificateChainFile: $0.certificateChainFile, privateKeyFile: $0.privateKeyFile) }
    }
}
