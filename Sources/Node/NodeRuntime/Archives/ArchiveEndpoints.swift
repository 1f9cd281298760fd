import Archiving
import EventModel
import Router
import SansIO
import StorePorts

/// `/archives/export` and `/archives/import`, which `busbar archive` asks. Events are lines of JSON; the first line of a body
/// is an object about the others.
package struct ArchiveEndpoints {
    let router: EventRouter
    /// The content type of JSON Lines. As with JSON, a page in a browser cannot send it to another origin.
    package static let linesType = "application/x-ndjson"

    /// Answers a POST for one of the two paths; false for any other request.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.method == "POST" else { return false }
        switch request.target {
        case "/archives/export": export(request, reply)
        case "/archives/import": importEvents(request, reply)
        default: return false
        }
        return true
    }

    /// Finds an archive by its ARN, or by a name that only one archive of this cell has.
    static func find(_ text: String, in state: CatalogState) throws(ReplayFault) -> ArchiveAddress {
        if let address = ArchiveAddress(arn: text), state.archive(address) != nil { return address }
        let found = state.archives.keys.filter { $0.name == text }.sorted { $0.arn < $1.arn }
        guard let first = found.first else { throw ReplayFault("Archive \(text) does not exist.") }
        guard found.count == 1 else {
            let names = found.prefix(10).map(\.arn).joined(separator: ", ")
            throw ReplayFault("There are several archives with the name \(text). Name one by its ARN: \(names)")
        }
        return first
    }

    private func export(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let body = request.jsonBody ?? [:]
        let time = { (name: String) in body[name]?.integer.map { Timestamp(milliseconds: Int64($0)) } }
        let address: ArchiveAddress
        do throws(ReplayFault) {
            address = try Self.find(body["archive"]?.string ?? "", in: router.catalog.state)
        } catch {
            return MaintenanceEndpoints.refuse(error.text, reply)
        }
        guard let archive = router.catalog.state.archive(address) else { return }
        router.exportEvents(
            of: archive,
            from: time("from") ?? Timestamp(milliseconds: .min),
            before: time("before") ?? .distantFuture,
            after: body["after"]?.string.flatMap { ArchiveCursor($0) }
        ) { result in
            switch result {
            case .failure(let error): MaintenanceEndpoints.refuse(error.reason, status: 500, reply)
            case .success(let page): reply.send(Self.response(page))
            }
        }
    }

    private static func response(_ page: ArchivePage) -> HTTPResponse {
        var head: JSONObject = ["damage": .array(page.damage.map(JSONValue.string))]
        head["cursor"] = page.cursor.map { .string($0.description) }
        var body = JSONValue.object(head).bytes
        body.reserveCapacity(page.events.reduce(body.count + 1) { $0 + $1.envelope.count + 1 })
        body.append(0x0A)
        for event in page.events {
            // Outside of strings, which have none, the end of a line is only white space.
            let hasLines = event.envelope.contains { $0 == 0x0A || $0 == 0x0D }
            body += hasLines ? event.envelope.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 } : event.envelope
            body.append(0x0A)
        }
        return HTTPResponse(status: 200, headers: [HTTPField("content-type", linesType)], body: body)
    }

    private func importEvents(_ request: HTTPRequest, _ reply: any HTTPReply) {
        let lines = request.body.split(separator: 0x0A, omittingEmptySubsequences: false)
        guard request.header("content-type") == Self.linesType, let first = lines.first,
            let head = (try? JSONValue(parsing: Array(first)))?.object
        else {
            let text = "the body must be lines of JSON, sent as \(Self.linesType); the first is {\"archive\": ARCHIVE}"
            return MaintenanceEndpoints.refuse(text, reply)
        }
        let address: ArchiveAddress
        do throws(ReplayFault) {
            address = try Self.find(head["archive"]?.string ?? "", in: router.catalog.state)
        } catch {
            return MaintenanceEndpoints.refuse(error.text, reply)
        }
        router.importEvents(
            Array(lines.dropFirst()),
            firstLine: min(max(1, head["firstLine"]?.integer ?? 1), 1 << 40),
            into: address
        ) { result in
            switch result {
            case .failure(let fault): MaintenanceEndpoints.refuse(fault.text, reply)
            case .success(let count): reply.send(AdminResponse.json(["events": .integer(count)]))
            }
        }
    }
}

/// Why a request about archives and replays is refused, for a person.
struct ReplayFault: Error {
    let text: String

    init(_ text: String) { self.text = text }
}
