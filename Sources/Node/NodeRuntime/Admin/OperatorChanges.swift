import AWSWire
import EventModel
import NodeSettings
import Router
import SansIO
import StorePorts

/// Records what operators change through the admin address, and by a reload.
struct OperatorChanges {
    let trail: AuditTrail
    let clock: any ClockPort

    init(trail: AuditTrail, clock: any ClockPort) {
        self.trail = trail
        self.clock = clock
    }

    /// Requests with a body that only ask.
    private static let questions = ["/policy/", "/archives/export", "/overview", "/tail"]
    private static let letters = "/dead-letters"
    private static let archiveImport = "/archives/import"
    /// The members of bodies that records show, by path. A new key of gossip, for example, is secret.
    private static let members: [String: Set<String>] = [
        "/archives/export": ["archive", "from", "before"],
        "/tail": ["account", "region", "bus"],
        "/config/reload": ["overwriteFrom"],
        "/drain": ["drain"], "/drain/node": ["drain"], "/drain/cell": ["drain"],
        "/cell/invitations": ["node", "seconds"],
        letters: ["action", "queue", "reason", "target", "rule", "before"],
        archiveImport: ["archive", "firstLine"],
        "/moves": ["account", "to", "cancel"],
        "/edges/invitations": ["name", "accounts", "organization", "seeds", "seconds"],
        "/edges/revocations": ["name"],
        "/iam/keys": ["id", "action"],
        "/purges": ["account"],
        "/backup": ["directory"],
        "/encryption/enable": ["force"], "/encryption/rotate": ["force"],
        "/replays": ["archive", "from", "before", "bus", "rules", "pattern", "rate", "name", "dryRun"],
        "/cluster/keys": ["use", "remove"],
        "/cell/members": ["add", "remove"],
        "/cell/hand-over": ["to"],
    ]
    /// The most lines of a reload that a record has.
    static let maximumLines = 100

    /// The reply that records a change, or that a user reads events, before it answers; the same reply for other requests.
    func recorded(_ request: HTTPRequest, _ reply: any HTTPReply) -> any HTTPReply {
        let isQuestion =
            ["GET", "HEAD"].contains(request.method) || Self.questions.contains(where: request.target.hasPrefix)
        let readsEvents = request.header(AdminGate.userHeader) != nil && Self.beginsToReadEvents(request)
        guard !isQuestion || readsEvents else { return reply }
        let path = String(request.target.prefix { $0 != "?" })
        // The first line of an import is about the events behind it.
        let text = path == Self.archiveImport ? Array(request.body.prefix { $0 != 0x0A }) : request.body
        let body = (try? JSONValue(parsing: text))?.object
        if path == Self.letters, !readsEvents, !["redrive", "purge"].contains(body?["action"]?.string) { return reply }
        var record = makeRecord(of: request, by: request.header(AdminGate.userHeader))
        if readsEvents { (record.isReadOnly, record.category) = (true, .data) }
        if let shown = Self.members[path], let body {
            record.parameters = JSONObject(body.members.filter { shown.contains($0.key) })
        }
        return RecordingReply(reply) { [trail] response, send in
            // Read only if needed: the answer to a reload can have megabytes, and everybody waits meanwhile.
            let answer = { (try? JSONValue(parsing: response.body))?.object }
            if response.status >= 400 {
                record.error = (String(response.status), answer()?["error"]?.string ?? "")
            } else if path == Self.letters, !readsEvents, answer()?["done"]?.integer == 0 {
                // The command waits until there is room, and asks again and again.
                return send()
            }
            trail.keep(record, completion: send)
        }
    }

    /// Records a request that was refused for its credentials, role or origin.
    func record(_ refusal: AdminGate.Refusal, of request: HTTPRequest) {
        var record = makeRecord(of: request, by: refusal.user)
        if refusal.user == nil { record.actor = .unknown(accessKeyID: nil) }
        record.error = (String(refusal.status), refusal.text)
        trail.keepAdminRefusal(record)
    }

    private func makeRecord(of request: HTTPRequest, by user: String?) -> AuditRecord {
        let name = "\(request.method) \(request.target.prefix { $0 != "?" })"
        var record = AuditRecord(time: clock.wall, source: AuditRecord.nodeSource, name: name)
        record.adminUser = user
        record.address = request.connection.remoteAddress
        record.userAgent = request.header("user-agent") ?? ""
        return record
    }

    /// Only the first page counts: records of all pages would push those of changes out of the files.
    private static func beginsToReadEvents(_ request: HTTPRequest) -> Bool {
        let body = { request.jsonBody }
        switch AdminRoutes.entry(for: request) {
        case "GET /explain/": return true
        case "POST /tail": return body()?["tail"]?.string.flatMap { UInt64($0) } == nil
        case "POST /archives/export": return body()?["after"]?.string.flatMap { ArchiveCursor($0) } == nil
        case "POST /dead-letters":
            return body()?["action"]?.string == "peek"
                && body()?["after"]?.string.flatMap { MessageKey(text: $0) } == nil
        default: return false
        }
    }

}

/// Answers when an action has let the answer go.
private final class RecordingReply: HTTPReply {
    private let base: any HTTPReply
    private var record: ((HTTPResponse, @escaping () -> Void) -> Void)?

    init(_ base: any HTTPReply, _ record: @escaping (HTTPResponse, @escaping () -> Void) -> Void) {
        (self.base, self.record) = (base, record)
    }

    func send(_ response: HTTPResponse) {
        guard let record else { return }
        self.record = nil
        record(response) { [base] in base.send(response) }
    }

    var onCancel: (() -> Void)? {
        get { base.onCancel }
        set { base.onCancel = newValue }
    }

    var onClientEnd: (() -> Void)? {
        get { base.onClientEnd }
        set { base.onClientEnd = newValue }
    }

    var carrier: (any HTTPConnection)? { base.carrier }
}
