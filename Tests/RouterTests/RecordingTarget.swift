import Delivery
import EventModel

@testable import Router

/// A target kind for tests: a list in memory for each name, which answers each attempt separately.
final class RecordingTarget: TargetKind {
    static let name = "recorders (test)"
    static let action = "test:Record"
    /// Envelopes by the name of their target, and the answers of names that answer late.
    nonisolated(unsafe) static var recorded: [String: [String]] = [:]
    nonisolated(unsafe) static var late: [String: [() -> Void]] = [:]

    let target: RuleTarget
    private var recorder: String { ARN(target.revision.target.arn)?.resource ?? "" }

    init(_ target: RuleTarget, host: any TargetHost, backend: Void) {
        self.target = target
    }

    static func covers(_ arn: ARN, backend: Void) -> Bool { arn.service == "test" }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        if request.arn.resource == "none" { throw .malformed("\(request.arn)") }
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        for (index, attempt) in attempts.enumerated() {
            guard let head = StoredEvent.Head(of: attempt.event) else {
                report([DeliveryResult(index, .failed(.unreadable))])
                continue
            }
            let envelope = String(decoding: attempt.event[head.end...], as: UTF8.self)
            let record = { [recorder] in
                Self.recorded[recorder, default: []].append(envelope)
                report([DeliveryResult(index, .delivered)])
            }
            if Self.late[recorder] != nil, envelope.contains("late") {
                Self.late[recorder]?.append(record)
            } else {
                record()
            }
        }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        .delivered(["recorded"])
    }
}
