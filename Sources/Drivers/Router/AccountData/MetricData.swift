import EventModel
import PeerProtocol
import ServiceKit
import StorePorts

/// The CloudWatch metrics of accounts. They describe what happened in this cell, and do not move.
final class MetricData: DurableService {
    let name: String = "metrics"
    let keyPrefixes: [String] = [MetricStore.prefix]
    private let metrics: MetricStore

    init(_ metrics: MetricStore) {
        self.metrics = metrics
    }

    func start() { metrics.start() }
    func stop() { metrics.stop() }
    func inventory(of account: AccountID) -> [String: Int] { [:] }

    func remove(_ account: AccountID, completion: @escaping StoreCompletion<Void>) {
        metrics.remove(account, completion: completion)
    }

    func export(_ stage: ExportStage, in move: MoveContext) -> [ExportStep] { [] }

    func adopt(_ piece: MovePiece, in move: MoveContext, completion: @escaping MoveCompletion<Void>) {
        completion(.failure(.unreadable()))
    }
}
