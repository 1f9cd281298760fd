import AWSWire
import AdminAPI
import Consensus
import EmbeddedStore
import Enrollment
import EventModel
import Foundation
import Logging
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import Router
import SansIO
import StorePorts
import TLS

/// Connects the ``Admissions`` of the leader with its peer listener, its files and its members. Belongs to the shard.
final class JoinService {
    private final class Members: MembershipPort {
        private let control: any CellControl

        init(_ control: any CellControl) { self.control = control }

        var members: [AdvertisedMember] {
            control.status.members.map(\.member).map {
                AdvertisedMember(id: $0.id, name: $0.name, endpoint: $0.endpoint)
            }
        }

        func add(_ name: String, at endpoint: NodeEndpoint, completion: @escaping (String?) -> Void) {
            control.add(CellSettings.Member(name: name, endpoint: endpoint)) { completion($0) }
        }
    }

    let setup: CellSetup
    let admissions: Admissions
    private let core: NodeCore
    private let file: String?

    /// `entries` are those of the store with ``Invitations/prefix``.
    init(_ setup: CellSetup, _ core: NodeCore, _ control: any CellControl, file: String?, entries: [ConfigurationEntry])
    {
        guard let plane = core.fleet?.plane else { preconditionFailure("a member of a cell has peers") }
        self.setup = setup
        self.core = core
        self.file = file
        admissions = plane.admit(to: Members(control), entries: entries)
    }

    /// Answers a ``JoinRequest`` of the node that a verified certificate of this cell names. A refusal does not spend the token.
    func redeem(_ request: HTTPRequest, from node: String, _ reply: any HTTPReply) {
        let join = JoinRequest(untrustedJSON: request.body)
        let respond = audited(request, token: join?.token, node: node, reply)
        let refuse = { (error: any Error) in respond(AdminResponse.text(JoinRequest.refusedStatus, "\(error)")) }
        guard let join else { return refuse(JoinFailure("the request is malformed")) }
        guard let file else { return refuse(JoinFailure("the leader has no configuration file")) }
        do { _ = try admit(join, node, request.connection) } catch { return refuse(error) }
        SideWork(eventLoop: setup.shard).run {
            Result { try JoinBundle(file: file, environment: ProcessInfo.processInfo.environment) }
        } then: { [self] result in
            do {
                var bundle = try result.get()
                // Another node may have come while the files were read.
                let address = try admit(join, node, request.connection)
                bundle.members = admissions.addresses.merging([node: "\(address)"]) { $1 }
                bundle.callerHost = request.connection.callerHost
                let body = [UInt8](try JSONEncoder().encode(bundle))
                try admissions.redeem(join, from: node, at: address) { error in
                    guard let error else { return respond(HTTPResponse(status: 200, body: body)) }
                    respond(AdminResponse.text(503, "the use of the token cannot be stored: \(error)"))
                }
            } catch {
                refuse(error)
            }
        }
    }

    /// Checks the token and the node, and returns the node's address.
    private func admit(_ join: JoinRequest, _ node: String, _ connection: HTTPConnectionInfo) throws -> NodeEndpoint {
        let scope = connection.clientIdentity.map { AccountScope($0, trustDomain: setup.identities.trustDomain) }
        return try admissions.admit(
            join,
            from: node,
            at: NodeEndpoint(host: connection.callerHost, port: setup.member.own.endpoint.port),
            uncovered: core.router.catalog.state.accounts.filter { scope?.covers($0) != true }.min()
        )
    }

    /// Returns a function that records a response in the audit log, and then sends it.
    private func audited(_ request: HTTPRequest, token: String?, node: String, _ reply: any HTTPReply) -> (HTTPResponse)
        -> Void
    {
        guard let changes = core.admin.changes else { return reply.send }
        let id = token.flatMap { try? JoinToken(text: $0) }?.id
        var parameters: JSONObject = ["node": .string(node)]
        parameters["invitation"] = id.map(JSONValue.string)
        parameters["invitedBy"] = id.flatMap { admissions.invitations[$0]?.invitedBy }.map(JSONValue.string)
        var record = AuditRecord(time: changes.clock.wall, source: AuditRecord.nodeSource, name: "JoinCell")
        (record.address, record.parameters) = (request.connection.remoteAddress, parameters)
        return { response in
            guard response.status != 200 else { return changes.trail.keep(record) { reply.send(response) } }
            record.actor = .unknown(accessKeyID: nil)
            record.error = (String(response.status), String(decoding: response.body, as: UTF8.self))
            changes.trail.keepAdminRefusal(record)
            reply.send(response)
        }
    }
}
