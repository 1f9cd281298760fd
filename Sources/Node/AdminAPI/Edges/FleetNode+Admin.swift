import Cluster
import Enrollment
import EventModel
import Membership
import NodeCluster
import NodeSettings
import NodeSupport
import Router
import SansIO
import TLS

/// `/edges` of the admin API.
extension FleetNode {
    package func serve(_ routes: AdminDispatcher) {
        routes.serve(\.edges, list)
        routes.serve(\.revocations) { [self] in $1.send(RevocationsView(lists: relay.set.inForce.map(\.pem))) }
        routes.serve(\.inviteEdge) { [self] in try requireEnrollment().invite($0, members: members(), $1) }
        routes.serve(\.revoke) { [self] in revoke($0.name, try requireEnrollment(), $1) }
    }

    private func requireEnrollment() throws -> EnrollmentService {
        guard let enrollment else { throw AdminRefusal(enrollmentObstacle, status: 409) }
        return enrollment
    }

    private func list(_: NoInput, _ reply: AdminReply<EdgeListing>) {
        guard enrollment != nil || cluster.configuration.enrollment == nil else {
            return reply.refuse(enrollmentObstacle, status: 503)
        }
        let (records, uplinks) = (enrollment?.registry.records ?? [:], cluster.uplinks.nodes)
        let (waiting, now) = (cluster.router.eventsWaitingForOtherCells, cluster.router.clock.wall)
        reply.send(on: side) { [contacts] in
            EdgeListing(
                records: Array(records.values),
                contacts: contacts,
                uplinks: uplinks,
                waiting: waiting,
                now: now
            )
        }
    }

    private func revoke(_ name: String, _ enrollment: EnrollmentService, _ reply: AdminReply<RevokeView>) {
        // The tokens come first: a spare one would enroll the name again as soon as it is free.
        enrollment.revokeTokens(for: name) { [self] tokens in
            let record = enrollment.registry.records[name]
            let respond: ((any Error)?) -> Void = { [self] failure in
                do {
                    if let failure { throw failure }
                    confirmRevocation(of: name, record, tokens: try tokens.get(), reply)
                } catch {
                    reply.refuse("the revocation is not stored; repeat it: \(error)", status: 503)
                }
            }
            if let record { enrollment.revoke(name, record, completion: respond) } else { respond(nil) }
        }
    }

    private func confirmRevocation(of name: String, _ record: EdgeRecord?, tokens: Int, _ reply: AdminReply<RevokeView>)
    {
        guard record != nil || tokens > 0 else {
            let text =
                "this cell has not enrolled an edge \(name). Revoke it at the cell that has, or at the CA that has issued its certificate"
            return reply.refuse(text, status: 404)
        }
        awaitSpreading { [self] in
            let warnings = record.map { revocationWarnings(name, $0) } ?? []
            reply.send(RevokeView(name: name, wasEnrolled: record != nil, tokens: tokens, warnings: warnings))
        }
    }

    private func revocationWarnings(_ name: String, _ record: EdgeRecord) -> [String] {
        var warnings = spreader.lagging.map { "cell \($0.cell.cell) has not confirmed the revocation: \($0.problem)" }
        warnings += members().filter(\.isOutdated).map {
            "\($0.name) runs an earlier release, and would accept the edge as leader; see `busbar edge crl`"
        }
        if let enrollment, (try? enrollment.signer.get())?.canRevokeAll(of: record, now: enrollment.now) == false {
            warnings.append("\(name) has a valid certificate of an earlier edge CA: revoke that CA with its root")
        }
        return warnings
    }

    private func awaitSpreading(checks: Int = 100, completion: @escaping () -> Void) {
        guard checks > 0, spreader.isSpreading else { return completion() }
        _ = cluster.router.clock.schedule(after: .milliseconds(50)) { [self] in
            awaitSpreading(checks: checks - 1, completion: completion)
        }
    }
}
