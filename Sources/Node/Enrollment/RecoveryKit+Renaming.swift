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
        guard let authority = try index(ofFileAt: "enrollment", "nodes", "certificate"),
            let authorityKey = try index(ofFileAt: "enrollment", "nodes", "key"),
            let chain = try index(ofFileAt: "peers", "certificate"), let key = try index(ofFileAt: "peers", "key"),
            let api = files.firstIndex(where: { $0.path == data + "/api.pem" }),
            let apiKey = files.firstIndex(where: { $0.path.hasSuffix(".api.key") }),
            let domain = try setting(["trustDomain"])
        else { throw Failure("--node needs a kit of the cell that `busbar init` has made. Other nodes join again") }
        func text(_ index: Int) -> String { String(decoding: files[index].content, as: UTF8.self) }
        let issuer = try CertificateIssuer(certificate: text(authority), key: text(authorityKey))
        let hosts = try X509Certificate.parse(text(api), name: files[api].path).first?.hosts ?? []
        let keys = (peer: try SigningRequest.makeKey(), api: try SigningRequest.makeKey())
        let issued = try NodeCertifier(issuer: issuer, trustDomain: domain, roots: [])
            .first(cell: cell, node: name, peerKey: keys.peer, apiKey: keys.api, hosts: hosts, now: now)
        try setNode(name)
        let contents = [(key, keys.peer), (chain, issued.peers.chain), (apiKey, keys.api), (api, issued.api ?? "")]
        for (index, content) in contents { files[index].content = Data(content.utf8) }
    }

    private func index(ofFileAt keys: String...) throws -> Int? {
        try setting(keys).flatMap { name in files.firstIndex { $0.path == name || $0.path.hasSuffix("/" + name) } }
    }
}
