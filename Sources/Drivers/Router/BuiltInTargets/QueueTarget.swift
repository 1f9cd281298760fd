import Authorization
import Delivery
import EventModel
import Queues
import SansIO

final class QueueTarget: TargetKind {
    /// What an attempt sends.
    private struct Message {
        /// The index of the attempt.
        var index: Int
        var delivery: QueueDelivery
    }

    static let name = "queues (sqs)"
    static let action: String = DeliveryAuthorizer.sendMessage
    static var backpressure: Backpressure? { .remoteCells }

    let target: RuleTarget
    private let host: any TargetHost
    private let queues: QueueDriver
    /// The `MessageGroupId` of the messages: a constant, or a path into the event (spec: patterns §4.8).
    private let group: TargetParameter?
    private let isFIFO: Bool
    private let key: QueueKey?
    /// The queue as it is now; nil if it does not exist.
    private var queue: Resolved<QueueKey>? { key.flatMap(queues.queue).map { Resolved($0) } }
    private var arn: String { target.revision.target.arn }

    init(_ target: RuleTarget, host: any TargetHost, backend queues: QueueDriver) {
        self.target = target
        self.host = host
        self.queues = queues
        let definition = target.revision.target.definition
        let text = definition["SqsParameters"]?.object?["MessageGroupId"]?.string ?? ""
        group = text.isEmpty ? nil : target.isScheduled ? .text(text) : TargetParameter(text)
        isFIFO = target.revision.target.arn.hasSuffix(".fifo")
        key = ARN(target.revision.target.arn).flatMap { QueueKey($0) }
    }

    static func covers(_ arn: ARN, backend: QueueDriver) -> Bool { arn.service == "sqs" }

    static func defaultAccess(to arn: ARN, host: any TargetHost) -> DefaultAccess? {
        host.resources.queue(arn.description) == nil ? nil : .ownAccount
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        let arn = request.arn
        guard AccountID(arn.account) != nil, !arn.region.isEmpty else { throw .malformed("\(arn)") }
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

    /// Renders the payloads and puts them into the queue with one write.
    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        guard let queue else {
            return report(.all(attempts.count, .failed(.missingQueue(arn))))
        }
        if let failure = host.authorizer.refusal(of: Self.action, on: queue.resource, from: target) {
            return report(.all(attempts.count, .failed(failure)))
        }
        var batch: [Message] = []
        batch.reserveCapacity(attempts.count)
        let results = target.takePayloads(of: attempts, host: host) { index, payload in
            var delivery = QueueDelivery(
                ref: payload.attempt.ref,
                payload: payload.body,
                traceHeader: payload.traceHeader.isEmpty ? nil : payload.traceHeader,
                acceptedAt: payload.attempt.acceptedAt
            )
            if let failure = complete(&delivery, for: payload) { return .failed(failure) }
            batch.append(Message(index: index, delivery: delivery))
            return nil
        }
        if !batch.isEmpty { send(batch, attempts, to: queue.address.arn, report: report) }
        if !results.isEmpty { report(results) }
    }

    /// Adds the group and the event's id to a message that needs them.
    private func complete(_ delivery: inout QueueDelivery, for payload: TargetPayload) -> DeliveryFailure? {
        guard group != nil || isFIFO else { return nil }
        let event = target.isScheduled ? [] : Array(payload.envelope)
        if let group {
            let id = group.text(for: event) ?? "{}"
            guard (1...128).contains(id.utf8.count), id.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else {
                return .invalidGroup(id)
            }
            delivery.groupID = id
        }
        guard isFIFO else { return nil }
        if target.isScheduled {
            delivery.deduplicationID = payload.occurrence.map { OccurrenceID.eventID(of: $0.id) }
        } else if let id = Self.eventID.text(for: event) {
            // A replayed event has the id of the first one, and is to come again.
            delivery.deduplicationID = Self.replay.text(for: event).map { "\(id)/\($0)" } ?? id
        }
        return nil
    }

    private static let eventID = TargetParameter("$.id")
    private static let replay = TargetParameter("$.replay-name")

    private func send(
        _ batch: [Message],
        _ attempts: [DeliveryAttempt],
        to queue: ARN,
        report: @escaping ([DeliveryResult]) -> Void
    ) {
        let sent = batch.map { attempts[$0.index] }
        let all = { (outcome: DeliveryOutcome) in batch.map { DeliveryResult($0.index, outcome) } }
        queues.deliver(
            batch.map(\.delivery),
            to: queue,
            settling: sent.settling,
            finishing: sent.finishing,
            mayRepeat: sent.contains(where: \.mayRepeat),
            payer: target.account
        ) { [self] result in
            switch result {
            case .success: report(all(.settled))
            case .failure(.noSuchQueue): report(all(.failed(.missingQueue(arn))))
            case .failure(.overQuota(let excess)): report(all(.failed(DeliveryFailure(excess))))
            case .failure(.store(let error)):
                host.notice(.storeFailed(error))
                report(all(.failed(DeliveryFailure(error))))
            case .failure(.tooLarge(let refs, let limit)):
                let text = "One or more parameters are invalid. Reason: Message must be shorter than \(limit) bytes."
                let failure = DeliveryFailure.permanent("INVALID_PARAMETER", text)
                let large = Set(refs)
                let rest = batch.filter { !large.contains($0.delivery.ref) }
                if !rest.isEmpty { send(rest, attempts, to: queue, report: report) }
                report(
                    batch.filter { large.contains($0.delivery.ref) }.map { DeliveryResult($0.index, .failed(failure)) }
                )
            }
        }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        guard let queue else {
            return .failed(.missingQueue(arn))
        }
        if let failure = host.authorizer.refusal(of: Self.action, on: queue.resource, from: target) {
            return .failed(failure)
        }
        return target.foresee(event, at: host.clock.wall) { bytes in
            .delivered(["a message of \(bytes.count) bytes"])
        }
    }
}

extension DeliveryFailure {
    /// The path of `MessageGroupId` leads to something that is no group id.
    fileprivate static func invalidGroup(_ id: String) -> DeliveryFailure {
        let reason = "MessageGroupId can only include alphanumeric and punctuation characters. 1 to 128 in length."
        return .permanent(
            "INVALID_PARAMETER",
            "Value \(id.prefix(200)) for parameter MessageGroupId is invalid. Reason: \(reason)"
        )
    }

    /// The queue does not exist (spec: patterns §5.4).
    static func missingQueue(_ arn: String) -> DeliveryFailure {
        let text = "The specified queue does not exist: \(arn)."
        return .permanent("NO_RESOURCE", text)
    }
}
