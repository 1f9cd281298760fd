import EventModel
import SansIO

/// `POST /config/reload`: reads the files of the node again, as SIGHUP does, and answers with what came of it.
final class ReloadEndpoint {
    /// Starts a reload, and calls the completion on the shard; false when too many wait. Nil for a node without a file.
    var start: ((_ completion: @escaping (ReloadReport) -> Void) -> Bool)?
    /// The report of the last reload; nil before the first.
    var last: ReloadReport?
    private let side: SideWork

    init(side: SideWork) { self.side = side }

    /// Answers a request for the path; false for any other path.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard request.target == "/config/reload" else { return false }
        func refuse(_ status: Int, _ text: String) {
            reply.send(AdminResponse.json(["error": .string(text)], status: status))
        }
        // A page in a browser cannot send JSON to another origin.
        guard request.method == "POST", request.header("content-type") == "application/json" else {
            refuse(400, "a reload is a POST with application/json")
            return true
        }
        guard let start else {
            refuse(404, "this node has no configuration file that it could read again")
            return true
        }
        // With many users, the report has a line for each.
        let answer = { [side] (report: ReloadReport) in
            side.run({ AdminResponse.json(report.json) }, then: { reply.send($0) })
        }
        if !start(answer) {
            refuse(503, "too many reloads wait, or the node is stopping")
        }
        return true
    }
}
