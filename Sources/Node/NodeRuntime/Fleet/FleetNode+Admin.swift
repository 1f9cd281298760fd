import Cluster
import EventModel
import Membership
import NodeSettings
import Router
import SansIO
import TLS

/// `/edges` of the admin API.
extension FleetNode {
    static let routes: [String] = [
        "GET /edges", "GET /edges/revocations", "POST /edges/invitations", "POST /edges/revocations",
    ]

    /// Answers a request for one of ``routes``.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        switch (AdminRoutes.route(of: request), enrollment) {
        case ("GET /edges", _): list(reply)
        case ("GET /edges/revocations", _):
            reply.send(AdminResponse.json(["lists": .array(relay.set.inForce.map { .string($0.pem) })]))
        case (_, nil): MaintenanceEndpoints.refuse(enrollmentObstacle, status: 409, reply)
        case ("POST /edges/invitations", let enrollment?): enrollment.invite(request, members: members(), reply)
        case (_, let enrollment?): revoke(request, enrollment, reply)
        }
    }

    private func list(_ reply: any HTTPReply) {
        guard enrollment != nil || cluster.configuration.enrollment == nil else {
            return MaintenanceEndpoints.refuse(enrollmentObstacle, status: 503, reply)
        }
        let (records, uplinks) = (enrollment?.registry.records ?? [:], cluster.uplinks.nodes)
        let (waiting, now) = (cluster.router.eventsWaitingForOtherCells, cluster.router.clock.wall)
        side.run { [contacts] in
            EdgeListing(
                records: Array(records.values),
                contacts: contacts,
                uplinks: uplinks,
                waiting: waiting,
                now: now
            ).jsonBytes
        } then: {
            reply.send(HTTPResponse(status: 200, headers: [HTTPField("content-type", "application/json")], body: $0))
        }
    }

    private func revoke(_ request: HTTPRequest, _ enrollment: EnrollmentService, _ reply: any HTTPReply) {
        guard let body = request.jsonBody, body.members.count == 1, let name = body["name"]?.string else {
            return MaintenanceEndpoints.refuse(#"the body must be {"name": EDGE}, sent as application/json"#, reply)
        }
        // The tokens come first: a spare one would enroll the name again as soon as it is free.
        enrollment.revokeTokens(for: name) { [self] tokens in
            let record = enrollment.registry.records[name]
            let respond: ((any Error)?) -> Void = { [self] failure in
                do {
                    if let failure { throw failure }
                    confirmRevocation(of: name, record, tokens: try tokens.get(), reply)
                } catch {
                    MaintenanceEndpoints.refuse("the revocation is not stored; repeat it: \(error)", status: 503, reply)
                }
            }
            if let record { enrollment.revoke(name, record, completion: respond) } else { respond(nil) }
        }
    }

    private func confirmRevocation(of name: String, _ record: EdgeRecord?, tokens: Int, _ reply: any HTTPReply) {
        guard record != nil || tokens > 0 else {
            let text =
                "this cell has not enrolled an edge \(name). Revoke it at the cell that has, or at the CA that has issued its certificate"
            return MaintenanceEndpoints.refuse(text, status: 404, reply)
        }
        awaitSpreading { [self] in
            let warnings = record.map { revocationWarnings(name, $0) } ?? []
            let response: JSONObject = [
                "name": .string(name), "wasEnrolled": .bool(record != nil), "tokens": .integer(tokens),
                "warnings": .array(warnings.map(JSONValue.string)),
            ]
            reply.send(AdminResponse.json(response))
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
