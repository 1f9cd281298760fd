import EventModel
import SansIO

/// `/drain` and `/backup`, which `busbar drain` and `busbar backup` ask.
struct MaintenanceEndpoints {
    let drain: DrainEndpoint
    let backup: BackupEndpoint

    /// Answers a GET or POST for one of these paths; false for any other request.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.method == "GET" || request.method == "POST" else { return false }
        switch request.target.prefix(while: { $0 != "?" }) {
        case "/drain", "/drain/node", "/drain/cell": drain.answer(request, reply)
        case "/backup": backup.answer(request, reply)
        default: return false
        }
        return true
    }

    static func refuse(_ text: String, status: Int = 400, _ reply: any HTTPReply) {
        reply.send(AdminResponse.json(["error": .string(text)], status: status))
    }
}
