import Accounting
import Delivery
import EventModel
import PeerProtocol
import Queues
import SansIO
import ServiceKit
import StorePorts

/// The events that wait for the targets of accounts.
final class DeliveryData: DurableService {
    let name: String = "deliveries"
    /// Format 2 has ordered targets.
    let format: UInt8 = 2
    private let context: RouterContext
    private let dispatcher: TargetDispatcher

    init(_ context: RouterContext, _ dispatcher: TargetDispatcher) {
        self.context = context
        self.dispatcher = dispatcher
    }

    func stop() { dispatcher.delivery.stop() }

    /// The revisions of all targets, including those that no rule has any more.
    private func targets(of account: AccountID) -> [UInt64] {
        context.catalog.state.index.revisions(of: account).sorted()
    }

    /// Deliveries exist only for targets, which the catalog counts.
    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func quiesce(_ account: AccountID) -> () -> AccountActivity {
        let writes = context.writes.begun
        return { [self] in
            guard context.writes.ended >= writes else { return .writing }
            return targets(of: account).allSatisfy(dispatcher.delivery.isAtRest) ? .idle : .delivering
        }
    }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        targets(of: account)[...].forEachInTurn(
            { [context] key, next in context.store.dropTarget(key) { next($0.map { _ in }) } },
            completion: completion
        )
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] {
        stage == .contents ? targets(of: move.account).map { deliveries(to: $0, after: nil, in: move) } : []
    }

    private func deliveries(to target: UInt64, after: UInt64?, in move: MoveContext) -> ExportStep {
        .read { [context] completion in
            context.ledger.memory.reserveRead(ExportStep.pieceBytes, for: .account(move.account)) { reservation in
                context.store.oldest(
                    target: target,
                    after: after,
                    acceptedBefore: .distantFuture,
                    limit: ExportStep.rowsPerPiece,
                    within: reservation,
                    completion: completion
                )
            }
        } then: { [self] (page: [ParkedDelivery]) in
            guard let last = page.last else { return [] }
            let piece = piece(of: page, to: target, unlessIn: localQueues(of: target)[...], in: move)
            return [piece, deliveries(to: target, after: last.ref.event, in: move)]
        }
    }

    /// The numbers of the target's queue, dead-letter queue and kept queue, as far as this cell has them.
    private func localQueues(of key: UInt64) -> [UInt64] {
        let target = dispatcher.target(key)?.target
        let places: Set<QueueKey> = target.map { [$0.keptQueue, dispatcher.keptPartition(of: $0)] } ?? []
        let kept: [UInt64] = places.compactMap { context.queues.keptQueue($0)?.number }.sorted()
        let named: [UInt64] = [target?.revision.target.arn, target?.deadLetterQueue].compactMap { text in
            text.flatMap { ARN($0) }.flatMap { QueueKey($0) }.flatMap(context.queues.queue)?.number
        }
        return named + kept
    }

    /// Omits deliveries that are already in a queue. The new cell renumbers both, so it could not recognize a repetition.
    private func piece(
        of page: [ParkedDelivery],
        to target: UInt64,
        unlessIn queues: ArraySlice<UInt64>,
        in move: MoveContext
    ) -> ExportStep {
        guard let queue = queues.first else {
            move.totals.deliveries += UInt64(page.count)
            return .piece(.deliveries(target: target, page))
        }
        return .deferred { [self] completion in
            // A retry leaves its retry queue in the write that adds its message.
            let recoverable = page.filter { $0.attempts == 0 }.map(\.ref)
            context.store.findQueued(recoverable[...], in: queue, memory: context.ledger.memory[move.account]) {
                [self] queued in
                let rest = page.filter { !queued.contains($0.ref) }
                let steps = rest.isEmpty ? [] : [piece(of: rest, to: target, unlessIn: queues.dropFirst(), in: move)]
                completion(.success(steps))
            }
        }
    }

    func owns(_ piece: MovePiece) -> Bool {
        if case .deliveries = piece { true } else { false }
    }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        guard case .deliveries(let former, let deliveries) = piece,
            let target = move[TargetRenumbering.self].keys[former]
        else {
            return completion(.failure(MoveFault("deliveries to an unknown target")))
        }
        let (lead, sender) = (move.clockOffset, DuplicateWindow.Sender(cell: move.peer, origin: move.origin))
        let arn = context.catalog.state.revision(target).flatMap { ARN($0.target.arn) }
        let isForBusOrQueue = arn.map { LocalBusTarget.isBus($0) || $0.service == "sqs" } ?? false
        let isInvocation: Bool = context.catalog.state.revision(target)?.isInvocation ?? false
        let records = deliveries.map {
            IntakeRecord(acceptedAt: $0.acceptedAt + lead, event: $0.event, targets: [target])
        }
        context.store.append(records, settling: []) { [self] result in
            if case .success(let sequences) = result {
                let parked = zip(deliveries, sequences).map { delivery, sequence in
                    var delivery = delivery
                    // A bus or queue may have taken the event without the former cell having heard of it.
                    if isForBusOrQueue {
                        let identity = FormerDelivery(
                            sender: sender,
                            id: DeliveryID(event: delivery.ref.event, target: former)
                        )
                        delivery.setFormerIDs(FormerDelivery.text([identity] + FormerDelivery.list(delivery.formerIDs)))
                    } else if isInvocation, delivery.formerIDs.isEmpty {
                        let ref: DeliveryRef = DeliveryRef(event: delivery.ref.event, target: former)
                        delivery.setFormerIDs(Array(ref.invocationIdentity(acceptedAt: delivery.acceptedAt).utf8))
                    }
                    delivery.ref = DeliveryRef(event: sequence, target: target)
                    delivery.acceptedAt = delivery.acceptedAt + lead
                    delivery.due = delivery.due + lead
                    return delivery
                }
                move.totals.deliveries += UInt64(parked.count)
                if let bus = context.catalog.state.revision(target)?.book {
                    context.books[bus, default: BusBook()].recovered += UInt64(parked.count)
                }
                dispatcher.delivery.adopt(parked)
            }
            completion(result.map { _ in }.mapError(MoveFault.init))
        }
    }
}

extension DeliveryRef {
    fileprivate func invocationIdentity(acceptedAt: Timestamp) -> String {
        "\(acceptedAt.milliseconds) \(event) \(target)"
    }
}

extension DeliveryAttempt {
    /// What tells an asynchronous invocation from others with the same payload: when and where its first cell has stored it. A move
    /// changes both, so the delivery keeps them as its former IDs.
    package var invocationIdentity: String {
        formerIDs.isEmpty ? ref.invocationIdentity(acceptedAt: acceptedAt) : String(decoding: formerIDs, as: UTF8.self)
    }
}
