import AccountMigration
import Assembly
import EventModel
import PeerProtocol
import ServiceKit

/// `/moves`, which `busbar account move` asks: POST begins or undoes the move of an account, and GET `/moves/ACCOUNT` shows it.
struct MoveEndpoint {
    let node: AssembledNode

    func serve(_ routes: AdminDispatcher) {
        routes.refuse(below: \.move, "the path must end with twelve digits", status: 400)
        routes.serve(\.moveStatus) { $1.send(view(of: $0)) }
        routes.serve(\.checkMove) { input, reply in
            guard let account = AccountID(input.account), let cell = input.to else {
                return reply.refuse(MoveInput.usage)
            }
            node.moves.check(account, to: cell) {
                reply.send(MoveCheckView(obstacles: $0.obstacles, gaps: $0.gaps, warnings: $0.warnings))
            }
        }
        routes.serve(\.move) { input, reply in
            guard let account = AccountID(input.account) else { return reply.refuse(MoveInput.usage) }
            do throws(MoveFault) {
                if let cell = input.to {
                    try node.moves.move(account, to: cell, force: input.force == true)
                } else if input.force == true {
                    if let origin = node.moves.origin(of: account) {
                        return node.moves.abandonArrival(of: account) {
                            reply.send(MoveView(state: .stayed, text: "The move from cell \(origin) has ended here."))
                        }
                    }
                    try node.moves.abandonDeparture(of: account)
                } else {
                    try node.moves.undo(account)
                }
                reply.send(view(of: account))
            } catch {
                reply.refuse(error.text, status: 409)
            }
        }
    }

    private func view(of account: AccountID) -> MoveView {
        guard let status = node.moves.status(of: account) else { return MoveView(state: .none) }
        let totals = status.totals
        var counts: JSONObject = [
            "buses": .integer(totals.buses), "rules": .integer(totals.rules), "queues": .integer(totals.queues),
            "messages": .integer(totals.messages), "waitingEvents": .integer(totals.deliveries),
            "schedules": .integer(totals.schedules), "archives": .integer(totals.archives),
            "archivedEvents": .integer(totals.archivedEvents),
        ]
        for (name, rows) in totals.services.sorted(by: { $0.key < $1.key }) { counts["\(name) rows"] = .integer(rows) }
        let state: MoveView.State = status.isOver ? (status.isMoved ? .moved : .stayed) : .moving
        return MoveView(
            state: state,
            text: status.text,
            counts: .object(counts),
            advice: node.moves.advice(on: account),
            warnings: status.warnings
        )
    }
}
