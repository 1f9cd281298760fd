import Authorization
import Delivery
import EventModel
import QueueAccess
import Queues
import SansIO
import StorePorts

final class QueueTarget: TargetKind {
    static let name = "queues (sqs)"
    static let action: String = DeliveryAuthorizer.sendMessage
    static var backpressure: Backpressure? { .remoteCells }

    let target: RuleTarget
    /// A batch is one write, and a single message fails only for good.
    let takesChains: Bool = true
    let storesPositions: Bool = true
    private let host: any TargetHost
    private let entrance: QueueEntrance
    private let form: QueueMessageForm
    private let kind: OpenQueue.MessageKind
    let key: QueueKey?
    var arn: String { target.revision.target.arn }

    init(_ target: RuleTarget, host: any TargetHost, backend queues: QueueDriver) {
        self.target = target
        self.host = host
        entrance = QueueEntrance(queues: queues, keys: host.keys)
        form = QueueMessageForm(target)
        let isSubscribed: Bool = SubscriptionInbox.isRule(target.rule, of: target.revision.bus)
        kind = target.isPiped ? .record(of: target.account) : isSubscribed ? .subscribedEvent : .event
        key = ARN(target.revision.target.arn).flatMap { QueueKey($0) }
    }

    static func covers(_ arn: ARN, backend: QueueDriver) -> Bool { arn.service == "sqs" }

    static func defaultAccess(to arn: ARN, host: any TargetHost) -> DefaultAccess? {
        host.resources.queue(arn.description) == nil ? nil : .ownAccount
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        let arn = request.arn
        guard AccountID(arn.account) != nil, !arn.region.isEmpty else { throw .malformed("\(arn)") }
        if request.subscribed != nil { return try QueueParameters.check(request) }
        guard arn.resource.hasSuffix(".fifo") else { return }
        let group = request.definition["SqsParameters"]?.object?["MessageGroupId"]?.string ?? ""
        guard !group.isEmpty else {
            throw .invalid("Parameter(s) SqsParameters must be specified for target: \(request.id).")
        }
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        let arn = request.arn
        guard AccountID(arn.account) != nil, !arn.region.isEmpty else { throw .malformedARN }
        guard arn.resource.hasSuffix(".fifo") else { return }
        _ = try request.parameter("SqsParameters", "MessageGroupId", longest: 128)
    }

    /// A sender that the queue refuses learns nothing about its key.
    var destinationKey: NeededKey? {
        guard let key, let needed = host.keys.needed(by: key, from: target) else { return nil }
        guard needed.fault != nil else { return needed }
        guard case .failure(.key) = open() else { return nil }
        return needed
    }

    func open() -> Result<OpenQueue, QueueRefusal<DeliveryFailure>> {
        let writer = TargetWriter(target: target, isDeadLetter: false, authorizer: host.authorizer)
        return entrance.open(key, for: writer, asSubscriber: target.subscriber?.subscriber)
    }

    /// Renders the payloads and puts them into the queue with one write.
    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        let queue: OpenQueue
        switch open() {
        case .success(let opened): queue = opened
        case .failure(let refusal): return report(.all(attempts.count, .failed(DeliveryFailure(refusal, by: arn))))
        }
        var messages: AdmittedMessages = AdmittedMessages(capacity: attempts.count)
        var indices: [Int] = []
        indices.reserveCapacity(attempts.count)
        // The records of a pipe that follow a refused one in its FIFO group fail with it.
        var failedGroups: [TextKey: DeliveryFailure] = [:]
        let results = target.takePayloads(of: attempts, host: host) { index, payload in
            if host.hasTaken(payload.attempt, of: target.account, on: queue.queue.arnText) { return .delivered }
            let group: TextKey? = payload.piped?.sourceGroup.map { TextKey($0) }
            if let group, let failure = failedGroups[group] { return .failed(failure) }
            var delivery = QueueDelivery(
                ref: payload.attempt.ref,
                payload: payload.body,
                traceHeader: payload.traceHeader.isEmpty ? nil : payload.traceHeader,
                acceptedAt: payload.attempt.acceptedAt
            )
            if let failure = form.complete(&delivery, for: payload) { return .failed(failure) }
            if let unfit = queue.admit(&delivery, as: kind, to: &messages) {
                if let group { failedGroups[group] = DeliveryFailure(unfit) }
                return .failed(DeliveryFailure(unfit))
            }
            indices.append(index)
            return nil
        }
        if !indices.isEmpty { send(messages, of: attempts, at: indices, to: queue, report: report) }
        if !results.isEmpty { report(results) }
    }

    private func send(
        _ messages: AdmittedMessages,
        of attempts: [DeliveryAttempt],
        at indices: [Int],
        to queue: OpenQueue,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let sent: [DeliveryAttempt] = indices.count == attempts.count ? attempts : indices.map { attempts[$0] }
        let all = { (outcome: DeliveryOutcome) in indices.map { DeliveryResult($0, outcome) } }
        let row: QueueSend.Row? = sent.contains { $0.source == .log } ? host.subscribers.position(sent) : nil
        queue.write(
            messages,
            settling: sent.settling,
            finishing: sent.finishing,
            mayRepeat: sent.contains(where: \.mayRepeat),
            payer: target.isPiped || row != nil ? nil : target.account,
            isDurable: target.isPiped,
            row: row
        ) { [self] result in
            switch result {
            case .success: report(all(.settled))
            case .failure(.noSuchQueue): report(all(.failed(.missingQueue(arn))))
            case .failure(.overQuota(let excess)): report(all(.failed(DeliveryFailure(excess))))
            case .failure(.store(let error)):
                host.notice(.storeFailed(error))
                report(all(.failed(DeliveryFailure(error))))
            }
        }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        switch open() {
        case .failure(let refusal): return .failed(DeliveryFailure(refusal, by: arn))
        case .success(let queue):
            return target.foresee(event, at: host.clock.wall) { bytes in
                let ref: DeliveryRef = DeliveryRef(event: 0, target: 0)
                var delivery: QueueDelivery = QueueDelivery(ref: ref, payload: bytes[...], acceptedAt: .zero)
                var unsent: AdmittedMessages = AdmittedMessages(capacity: 1)
                if let unfit = queue.admit(&delivery, as: kind, to: &unsent) { return .failed(DeliveryFailure(unfit)) }
                return .delivered(["a message of \(delivery.payload.count) bytes"])
            }
        }
    }
}
