import EventModel
import Logging
import NIOCore
import Replication
import SansIO
import Synchronization

/// The drain of one member: it fails its readiness probe and avoids the leadership, but still votes, replicates and relays requests.
struct MemberDrain {
    private let setup: CellSetup
    private let driver: NIOLoopBound<CellDriver>

    init(_ setup: CellSetup, _ driver: NIOLoopBound<CellDriver>) {
        (self.setup, self.driver) = (setup, driver)
        if isDrained { report() }
    }

    var isDrained: Bool { CellRestart.isDrained.load(ordering: .relaxed) }

    /// Whether a request is about this member. `/drain` names no scope: it starts the drain of a standby, and reads or ends that of a
    /// drained member. Otherwise it is the leader's.
    func isMeant(by request: HTTPRequest, isLeader: Bool) -> Bool {
        switch AdminRoutes.route(of: request) {
        case "GET /drain/node", "POST /drain/node": true
        case "GET /drain": isDrained
        case "POST /drain": isDrained || !isLeader && request.jsonBody?["drain"]?.bool == true
        default: false
        }
    }

    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) {
        if request.method == "POST" {
            guard let drain = DrainEndpoint.wish(of: request, reply) else { return }
            if CellRestart.isDrained.exchange(drain, ordering: .relaxed) != drain {
                let user = request.header(AdminGate.userHeader) ?? "anonymous"
                setup.log.notice(
                    "this member is \(drain ? "drained" : "no longer drained")",
                    metadata: ["user": "\(user)"]
                )
                report()
            }
        }
        reply.send(AdminResponse.json(view))
    }

    private func report() {
        let problem: String? = isDrained ? "it is drained" : nil
        setup.cellLoop.execute { [driver] in driver.value.report(.drained, problem: problem) }
    }

    /// Has the fields of the leader's view, for the scripts that read them.
    private var view: JSONObject {
        let status = setup.board.status
        let isDone = !status.isActive && status.active != nil
        let line =
            if !isDrained {
                "The node is not draining: it takes new events and messages."
            } else if isDone {
                "Nothing waits for delivery. The node may stop."
            } else {
                "No other member has become the leader; `busbar cell status` shows why."
            }
        return [
            "draining": .bool(isDrained), "done": .bool(isDone), "deliveries": 0, "targets": .array([]),
            "messages": .array([]), "lines": .array([.string(line)]), "scope": "node", "node": .string(status.node),
        ]
    }
}
