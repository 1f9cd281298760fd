import EventModel
import SansIO

/// The response of a standby that only the leader could serve. A machine with an expired certificate, or without one, has no other
/// way to learn of members that have joined since it last heard of the cell.
package struct MemberReferral: Equatable {
    package struct Member: Equatable {
        let name: String
        let listener: NodeEndpoint

        package init(name: String, listener: NodeEndpoint) {
            self.name = name
            self.listener = listener
        }
    }

    let members: [Member]

    static let reason: String = "it is not the leader"
    static let maximumMembers: Int = 16
    /// Earlier releases show the whole text as the reason.
    private static let prefix: String = reason + "; members:"
    private static let maximumBytes: Int = 8 << 10

    package init(_ members: [Member]) { self.members = Array(members.prefix(Self.maximumMembers)) }

    /// For the peer listener.
    package init(toPeersOf members: [AdvertisedMember]) {
        self.init(members.map { Member(name: $0.name, listener: $0.endpoint) })
    }

    /// Nil for any other response. Malformed entries are left out.
    init?(_ reply: PeerReply) {
        guard reply.status == 503, reply.body.starts(with: Self.prefix.utf8) else { return nil }
        let text: String = Array(reply.body.dropFirst(Self.prefix.utf8.count)).line(limit: Self.maximumBytes)
        self.init(
            text.split(separator: " ").compactMap { entry in
                let parts: [Substring] = entry.split(separator: "=", omittingEmptySubsequences: false)
                guard parts.count == 2, let listener = NodeEndpoint(text: String(parts[1])), listener.host.isHost else {
                    return nil
                }
                return Member(name: String(parts[0]), listener: listener)
            }
        )
    }

    package var response: HTTPResponse {
        .plain(503, members.isEmpty ? Self.reason : Self.prefix + members.map { " \($0.name)=\($0.listener)" }.joined())
    }
}

/// The listeners of a cell that are asked in turn: the known ones, and then those that its standbys name.
struct MemberWalk {
    private var peers: [PeerAddress]
    private var position: Int = 0
    private let limit: Int

    init(_ known: [PeerAddress]) {
        peers = known
        limit = known.count + MemberReferral.maximumMembers
    }

    mutating func next() -> PeerAddress? {
        guard position < peers.count else { return nil }
        position += 1
        return peers[position - 1]
    }

    /// Takes the response of a verified member that has not served the request, and returns its reason. Those that it names must
    /// show the certificates of these nodes of its cell, before they get a token.
    mutating func follow(_ reply: PeerReply) -> String {
        guard let referral = MemberReferral(reply) else { return reply.body.line() }
        guard let sender = reply.identity.uris.first.flatMap({ NodeIdentity(uri: $0) }) else {
            return MemberReferral.reason
        }
        for member in referral.members {
            guard let node = NodeIdentity(authority: sender.authority, cell: sender.cell, node: member.name) else {
                continue
            }
            add(PeerAddress(endpoint: member.listener, uri: node.uri))
        }
        return MemberReferral.reason
    }

    /// The same on links that verify nobody, for a request whose response is signed.
    mutating func follow(unverified reply: PeerReply) {
        for member in MemberReferral(reply)?.members ?? [] { add(PeerAddress(endpoint: member.listener, uri: nil)) }
    }

    private mutating func add(_ new: PeerAddress) {
        let isKnown: Bool = peers.contains { $0.endpoint == new.endpoint && ($0.uri == nil || $0.uri == new.uri) }
        if !isKnown, peers.count < limit { peers.append(new) }
    }
}
