import AWSWire
import EventModel
import NodeSettings
import NodeSupport
import SansIO
import Synchronization

/// Serves `/console/` in front of the handler of a listener. It needs no leader, and grants nothing that the listener does not.
package final class ConsoleFront: HTTPSenderDirectory {
    private static let prefix: String = "/console"
    private static let sessionHeader: String = "x-busbar-session"
    /// The listeners outlive the roles of a member, in each of which the backup can be turned on or off.
    private static let hasOffsite: Atomic<Bool> = Atomic(false)

    private let next: any HTTPRequestHandler
    private let directory: (any HTTPSenderDirectory)?
    private let settings: ConsoleSettings
    private let gate: AdminGate
    private let audit: () -> OperatorChanges?
    private let servesOperators: Bool
    /// What the page needs to know before anyone signs in.
    private let facts: JSONObject
    private var sessions: OperatorSessions

    /// Nil if the console is off.
    package init?(
        _ next: any HTTPRequestHandler,
        isAdmin: Bool,
        _ configuration: NodeConfiguration,
        gate: AdminGate,
        audit: @escaping () -> OperatorChanges?
    ) {
        guard let settings = configuration.console else { return nil }
        self.next = next
        self.settings = settings
        self.gate = gate
        self.audit = audit
        directory = next as? any HTTPSenderDirectory
        sessions = OperatorSessions(lifetime: .seconds(settings.sessionMinutes * 60))
        let servesOperators = isAdmin || configuration.admin == nil
        self.servesOperators = servesOperators
        facts = [
            "tenants": .bool(!isAdmin), "operators": .bool(servesOperators),
            "regions": .array(configuration.regions.map(JSONValue.string)),
            "sessionMinutes": .integer(settings.sessionMinutes),
            "hasMembers": .bool(servesOperators && configuration.cellMembers != nil),
            "hasCluster": .bool(servesOperators && configuration.cluster != nil),
        ]
    }

    package static func show(offsite isOn: Bool) { hasOffsite.store(isOn, ordering: .relaxed) }

    package var knowsSenders: Bool { directory?.knowsSenders ?? false }

    package func sender(of fields: [HTTPField], claim: AnyObject?) -> HTTPSender {
        directory?.sender(of: fields, claim: claim) ?? .unknown
    }

    package func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard request.target.utf8.starts(with: Self.prefix.utf8), request.fault == nil else {
            return next.handle(request, reply)
        }
        let path = String(request.path.dropFirst(Self.prefix.count))
        switch (request.method == "HEAD" ? "GET" : request.method, path) {
        case ("GET", ""): reply.send(HTTPResponse(status: 308, headers: [HTTPField("location", "/console/")], body: []))
        case ("GET", "/settings"):
            var facts = facts
            facts["hasOffsite"] = .bool(servesOperators && Self.hasOffsite.load(ordering: .relaxed))
            facts["time"] = .integer(Timestamp.system.milliseconds)
            send(facts, reply)
        case ("POST", "/link") where !settings.links.isEmpty: redeemLink(request, reply)
        case ("POST", "/session") where servesOperators: beginSession(request, reply)
        case ("DELETE", "/session") where servesOperators:
            sessions.end(request.header(Self.sessionHeader) ?? "")
            send([:], reply)
        case _ where servesOperators && path.hasPrefix("/admin/"): forward(request, reply)
        case ("GET", _) where path.hasPrefix("/"):
            reply.send(ConsoleFiles.response(to: request, path: String(path.dropFirst())))
        default: next.handle(request, reply)
        }
    }

    private func redeemLink(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if let refusal = gate.foreignRefusal(of: request) { return reply.send(refusal.response) }
        let digest = OperatorSessions.digest(request.jsonBody?["code"]?.string ?? "")
        guard let link = settings.links.first(where: { OperatorSessions.digest($0.code) == digest }) else {
            return send(
                ["error": "This link has expired. Use the one that the running node has printed."],
                status: 403,
                reply
            )
        }
        send(["keyId": .string(link.accessKeyID), "secret": .string(link.secret)], reply)
    }

    private func beginSession(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let admitted = gate.admit(request, reply, audit: audit()) else { return }
        let id = sessions.begin(authorization: request.header("authorization") ?? "", now: .now)
        send(["id": .string(id), "user": .string(admitted.header(AdminGate.userHeader) ?? "operator")], reply)
    }

    /// Passes a viewer's request to the admin API, whose gate checks the origin and the session's credentials again.
    private func forward(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let authorization = sessions.authorization(of: request.header(Self.sessionHeader) ?? "", now: .now) else {
            return send(["error": "The session has ended. Sign in again."], status: 401, reply)
        }
        var inner = request
        inner.target = String(request.target.dropFirst("\(Self.prefix)/admin".count))
        inner.headers.removeAll { $0.name == "authorization" || $0.name == Self.sessionHeader }
        if !authorization.isEmpty { inner.headers.append(HTTPField("authorization", authorization)) }
        guard AdminRoutes.role(for: inner) == .viewer else {
            return send(["error": "A console session has only the role viewer."], status: 403, reply)
        }
        next.handle(inner, reply)
    }

    private func send(_ object: JSONObject, status: Int = 200, _ reply: any HTTPReply) {
        var response = AdminResponse.json(object, status: status)
        response.headers += [HTTPField("cache-control", "no-store"), HTTPField("x-content-type-options", "nosniff")]
        reply.send(response)
    }
}
