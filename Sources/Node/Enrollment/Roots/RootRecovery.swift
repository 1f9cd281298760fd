import NodeSettings
import NodeSupport
import SansIO
import TLS

/// Fetches ``SignedRoots`` for an edge or a node that cannot verify its cell, and adds them to its own. The renewal that follows runs over a
/// verified connection, and removes the former ones. Belongs to the shard.
struct RootRecovery {
    enum Outcome {
        case added([CertificateEvent])
        /// No listener has responded, or the roots are not the reason.
        case unchanged
        /// Roots were offered, but another key has signed them.
        case unproven
        case failed(any Error)
    }

    let certificates: CertificateStore
    /// They accept any server.
    let links: any PeerLinkPort
    let side: any SidePort
    var path: String = SignedRoots.path

    func run(
        at peers: ArraySlice<PeerAddress>,
        otherwise: Outcome = .unchanged,
        completion: @escaping (Outcome) -> Void
    ) {
        guard let peer = peers.first, let authority = certificates.ownChain.dropFirst().first else {
            return completion(otherwise)
        }
        let request = SignedRoots.Request(nonce: .random(in: 0..<1 << 63))
        links.exchange(request.jsonBytes, path: path, with: peer, timeout: .seconds(120)) { result in
            let response = (try? result.get()).flatMap { $0.status == 200 ? SignedRoots(json: $0.body) : nil }
            guard let response, response.isSigned(by: authority, for: request) else {
                return run(
                    at: peers.dropFirst(),
                    otherwise: response == nil ? otherwise : .unproven,
                    completion: completion
                )
            }
            add(response.roots, completion: completion)
        }
    }

    private func add(_ roots: String, completion: @escaping (Outcome) -> Void) {
        side.run { [certificates] in
            Result { () -> [CertificateEvent]? in
                let file = certificates.files.authorityFiles[0]
                return try EdgeCredentials.add(roots: roots, to: file) ? certificates.reload() : nil
            }
        } then: { result in
            do { completion(try result.get().map(Outcome.added) ?? .unchanged) } catch { completion(.failed(error)) }
        }
    }
}
