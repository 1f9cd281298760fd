import AdminAPI
import Logging
import NIOCore
import NodeSupport
import Replication
import Synchronization

/// The drain of one member: it fails its readiness probe and avoids the leadership, but still votes, replicates and relays requests.
struct MemberDrain {
    private let setup: CellSetup
    private let driver: NIOLoopBound<CellDriver>
    private let machine: MachineDrain

    init(_ setup: CellSetup, _ driver: NIOLoopBound<CellDriver>, machine: MachineDrain) {
        (self.setup, self.driver) = (setup, driver)
        self.machine = machine
        if machine.isSet { CellRestart.isDrained.store(true, ordering: .relaxed) }
        if isDrained { report() }
    }

    var isDrained: Bool { CellRestart.isDrained.load(ordering: .relaxed) }

    func serve(_ routes: AdminDispatcher, isLeader: @escaping () -> Bool) {
        routes.serve(\.readyz, if: { _ in isDrained }) { $1.send(AdminResponse.text(503, "draining\n")) }
        routes.serve(\.nodeDrainStatus) { $1.send(view) }
        routes.serve(\.drainNode, change)
        routes.serve(\.drainMachine, changeMachine)
        // Without a scope, a request starts the drain of a standby, and reads or ends that of a drained member. Otherwise it is the
        // leader's.
        routes.serve(\.drainStatus, if: { _ in isDrained }) { $1.send(view) }
        routes.serve(\.drain, if: { isDrained || !isLeader() && $0?.drain == true }, change)
    }

    private func change(_ input: DrainInput, _ reply: AdminReply<DrainView>) {
        if machine.isSet, !input.drain { changeMachine(input, reply) } else { changeMember(input, reply) }
    }

    private func changeMachine(_ input: DrainInput, _ reply: AdminReply<DrainView>) {
        machine.set(input.drain) { result in
            if case .failure(let error) = result { return reply.refuse(error) }
            changeMember(input, reply)
        }
    }

    private func changeMember(_ input: DrainInput, _ reply: AdminReply<DrainView>) {
        if CellRestart.isDrained.exchange(input.drain, ordering: .relaxed) != input.drain {
            let state = input.drain ? "drained" : "no longer drained"
            setup.log.notice("this member is \(state)", metadata: ["user": "\(reply.user ?? "anonymous")"])
            report()
        }
        reply.send(view)
    }

    private func report() {
        let problem: String? = isDrained ? "it is drained" : nil
        setup.cellLoop.execute { [driver] in driver.value.report(.drained, problem: problem) }
    }

    /// Has the fields of the leader's view, for the scripts that read them.
    private var view: DrainView {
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
        return DrainView(
            draining: isDrained,
            done: isDone,
            deliveries: 0,
            lines: [line],
            scope: .node,
            node: status.node
        )
    }
}
