import EventModel
import MemoryPorts
import SansIO
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import Trust

/// The commands of an operator, and the machines that join.
extension IssuerScene {
    struct Edge {
        let key: String
        let leaf: X509Certificate
    }

    var joiner: Joiner { Joiner(certificates: port, links: self, clock: shard) }

    /// Runs an operation to its end, which may take some seconds.
    func result<Value, Failure: Error>(_ operation: (@escaping (Result<Value, Failure>) -> Void) throws -> Void) throws
        -> Value
    {
        var result: Result<Value, Failure>?
        try operation { result = $0 }
        shard.run()
        for _ in 1...30 where result == nil { wait(1) }
        return try #require(result).get()
    }

    func order(_ cell: String, _ node: String) -> InvitationOrder.Invite {
        InvitationOrder.Invite(
            cell: cell,
            node: node,
            members: [:],
            address: nil,
            hosts: [],
            seconds: 60,
            invitedBy: nil
        )
    }

    @discardableResult func send(_ order: InvitationOrder) throws -> InvitationOrder.Outcome {
        try result { plane?.link.send(order, completion: $0) }
    }

    func send(_ order: InvitationOrder, from node: String) throws -> InvitationOrder.Outcome {
        try call(InvitationOrder.path, order, as: self[node].peer.identity)
    }

    /// Calls a path of the peer listener.
    private func call<Response: JSONRecord>(_ path: String, _ body: some JSONRecord, as caller: CertificateIdentity)
        throws -> Response
    {
        var (request, reply) = (request(body.jsonBytes, path: path), KeptReply())
        request.connection.clientIdentity = caller
        routes[path]?(request, reply)
        shard.run()
        guard let response = Response(json: reply.response?.body ?? []) else { throw JoinFailure(reply.text) }
        return response
    }

    /// The keys are private ones.
    func register(_ keys: [String], revoked: [String] = [], by node: String) throws -> [String] {
        try register(keys, revoked: revoked, as: self[node].peer.identity)
    }

    func register(_ keys: [String], revoked: [String] = [], held: [String] = [], as caller: CertificateIdentity) throws
        -> [String]
    {
        let halves = try [keys, revoked].map { try $0.map { try port.request(forKey: $0).pem } }
        let response: CredentialSet.Response = try call(
            CredentialSet.path,
            CredentialSet(active: halves[0], revoked: halves[1], held: held),
            as: caller
        )
        return response.certificates
    }

    /// Recovers a node on a machine with new keys, which it does not start.
    func recover(_ order: RecoveryOrder, kit: String) throws {
        try add(order.cell, order.node) { peer, api in
            try result {
                joiner.recover(
                    order,
                    key: kit,
                    peerKey: peer,
                    apiKey: api,
                    at: registrar.addresses,
                    registrar: registrar.cell,
                    completion: $0
                )
            }
        }
    }

    func inviteEdge(_ name: String, _ accounts: [String]?, organization: String? = nil) throws -> JoinToken {
        var order = EdgeOrder(name: name, accounts: accounts, seconds: 600)
        order.organization = organization
        return try result { issuer?.inviteEdge(order, completion: $0) }
    }

    @discardableResult func joinEdge(_ token: JoinToken) throws -> Edge {
        let key = try port.makeKey()
        let chain = try result {
            try joiner.enrollEdge(token: token.text(), key: key, retentionHours: nil, completion: $0)
        }.chain
        return Edge(key: key, leaf: try X509Certificate.parse(chain, name: "")[0])
    }

    func revokeEdge(_ name: String) throws {
        #expect(try result { plane?.revokeEdge(name, force: false, completion: $0) }.warnings == [])
    }

    /// The status of the response.
    func renew(_ edge: Edge) throws -> Int? {
        let body = EnrollmentRequest(signingRequest: try port.request(forKey: edge.key).pem, certificate: edge.leaf.pem)
        return try post(body.jsonBytes, path: EnrollmentRequest.path).response?.status
    }
}
