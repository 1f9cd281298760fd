import AWSAPI
import EventModel
import SansIO

/// Records what operators change through the admin address, and by a reload.
struct OperatorChanges {
    let trail: AuditTrail
    let clock: any ClockPort

    /// Requests with a body that only ask.
    private static let questions = ["/policy/", "/archives/export", "/overview", "/tail"]
    private static let letters = "/dead-letters"
    private static let archiveImport = "/archives/import"
    /// The members of bodies that records show, by path. A new key of gossip, for example, is secret.
    private static let members: [String: Set<String>] = [
        "/drain": ["drain"],
        letters: ["action", "queue", "reason", "target", "rule", "before"],
        archiveImport: ["archive", "firstLine"],
        "/moves": ["account", "to", "cancel"],
        "/backup": ["directory"],
        "/replays": ["archive", "from", "before", "bus", "rules", "pattern", "rate", "name", "dryRun"],
        "/cluster/keys": ["use", "remove"],
        "/cell/members": ["add", "remove"],
        "/cell/hand-over": ["to"],
    ]
    /// The most lines of a reload that a record has.
    private static let maximumLines = 100

    /// The reply that records a change before it answers; the same reply for a request that only asks.
    func recorded(_ request: HTTPRequest, _ reply: any HTTPReply) -> any HTTPReply {
        guard !["GET", "HEAD"].contains(request.method), !Self.questions.contains(where: request.target.hasPrefix)
        else { return reply }
        let path = String(request.target.prefix { $0 != "?" })
        // The first line of an import is about the events behind it.
        let text = path == Self.archiveImport ? Array(request.body.prefix { $0 != 0x0A }) : request.body
        let body = (try? JSONValue(parsing: text))?.object
        if path == Self.letters, !["redrive", "purge"].contains(body?["action"]?.string) { return reply }
        var record = AuditRecord(
            time: clock.wall,
            source: AuditRecord.nodeSource,
            name: "\(request.method) \(path)"
        )
        record.address = request.connection.remoteAddress
        record.userAgent = request.header("user-agent") ?? ""
        if let shown = Self.members[path], let body {
            record.parameters = JSONObject(body.members.filter { shown.contains($0.key) })
        }
        return RecordingReply(reply) { [trail] response, send in
            // Read only if needed: the answer to a reload can have megabytes, and everybody waits meanwhile.
            let answer = { (try? JSONValue(parsing: response.body))?.object }
            if response.status >= 400 {
                record.error = (String(response.status), answer()?["error"]?.string ?? "")
            } else if path == Self.letters, answer()?["done"]?.integer == 0 {
                // The command waits until there is room, and asks again and again.
                return send()
            }
            trail.keep(record, completion: send)
        }
    }

    /// Records what a reload has changed.
    func record(_ report: ReloadReport) {
        guard !report.applied.isEmpty || !report.refused.isEmpty else { return }
        var record = AuditRecord(time: report.time, source: AuditRecord.nodeSource, name: "Reload")
        let list = { (lines: [String]) -> JSONValue in
            let rest = lines.count - Self.maximumLines
            let more = rest > 0 ? ["... \(rest) more"] : []
            return .array((lines.prefix(Self.maximumLines) + more).map(JSONValue.string))
        }
        record.response = [
            "applied": list(report.applied), "refused": list(report.refused.map(\.description)),
        ]
        trail.keep(record)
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
