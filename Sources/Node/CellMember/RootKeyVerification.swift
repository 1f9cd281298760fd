import AdminAPI
import NIOCore
import NodeSupport
import RootKeys
import SansIO

/// Before the leader stores a wrapped key, each other member unwraps it with its own root keys. Belongs to the shard.
struct RootKeyVerification {
    static let path: String = "/cell/v1/root-key"
    private static let timeout: Duration = .seconds(12)

    let setup: CellSetup
    let links: any PeerLinkPort

    /// Completes with a line for each member that does not confirm.
    func ask(_ candidate: WrappedStoreKey, completion: @escaping ([String]) -> Void) {
        let others = setup.others
        guard !others.isEmpty else { return completion([]) }
        var (problems, left) = ([String](), others.count)
        for other in others {
            links.exchange(candidate.encoded, path: Self.path, with: other.address, timeout: Self.timeout) { result in
                switch result {
                case .success(let reply) where reply.status == 200: break
                case .success(let reply):
                    problems.append("\(other.name): \(String(decoding: reply.body, as: UTF8.self))")
                case .failure(let error): problems.append("\(other.name): \(error.message)")
                }
                left -= 1
                if left == 0 { completion(problems.sorted()) }
            }
        }
    }

    /// Responds to the leader. The caller has checked its certificate.
    static func respond(to body: [UInt8], _ reply: any HTTPReply, setup: CellSetup) {
        setup.shard.makeFutureWithTask { try await setup.keys.verify(WrappedStoreKey(decoding: body)) }
            .assumeIsolated().whenComplete { result in
                guard case .failure(let error) = result else { return reply.send(HTTPResponse(status: 200)) }
                reply.send(AdminResponse.text(409, "\(error)"))
            }
    }
}
