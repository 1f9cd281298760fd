import Cluster
import Delivery
import EventModel
import PeerProtocol
import SansIO
import StorePorts

/// A pipe's wait for the key of a queue or a bus in another cell.
///
/// Nothing announces the end of the pause. A probe with a message would use up that message's receives, so this asks for the verdict on
/// a hypothetical one.
final class RemoteKeyPause {
    private static let timeout: Duration = .seconds(10)
    private static let interval: Duration = .milliseconds(500)

    private let context: RouterContext
    private let owner: AccountID
    private let question: ForwardEntry
    private var failure: DeliveryFailure?
    private var nextProbe: Timestamp = .zero

    /// Nil unless another cell has refused the record for its key.
    init?(_ failure: DeliveryFailure, of record: PipedRecord, at kind: any TargetKind, context: RouterContext) {
        guard failure.isOfLink, KeyFault.isPause(failure.message) else { return nil }
        var envelope = record.envelope(of: kind.target.account, region: kind.target.revision.bus.region)
        envelope.id = ForeseenEvent.noID
        guard let event = try? envelope.bytes(detail: Array("{}".utf8)) else { return nil }
        switch kind.foresee(ForeseenEvent(envelope: event, hops: [])) {
        case .remote(let bus, let entry): (owner, question) = (bus.account, entry)
        case .remoteTarget(let account, let entry): (owner, question) = (account, entry)
        default: return nil
        }
        self.failure = failure
        self.context = context
    }

    /// Returns why the pipe still waits, and probes again if that is due. An outage or a move does not end the wait.
    func poll() -> DeliveryFailure? {
        guard failure != nil, context.clock.now >= nextProbe else { return failure }
        nextProbe = .distantFuture
        context.forwarder?.inquire(question, to: owner, timeout: Self.timeout) { [weak self] result in
            guard let self else { return }
            nextProbe = context.clock.now + Self.interval
            failure = DeliveryFailure(result, fromTarget: question.bus).flatMap { $0.isRetryable ? $0 : nil }
        }
        return failure
    }
}
