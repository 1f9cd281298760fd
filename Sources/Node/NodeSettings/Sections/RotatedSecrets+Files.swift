import Foundation
import SansIO

extension Secret {
    /// Reads the file of a root key.
    package static func rootKey(inFile path: String) throws(TextFile.Failure) -> Secret {
        Secret(.rootKey, key: Hexadecimal.text(try RootKeySource.key(inFile: path)))
    }

    /// Reads the files of a CA.
    static func authority(_ kind: Kind, certificate: String, key: String) throws(TextFile.Failure) -> Secret {
        func read(_ path: String) throws(TextFile.Failure) -> String {
            do { return try TextFile.read(path) } catch { throw TextFile.Failure(description: "\(path): \(error)") }
        }
        return Secret(kind, key: try read(key), certificate: try read(certificate))
    }
}

extension NodeConfiguration.Enrollment {
    /// The CA in the configured files, whether or not a rotation has replaced it; nil if the cell has none of this kind.
    package func configured(_ kind: Secret.Kind) throws(TextFile.Failure) -> Secret? {
        if kind == .edgeAuthority { return try .authority(kind, certificate: certificate, key: key) }
        guard kind == .nodeAuthority, let nodes else { return nil }
        return try .authority(kind, certificate: nodes.certificate, key: nodes.key)
    }
}

extension RotatedSecrets {
    /// What the configured files would contain if the rotations had rewritten them, by path. Files that are current are left out.
    func files(of paths: [NamedPath]) throws(TextFile.Failure) -> [String: Data] {
        let held: HeldSecrets = try load()
        guard !held.replacements.isEmpty else { return [:] }
        var contents: [String: String] = [:]
        for named in paths {
            if named.isRootKey, let new = held.replacement(for: try .rootKey(inFile: named.path)) {
                contents[named.path] = new.secret.key + "\n"
            } else if named.key.isWithin("admin.users"), named.key.hasSuffix(".tokenFile") {
                let configured: [String] = try AdminTokenFile.read(named.path)
                let present: [String] = configured.map { held.present(for: Secret(.adminToken, key: $0)).key }
                if present != configured { contents[named.path] = present.joined(separator: "\n") + "\n" }
            }
        }
        let sections: [Secret.Kind: String] = [.edgeAuthority: "enrollment", .nodeAuthority: "enrollment.nodes"]
        for (kind, section) in sections {
            guard let certificate = paths.first(where: { $0.key == section + ".certificate" })?.path,
                let key = paths.first(where: { $0.key == section + ".key" })?.path,
                let new = held.replacement(for: try .authority(kind, certificate: certificate, key: key))
            else { continue }
            contents[certificate] = new.secret.certificate
            contents[key] = (key == certificate ? new.secret.certificate ?? "" : "") + new.secret.key
        }
        return contents.mapValues { Data($0.utf8) }
    }
}
