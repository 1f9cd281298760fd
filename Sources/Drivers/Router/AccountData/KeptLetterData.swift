import EventModel
import PeerProtocol
import Queues
import ServiceKit
import StorePorts

/// The kept queues of accounts. Their rows travel under a name that earlier releases refuse, and their letters as messages.
final class KeptLetterData: DurableService {
    let name: String = "kept-letters"
    let keyPrefixes: [String] = [QueueKey.keptPrefix]
    private let letters: KeptLetters
    private let context: RouterContext
    private let queueData: QueueData

    init(_ letters: KeptLetters, _ queueData: QueueData, _ context: RouterContext) {
        self.context = context
        self.letters = letters
        self.queueData = queueData
    }

    func start() { letters.scheduleSweep(after: .zero) }
    func accountChanged(_ account: AccountID) { letters.scheduleSweep() }

    func inventory(of account: AccountID) -> [String: Int] {
        ["kept letters": context.queues.keptQueues(of: account).reduce(0) { $0 + Int(clamping: $1.size.count) }]
    }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        { [letters] in letters.isAtRest(account) ? .idle : .writing }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        context.queues.keptQueues(of: account)[...].forEachInTurn(
            { [context] queue, next in
                context.queues.removeIncludingKept(queue.key, isMove: true) { result in
                    next(result.mapError { StoreError(.failed, "the queue \(queue.key) cannot be removed: \($0)") })
                }
            },
            completion: completion
        )
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage == .contents else { return [] }
        let queues: [KeptQueue] = context.queues.keptQueues(of: move.account).filter { $0.size.count > 0 }
        guard !queues.isEmpty else { return [] }
        let rows: [MoveEntry] = queues.compactMap(context.queues.entry).map { MoveEntry($0) }
        return ExportStep.pieces(of: rows) { [name, format] in .service(name: name, format: format, $0) }
            + queues.map { queueData.messages(of: $0.number, after: nil, in: move) }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        piece.rows[...].forEachInTurn(
            { [queueData] in queueData.create($0, in: move, completion: $1) },
            completion: completion
        )
    }
}
