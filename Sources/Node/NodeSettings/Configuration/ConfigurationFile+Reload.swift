import TLS
import Transport

extension ConfigurationFile.Reading {
    /// Whether a section at the top of the file has no mistake. One that is missing may be there under a mistyped key.
    package func isSound(_ section: String) -> Bool {
        !problems.contains { $0.path.isWithin(section) } && (tree[section] != nil || !hasUnknownKey(in: ""))
    }

    /// Whether the file has accounts, if only under a mistyped key. A file without any is not the whole configuration of a
    /// node, so it takes none away.
    var namesAccounts: Bool {
        tree["accounts"]?.list?.isEmpty == false || tree["identities"] != nil || hasUnknownKey(in: "")
    }

    /// Whether a section has a key that the configuration does not have; the empty section is the whole file.
    private func hasUnknownKey(in section: String) -> Bool {
        problems.contains { problem in
            let parent = problem.path.split(separator: ".").dropLast().joined(separator: ".")
            return problem.isUnknownKey && parent == section
        }
    }

    /// The files of the node's certificate for peers; nil when `peers` does not name them all, or might under a mistyped key.
    package var certificateFiles: CertificateFiles? {
        guard !hasUnknownKey(in: "peers") else { return nil }
        let problems = ConfigurationReader.Problems(folder: folder)
        guard let peers = ConfigurationReader(root, path: "", problems: problems).nested("peers"),
            let certificate = peers.path("certificate"), let key = peers.path("key"), let roots = peers.path("roots")
        else { return nil }
        let lists = peers.strings("revocationLists").map(folder.path)
        guard problems.remarks.isEmpty else { return nil }
        return CertificateFiles(
            certificateChainFile: certificate,
            privateKeyFile: key,
            authorityFiles: [roots],
            revocationListFiles: lists
        )
    }
}
