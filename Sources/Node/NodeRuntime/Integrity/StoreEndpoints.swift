import EmbeddedStore
import EventModel
import SansIO

/// `GET /store` tells the known corruption of this node's store, and `POST /store/scrub` starts a scrub. Each member of a cell answers
/// for its own store.
struct StoreEndpoints {
    let integrity: StoreIntegrity

    /// Answers one of the two requests; false for any other.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        switch (request.method, request.target.prefix { $0 != "?" }) {
        case ("GET", "/store"): reply.send(AdminResponse.json(view))
        case ("POST", "/store/scrub"): scrub(request, reply)
        default: return false
        }
        return true
    }

    private func scrub(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard request.jsonBody?.members.isEmpty == true else {
            return MaintenanceEndpoints.refuse("the body must be {}, sent as application/json", reply)
        }
        guard let number = integrity.requestScrub() else {
            return MaintenanceEndpoints.refuse("the store of this node is not open at the moment", status: 409, reply)
        }
        var view = view
        view["scrub"] = .integer(number)
        reply.send(AdminResponse.json(view))
    }

    /// Scrubs are numbered for each run of the program, and a member of a cell restarts when it heals.
    private static let run: String = String(UInt64.random(in: .min ... .max), radix: 16)

    private var view: JSONObject {
        let status = integrity.status
        var view: JSONObject = [
            "corruption": .array(
                status.findings.map { .object(["file": .string($0.file), "detail": .string($0.detail)]) }
            ),
            "run": .string(Self.run), "lastScrub": .integer(status.lastScrub),
        ]
        view["scrubError"] = status.scrubError.map(JSONValue.string)
        return view
    }
}
