import Assembly
import Delivery
import EventModel

@testable import Router

/// The backend of ``RecordingTarget``.
final class Recorder {
    static let arn = "arn:aws:test:us-east-1:\(RouterScene.a):recorder"

    /// The delivered envelopes.
    var recorded: [String] = []
    /// Each of these completes the delivery of an event that contains "late".
    var late: [() -> Void] = []
}

/// A target kind that delivers to a list in memory, and reports each attempt separately.
final class RecordingTarget: TargetKind {
    static let name = "recorders (test)"
    static let action = "test:Record"

    let target: RuleTarget
    private let host: any TargetHost
    private let recorder: Recorder

    init(_ target: RuleTarget, host: any TargetHost, backend: Recorder) {
        self.target = target
        self.host = host
        recorder = backend
    }

    static func covers(_ arn: ARN, backend: Recorder) -> Bool { arn.service == "test" }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        if request.arn.resource == "none" { throw .malformed("\(request.arn)") }
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        let known = target.takePayloads(of: attempts, host: host) { index, payload in
            let text = String(decoding: payload.body, as: UTF8.self)
            let record = { [recorder] in
                recorder.recorded.append(text)
                report([DeliveryResult(index, .delivered)])
            }
            if text.contains("late") { recorder.late.append(record) } else { record() }
            return nil
        }
        if !known.isEmpty { report(known) }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        .delivered(["recorded"])
    }
}

extension RouterScene {
    /// A scene with a rule that sends the events of the source "shop" to a recorder.
    convenience init(recordingTo recorder: Recorder) {
        self.init { $0.router.register(RecordingTarget.self, backend: recorder) }
        putRule("r", pattern: #"{"source":["shop"]}"#, on: bus(), targets: [(Recorder.arn, [:])])
    }
}
