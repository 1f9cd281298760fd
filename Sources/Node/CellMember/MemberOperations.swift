import AdminAPI
import Consensus
import EmbeddedStore
import Enrollment
import EventModel
import Logging
import NIOCore
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import SansIO
import StorePorts
import Transport

/// Routes draining, joining and the doctor on a member. Belongs to the shard.
///
/// It is the first handler of the admin listener. Relayed requests bypass it, so what it answers is about the member that the
/// operator has addressed.
final class MemberOperations: HTTPRequestHandler {
    let doctor: MemberDoctor
    let machineDrain: MachineDrain
    var members: () -> [AdvertisedMember] = { [] }

    private let setup: CellSetup
    private let front: CellFront
    private let control: CellNodeControl
    private let routes: AdminDispatcher = AdminDispatcher()
    private let file: String?
    private let pod: PodReadiness?
    /// Nil unless this member leads.
    private var leading: (core: NodeCore, joins: JoinService, placement: LeaderReturn)? {
        didSet { doctor.leading = leading }
    }

    init(
        _ setup: CellSetup,
        _ driver: NIOLoopBound<CellDriver>,
        front: CellFront,
        control: CellNodeControl,
        doctor: MemberDoctor,
        file: String?
    ) throws {
        (self.setup, self.front, self.control) = (setup, front, control)
        (self.doctor, self.file) = (doctor, file)
        machineDrain = MachineDrain(setup)
        pod = setup.pod.map { PodReadiness($0.layout, tls: $0.tls, on: setup.shard) }
        if setup.configuration.group != nil { try watchSharedPorts() }
        routes.audit = { [weak self] in self?.leading?.core.admin.changes }
        routes.serve(\.doctor, doctor.answer)
        routes.serve(\.quorum) { _, reply in
            guard control.status.isActive else { return reply.send(control.status.quorum) }
            control.probe { reply.send(control.status.quorum) }
        }
        MemberDrain(setup, driver, machine: machineDrain).serve(routes) { control.status.isActive && !front.isHolding }
    }

    private func watchSharedPorts() throws {
        let record: RevocationRecord = try RevocationRecord(in: setup.configuration.dataDirectory)
        let isRevoked: () -> Bool = { [setup] in
            let status: CertificateStatus = setup.certificates.status
            if status.renewal?.problem.map(CertificateRenewal.isRevocation) == true {
                do { try record.add(status) } catch {
                    setup.log.error("the member's revocation cannot be recorded", metadata: ["error": "\(error)"])
                }
            }
            return record.covers(status)
        }
        machineDrain.startsWithdrawn = isRevoked()
        SharedPortWatch(
            clock: EventLoopClock(eventLoop: setup.shard),
            hasLeader: { [setup] in setup.board.status.active != nil },
            isRevoked: isRevoked,
            withdraw: { [machineDrain, setup] in machineDrain.withdraw($0, log: setup.log) }
        ).start()
    }

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let reply = MemberHeader.Reply(reply, member: "\(setup.configuration.cell)/\(setup.configuration.node)")
        guard !routes.answer(request, reply) else { return }
        guard let pod, AdminRoutes.route(of: request)?.name == AdminRoutes.shared.readyz.name else {
            return front.handle(request, reply)
        }
        front.handle(request, pod.reply(to: reply, own: control.status.quorum))
    }

    /// On a standby, the listener names the other members.
    func makeEnrollmentListener(fleet: @escaping () -> FleetNode?) -> EnrollmentListener {
        let issuer: IssuanceSettings? = setup.configuration.cluster?.enrollment?.issuerSettings
        return EnrollmentListener(fleet: fleet) { [self] in issuer?.referral(to: members()) }
    }

    /// Answers a request for one of the paths of ``JoinRequest``.
    func join(_ request: HTTPRequest, _ reply: any HTTPReply) {
        // The leader's own name passes, so that the refusal can say that it is taken.
        let (certificate, own) = (request.connection.clientIdentity, setup.identities.own)
        guard let node = certificate?.uris == [own.uri] ? own.node : setup.identities.member(certificate) else {
            return reply.send(
                AdminResponse.text(JoinRequest.refusedStatus, "the certificate names no node of this cell")
            )
        }
        guard let leading, front.isServing else { return reply.send(MemberReferral(toPeersOf: members()).response) }
        guard request.target == JoinRequest.progressPath else {
            return leading.joins.redeem(request, from: node, reply)
        }
        let status = control.status
        let hasCaughtUp = status.members.contains {
            $0.member.name == node && $0.member.votes && status.trouble(of: $0) == nil
        }
        reply.send(HTTPResponse(status: hasCaughtUp ? 200 : 409))
    }

    /// Continues the drain and the invitations of the former leader. The node must not serve before this is done.
    func lead(_ core: NodeCore) -> EventLoopFuture<Void> {
        let read = { [setup] (prefix: String) -> EventLoopFuture<[ConfigurationEntry]> in
            let entries = setup.shard.makePromise(of: [ConfigurationEntry].self)
            core.store.configuration(prefix: prefix, within: .nodeWithoutLimit) {
                entries.completeWith($0.mapError { $0 })
            }
            return entries.futureResult
        }
        let fleet = core.serveFleet(file: file, on: setup.shard, members: members)
        let reads = [StoredDrain.key, Invitations.prefix, LeaderReturn.key].map(read)
        return EventLoopFuture.whenAllSucceed(reads, on: setup.shard).and(fleet).assumeIsolated().map {
            [self] found, _ in
            let (drains, invitations, returns) = (found[0], found[1], found[2])
            let stored = StoredDrain(drains.first, store: core.store) { [control] in
                control.status.members.map(\.member.id)
            }
            core.admin.drain.resume(stored)
            let joins = JoinService(setup, core, control, file: file, entries: invitations)
            joins.serve(core.admin.routes)
            leading = (core, joins, LeaderReturn(setup, core, control, entry: returns.first))
        }.nonisolated()
    }

    /// This member does not lead any more.
    func withdraw() { leading = nil }
}

extension CellStatus {
    fileprivate var quorum: QuorumView {
        var quorum: QuorumView = QuorumView(view)
        quorum.behind = reasonBehind
        return quorum
    }
}
