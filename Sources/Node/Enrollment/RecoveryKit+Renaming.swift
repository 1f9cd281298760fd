import Foundation
import NodeSettings
import SansIO
import TLS

extension RecoveryKit {
    /// Makes this the kit of a new node, with new keys and certificates from the node CA. The backup may revoke the former one.
    ///
    /// The certificate covers no account. The node gets the present ones as soon as it leads.
    package mutating func rename(to name: String, now: Timestamp) throws {
        guard name != node, NodeInvitation.isName(name) else {
            throw Failure("--node needs a name that no node has had. \(NodeInvitation.nameRule)")
        }
        guard let (certifier, api, apiKey) = try ownAuthority(),
            let chain = try index(ofFileAt: "peers", "certificate"), let key = try index(ofFileAt: "peers", "key")
        else { throw Failure("--node needs a kit of the cell that `busbar init` has made. Other nodes join again") }
        let keys = (peer: try SigningRequest.makeKey(), api: try SigningRequest.makeKey())
        let issued = try certifier.first(
            cell: cell,
            node: name,
            peerKey: keys.peer,
            apiKey: keys.api,
            hosts: hosts(in: api),
            now: now
        )
        try setNode(name)
        let contents = [(key, keys.peer), (chain, issued.peers.chain), (apiKey, keys.api), (api, issued.api ?? "")]
        for (index, content) in contents { files[index].content = Data(content.utf8) }
    }

    /// Makes this the kit of the same node on another host. Certificates for peers name no host, so only that of the API changes.
    ///
    /// - Returns: false if the kit has no node CA that could issue it.
    package mutating func move(to host: String, now: Timestamp) throws -> Bool {
        let (former, present) = try setHost(host)
        guard let (certifier, api, apiKey) = try ownAuthority() else { return false }
        // Names stay, because clients may follow them to the new machine.
        let hosts = Set(try hosts(in: api)).subtracting(former.filter(\.isAddress)).union(present).sorted()
        try certifier.check(hosts: hosts)
        let leaf = try certifier.api(node, OpenSSLCertificates().request(forKey: text(apiKey)), hosts: hosts, now: now)
        files[api].content = Data(certifier.chain(leaf.pem).utf8)
        return true
    }

    /// The node CA, and the indices of the API's certificate and key; nil unless `busbar init` has made the cell.
    private func ownAuthority() throws -> (certifier: Signer, api: Int, apiKey: Int)? {
        guard let authority = try index(ofFileAt: "enrollment", "nodes", "certificate"),
            let authorityKey = try index(ofFileAt: "enrollment", "nodes", "key"),
            let api = files.firstIndex(where: { $0.path == data + "/api.pem" }),
            let apiKey = files.firstIndex(where: { $0.path.hasSuffix(".api.key") }),
            let domain = try setting(["trustDomain"])
        else { return nil }
        let issuer = try OpenSSLCertificates().authority(certificate: text(authority), key: text(authorityKey))
        return (
            Signer(.node, key: issuer, roots: [], trustDomain: domain, certificates: OpenSSLCertificates()), api, apiKey
        )
    }

    private func text(_ index: Int) -> String { String(decoding: files[index].content, as: UTF8.self) }

    private func hosts(in index: Int) throws -> [String] {
        try OpenSSLCertificates().certificates(in: text(index), name: files[index].path).first?.hosts ?? []
    }

    private func index(ofFileAt keys: String...) throws -> Int? {
        try setting(keys).flatMap { name in files.firstIndex { $0.path == name || $0.path.hasSuffix("/" + name) } }
    }
}
