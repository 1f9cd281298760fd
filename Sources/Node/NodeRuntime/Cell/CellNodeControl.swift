import Consensus
import NIOCore
import NodeSettings

/// What operators can ask of a member. Belongs to the shard.
final class CellNodeControl: CellControl {
    private let setup: CellSetup
    private let driver: NIOLoopBound<CellDriver>
    private let checkpoints: CheckpointSource

    init(_ setup: CellSetup, _ driver: NIOLoopBound<CellDriver>, _ checkpoints: CheckpointSource) {
        self.setup = setup
        self.driver = driver
        self.checkpoints = checkpoints
    }

    var status: CellStatus {
        var status = setup.board.status
        status.checkpoints = checkpoints.counters
        return status
    }

    func add(_ member: CellSettings.Member, completion: @escaping (String?) -> Void) {
        ask(completion) { driver, answer in
            guard let replica = driver.replica else { return answer("this member does not take part in the cell yet") }
            driver.invitations.add(member, to: replica, completion: answer)
        }
    }

    func remove(_ name: String, completion: @escaping (String?) -> Void) {
        ask(completion) { driver, answer in
            guard let replica = driver.replica, let member = replica.members.first(where: { $0.name == name }) else {
                return answer("the cell has no member \(name)")
            }
            replica.remove(member.id) { [board = driver.setup.board] text in
                // The next request may add a new member of this name at once.
                if text == nil { board.update { $0.members.removeAll { $0.member.id == member.id } } }
                answer(text)
            }
        }
    }

    /// Completes when the hand-over begins, because it waits for all requests under way, the one that asks for it included.
    func handOver(to name: String?, completion: @escaping (String?) -> Void) {
        ask(completion) { driver, answer in answer(driver.beginHandOver(to: name)) }
    }

    private func ask(
        _ completion: @escaping (String?) -> Void,
        _ question: @escaping @Sendable (CellDriver, @escaping (String?) -> Void) -> Void
    ) {
        let completion = NIOLoopBound(completion, eventLoop: setup.shard)
        setup.cellLoop.execute { [driver, shard = setup.shard] in
            question(driver.value) { text in shard.execute { completion.value(text) } }
        }
    }
}
