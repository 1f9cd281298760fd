import AccountMigration
import EventModel
import PeerProtocol
import Router
import SansIO
import ServiceKit

/// `/moves`, which `busbar account move` asks: POST begins or undoes the move of an account, and GET `/moves/ACCOUNT` shows it.
struct MoveEndpoint {
    let router: EventRouter
    private static let path = "/moves"

    /// Answers a request for one of these paths; false for any other path.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.target == Self.path || request.target.hasPrefix("\(Self.path)/") else { return false }
        guard request.method == "POST" else {
            let text = request.target.dropFirst(Self.path.count + 1)
            guard request.method == "GET", let account = AccountID(text) else {
                MaintenanceEndpoints.refuse("the path must end with twelve digits", reply)
                return true
            }
            reply.send(AdminResponse.json(view(of: account)))
            return true
        }
        guard let body = request.jsonBody, let text = body["account"]?.string,
            let account = AccountID(text)
        else {
            let text = #"the body must be {"account": ACCOUNT, "to": CELL}, sent as application/json"#
            MaintenanceEndpoints.refuse(text, reply)
            return true
        }
        do throws(MoveFault) {
            if let cell = body["to"]?.string {
                try router.moves.move(account, to: cell)
            } else {
                try router.moves.undo(account)
            }
            reply.send(AdminResponse.json(view(of: account)))
        } catch {
            MaintenanceEndpoints.refuse(error.text, status: 409, reply)
        }
        return true
    }

    private func view(of account: AccountID) -> JSONObject {
        guard let status = router.moves.status(of: account) else { return ["state": "none"] }
        let totals = status.totals
        var counts: JSONObject = [
            "buses": .integer(totals.buses), "rules": .integer(totals.rules), "queues": .integer(totals.queues),
            "messages": .integer(totals.messages), "waitingEvents": .integer(totals.deliveries),
            "schedules": .integer(totals.schedules), "archives": .integer(totals.archives),
            "archivedEvents": .integer(totals.archivedEvents),
        ]
        for (name, rows) in totals.services.sorted(by: { $0.key < $1.key }) { counts["\(name) rows"] = .integer(rows) }
        return [
            "state": .string(status.isOver ? (status.isMoved ? "moved" : "stayed") : "moving"),
            "text": .string(status.text), "counts": .object(counts),
            "advice": .array(router.moves.advice(on: account).map(JSONValue.string)),
        ]
    }
}
