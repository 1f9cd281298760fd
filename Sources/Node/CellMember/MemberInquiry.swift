import AdminAPI
import EventModel
import HTTP2
import NIOCore
import NIOPosix
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import SansIO
import TLS
import Transport

/// Asks the other members of a cell what they know, with the certificate of a node that need not run.
package enum MemberInquiry {
    package enum Answer: Sendable {
        /// Nothing responds as that member, or it has lost its log.
        case gone
        /// It has a log. The view is nil while it starts.
        case present(CellView?)
        /// It does not take the asking node for a member, for this reason.
        case refusing(String)
    }

    static let path: String = "/cell/v1/view"
    private static let timeout: Duration = .seconds(5)

    /// The answers by the members' names. It blocks, so it must not be called on an event loop.
    package static func ask(_ members: [CellSettings.Member], as node: NodeConfiguration) throws -> [String: Answer] {
        guard let cluster = node.cluster, let certificates = try node.openPeerCertificates(),
            let name = certificates.ownChain.first?.identity,
            let own = NodeIdentity(name, trustDomain: cluster.trustDomain)
        else { throw StartFailure(description: "the certificate of `peers` names no node") }
        let identities: CellIdentities = CellIdentities(own: own, trustDomain: cluster.trustDomain)
        let tls: TLSContext = try certificates.makeContext(
            role: .client,
            verification: .required,
            minimumVersion: .tls13,
            applicationProtocols: .http2
        )
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        var answers: [String: EventLoopFuture<Answer>] = [:]
        for member in members {
            guard let address = identities.address(of: member.name, at: member.endpoint) else {
                throw StartFailure(description: "'\(member.name)' is no name of a node")
            }
            let answer: EventLoopPromise<Answer> = loop.makePromise()
            answers[member.name] = answer.futureResult
            loop.execute {
                let links: PeerLinks = PeerLinks(eventLoop: loop, tls: tls, settings: .cell, seed: 0)
                ask(address, through: links) { result in
                    links.close(within: .zero).assumeIsolated().whenComplete { _ in
                        withExtendedLifetime(links) { answer.succeed(result) }
                    }
                }
            }
        }
        return try answers.mapValues { try $0.wait() }
    }

    private static func ask(_ peer: PeerAddress, through links: PeerLinks, completion: @escaping (Answer) -> Void) {
        links.exchange([], path: CellGreeting.path, with: peer, timeout: timeout) { result in
            switch result {
            case .failure(let error): completion(error.code == .handshake ? .refusing(error.message) : .gone)
            case .success(let reply) where reply.status != 200: completion(.present(nil))
            case .success(let reply):
                guard JSONObject(untrusted: reply.body)?["members"]?.array?.isEmpty != true else {
                    return completion(.gone)
                }
                links.exchange([], path: path, with: peer, timeout: timeout) { completion(answer(in: $0)) }
            }
        }
    }

    private static func answer(in result: Result<PeerReply, PeerLinkError>) -> Answer {
        guard case .success(let reply) = result else { return .present(nil) }
        if reply.status == 403 { return .refusing("its cell has no such member") }
        guard reply.status == 200, let object = JSONObject(untrusted: reply.body) else { return .present(nil) }
        do { return .present(try CellView(json: object)) } catch { return .present(nil) }
    }
}
