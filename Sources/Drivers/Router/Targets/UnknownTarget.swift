import Delivery
import EventModel

/// A target whose ARN belongs to no kind; a later version may have stored it. Its deliveries wait for that version.
final class UnknownTarget: TargetKind {
    static let name = ""
    static let action = ""
    let target: RuleTarget

    init(_ target: RuleTarget, host: any TargetHost, backend: Void) {
        self.target = target
    }

    static func covers(_ arn: ARN, backend: Void) -> Bool { false }

    static func check(_ request: TargetRequest) throws(TargetFault) {}

    private var failure: DeliveryFailure {
        let text = "Nothing here can deliver to \(target.revision.target.arn)."
        return .nodeProblem("NO_RESOURCE", text)
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        report(.all(attempts.count, .failed(failure)))
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast { .failed(failure) }
}
