import Accounting
import EventModel
import PeerProtocol
import Queues
import SansIO
import ServiceKit
import StorePorts

/// The queues of accounts, with their messages.
final class QueueData: DurableService {
    let name: String = "queues"
    let keyPrefixes: [String] = [QueueKey.configurationPrefix]
    private let context: RouterContext

    init(_ context: RouterContext) {
        self.context = context
    }

    func load(completion: @escaping StoreCompletion<[String]>) { context.queues.load(completion: completion) }
    func start() { context.queues.pause(context.catalog.state.paused) }
    func drain(_ isDraining: Bool) { context.queues.isDraining = isDraining }
    func stop() { context.queues.shutDown() }
    func accountChanged(_ account: AccountID) { context.queues.pause(context.catalog.state.paused) }
    func inventory(of account: AccountID) -> [String: Int] { ["queues": context.queues.count(of: account)] }

    func minimumFormat(of account: AccountID) -> UInt8 {
        context.queues.hasPullQueue(of: account) ? StoreMark.formatWithPulling : 0
    }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        var hasChanges = true
        context.queues.afterChanges(of: account) { hasChanges = false }
        return { [queues = context.queues] in hasChanges || !queues.isAtRest(account) ? .writing : .idle }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        guard let key = context.queues.anyQueue(of: account) else { return completion(.success(())) }
        context.queues.remove(key, isMove: true) { [self] result in
            guard case .success = result else {
                return completion(.failure(StoreError(.failed, "the queue \(key) cannot be removed")))
            }
            remove(account, completion: completion)
        }
    }

    /// Every release that moves accounts reads these pieces.
    func addRequirements(of account: AccountID, to offer: inout MoveOffer) {}

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        guard stage != .prerequisites else { return [] }
        let entries = context.queues.entries(of: move.account)
        guard stage == .contents else {
            move.totals.queues = UInt64(entries.count)
            return ExportStep.pieces(of: entries.map { MoveEntry($0.entry) }, as: MovePiece.configuration)
        }
        let queues = entries.map(\.queue)
        return queues.map { messages(of: $0.number, after: nil, in: move) }
            + queues.filter(\.attributes.isFIFO).map { remembered(by: $0.number, after: nil, in: move) }
    }

    func messages(of queue: UInt64, after: MessageKey?, in move: MoveContext) -> ExportStep {
        .read { [context] completion in
            context.ledger.memory.reserveRead(ExportStep.pieceBytes, for: .account(move.account)) { reservation in
                context.store.messages(
                    queue: queue,
                    after: after,
                    limit: ExportStep.rowsPerPiece,
                    within: reservation,
                    completion: completion
                )
            }
        } then: { [self] (page: [QueueMessage]) in
            guard let last = page.last else { return [] }
            move.totals.messages += UInt64(page.count)
            return [.piece(.messages(queue: queue, page)), messages(of: queue, after: last.key, in: move)]
        }
    }

    private func remembered(by queue: UInt64, after: RememberedMessage?, in move: MoveContext) -> ExportStep {
        .read { [context] completion in
            let since = context.clock.now + (.zero - Deduplication.period)
            context.ledger.memory.reserveRead(ExportStep.pieceBytes, for: .account(move.account)) { reservation in
                context.store.remembered(
                    queue: queue,
                    since: since,
                    after: after,
                    limit: ExportStep.rowsPerPiece,
                    within: reservation,
                    completion: completion
                )
            }
        } then: { [self] (page: [RememberedMessage]) in
            page.isEmpty
                ? [] : [.piece(.remembered(queue: queue, page)), remembered(by: queue, after: page.last, in: move)]
        }
    }

    func owns(_ piece: MovePiece) -> Bool {
        switch piece {
        case .messages, .remembered: true
        default: piece.hasRows(under: keyPrefixes)
        }
    }

    /// The numbers of queues in this store, by those in the sender's.
    private final class Renumbering: MoveState {
        var numbers: [UInt64: UInt64] = [:]
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        let unknown = MoveFault("messages of an unknown queue")
        switch piece {
        case .messages(let queue, let messages):
            guard let number = move[Renumbering.self].numbers[queue] else { return completion(.failure(unknown)) }
            move.totals.messages += UInt64(messages.count)
            context.queues.adopt(messages.map { $0.later(by: move.clockOffset) }, into: number) {
                completion($0.mapError(MoveFault.init))
            }
        case .remembered(let queue, let messages):
            guard let number = move[Renumbering.self].numbers[queue] else { return completion(.failure(unknown)) }
            let own = messages.map {
                RememberedMessage($0.deduplication, sentAt: $0.sentAt + move.clockOffset, key: $0.key)
            }
            context.store.remember(own, queue: number) { completion($0.mapError(MoveFault.init)) }
        default:
            piece.rows[...].forEachInTurn({ [self] in create($0, in: move, completion: $1) }, completion: completion)
        }
    }

    func create(_ row: MoveEntry, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        context.queues.adopt(ConfigurationEntry(row), of: move.account) { result in
            guard case .success(let queue) = result else {
                return completion(.failure(MoveFault("\(row.key) cannot be written")))
            }
            move[Renumbering.self].numbers[queue.former] = queue.number
            if !row.key.hasPrefix(QueueKey.keptPrefix) { move.totals.queues += 1 }
            completion(.success(()))
        }
    }
}

extension QueueMessage {
    fileprivate func later(by lead: Duration) -> QueueMessage {
        var message = self
        message.sentAt = sentAt + lead
        message.visibleAt = visibleAt + lead
        message.firstReceivedAt = firstReceivedAt.map { $0 + lead }
        return message
    }
}
