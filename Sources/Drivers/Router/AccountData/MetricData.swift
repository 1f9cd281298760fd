import EventModel
import PeerProtocol
import ServiceKit
import StorePorts

/// The CloudWatch metrics of accounts. They describe what happened in this cell, and do not move.
final class MetricData: DurableService {
    let name: String = "metrics"
    let keyPrefixes: [String] = [MetricStore.prefix]
    private unowned let router: EventRouter

    init(_ router: EventRouter) { self.router = router }

    func start() { router.metrics.start() }
    func stop() { router.metrics.stop() }
    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        router.metrics.remove(account, completion: completion)
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable()))
    }
}
