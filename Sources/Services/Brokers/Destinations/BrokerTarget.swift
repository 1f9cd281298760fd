import Authorization
import Delivery
import EventModel
import MQTT
import RetryControl
import Router
import SansIO
import ServiceKit
import StorePorts

/// An MQTT destination as a target. A delivery is complete with the broker's PUBACK.
final class BrokerTarget: TargetKind {
    static let name: String = "MQTT destinations (events)"
    static let action: String = "events:InvokeApiDestination"
    static var isLocal: Bool { false }
    static var backpressure: Backpressure? { .callers }

    let target: RuleTarget
    private let host: any TargetHost
    private let destinations: DestinationCatalog
    /// A destination has neither tags nor a policy, so it is resolved once.
    private let place: Resolved<ResourceKey>?
    /// The bus of the rule or the subscriber; empty for schedules and pipes, whose payloads were on none.
    private let bus: [String]
    private var latestClearance: Clearance?

    init(_ target: RuleTarget, host: any TargetHost, backend: DestinationCatalog) {
        (self.target, self.host, destinations) = (target, host, backend)
        place = ARN(target.revision.target.arn).flatMap { ResourceKey(destination: $0) }.map {
            Resolved(destination: $0)
        }
        bus = (target.subscriber?.bus ?? target.sourceBus?.arn).map { [$0] } ?? []
    }

    static func covers(_ arn: ARN, backend: DestinationCatalog) -> Bool { ResourceKey(destination: arn) != nil }

    static func resource(_ arn: ARN, caller: AccountID, host: any TargetHost, backend: DestinationCatalog)
        -> PolicyResource?
    {
        ResourceKey(destination: arn).map { Resolved(destination: $0).resource }
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        guard request.definition["RoleArn"]?.string != nil else {
            throw .invalid("RoleArn is required for target \(request.arn).")
        }
        guard let key = ResourceKey(destination: request.arn), key.account == request.bus.account,
            key.region == request.bus.region
        else {
            throw .invalid(
                "Parameter \(request.arn) is not valid. Reason: "
                    + "The MQTT destination must belong to the account and the region of the rule, schedule or pipe."
            )
        }
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) { try check(request) }

    var concurrency: Int? { 512 }

    /// Each message also has a topic and a trail.
    var growth: PayloadGrowth {
        PayloadGrowth(copies: target.growth.copies, constant: target.growth.constant + TopicTemplate.maximumBytes)
    }

    private var record: BrokerDestination? { place.flatMap { destinations.outlets[$0.address]?.record } }

    var isResting: Bool { record?.isPaused == true }

    /// Deliveries do not expire during a pause, and for their maximum age after it.
    func retryPolicy(acceptedAt: Timestamp) -> RetryPolicy {
        let policy = target.retryPolicy
        let wasPaused = record?.resumed.map { host.clock.wall - $0 < policy.maximumEventAge } ?? false
        return isResting || wasPaused ? policy.lasting(.seconds(10 * 365 * 86_400)) : policy
    }

    /// The destination, if it exists, is not paused, and the role may publish to it.
    private func outlet() -> Result<Outlet, DeliveryFailure> {
        guard let place, place.address.account == target.account, let outlet = destinations.outlets[place.address]
        else {
            return .failure(
                .permanent("NO_RESOURCE", "The MQTT destination does not exist: \(target.revision.target.arn).")
            )
        }
        guard !outlet.record.isPaused else {
            let text = "The MQTT destination \(place.address.name) is paused."
            return .failure(.pausedDestination(text))
        }
        let refusal = host.authorizer.refusal(of: Self.action, on: place.resource, from: target)
        return refusal.map { .failure($0) } ?? .success(outlet)
    }

    /// Messages wait for the connection and for the broker's window.
    private func clearance() -> Clearance {
        if let latestClearance, !latestClearance.isRevoked { return latestClearance }
        let made: Clearance = Clearance(of: self, dispatcher: destinations.targets) { [weak self] in
            if case .success? = self?.outlet() { true } else { false }
        }
        latestClearance = made
        return made
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        switch outlet() {
        case .failure(let failure): report(.all(attempts.count, .failed(failure)))
        case .success(let outlet):
            let results = TurnResults(attempts.count, host.clock, report)
            let clearance: Clearance = self.clearance()
            var last: (hops: [String], trace: String, trail: MessageTrail)?
            let known = target.takePayloads(of: attempts, host: host) { index, payload in
                let topic: TopicTemplate.Topic
                let bytes: [UInt8]
                do throws(DeliveryFailure) {
                    topic = try outlet.record.topic.topic(
                        for: target.document(of: payload),
                        at: outlet.dialect,
                        work: host.work(of: target.account)
                    )
                    bytes = try outlet.record.payloadFormat.payload(
                        of: Array(payload.body),
                        work: host.work(of: target.account)
                    )
                } catch {
                    return refusal(error, at: outlet)
                }
                let refuse: (() -> Void)? = topic.failureAtRabbitMQ.map { failure in
                    { results.add(DeliveryResult(index, self.refusal(failure, at: outlet))) }
                }
                let (hops, trace) = (payload.head.hops, payload.traceHeader)
                if last?.hops != hops || last?.trace != trace {
                    last = (hops, trace, MessageTrail(hops: hops + bus, traceHeader: trace))
                }
                let delivery: DeliveryRef? = target.isPiped ? nil : payload.attempt.ref
                let trail: MessageTrail = last?.trail ?? MessageTrail()
                outlet.publish(
                    bytes,
                    to: topic.text,
                    trail: trail,
                    for: delivery,
                    under: clearance,
                    refuseAtRabbitMQ: refuse
                ) {
                    results.add(DeliveryResult(index, $0))
                }
                return nil
            }
            for result in known { results.add(result) }
        }
    }

    private func refusal(_ failure: DeliveryFailure, at outlet: Outlet) -> DeliveryOutcome {
        outlet.note(host.keys.protects(target) ? failure.message.sealed : failure.message)
        return .failed(failure)
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        switch outlet() {
        case .failure(let failure): return isResting ? .waiting([failure.message.withoutQuotes]) : .failed(failure)
        case .success(let outlet):
            return target.foresee(event, at: host.clock.wall) { bytes in
                do throws(DeliveryFailure) {
                    let work: WorkBudget = host.work(of: target.account)
                    let topic: TopicTemplate.Topic = try outlet.record.topic.topic(
                        for: target.events.document(of: event.envelope, from: 0),
                        at: outlet.dialect,
                        work: work
                    )
                    let size: Int = try outlet.record.payloadFormat.payload(of: bytes, work: work).count
                    let step: String = "PUBLISH \(topic.text) at \(outlet.record.access.url) with \(size) bytes"
                    return outlet.problems.isEmpty ? .delivered([step]) : .waiting([step] + outlet.problems)
                } catch {
                    return .failed(error)
                }
            }
        }
    }
}
