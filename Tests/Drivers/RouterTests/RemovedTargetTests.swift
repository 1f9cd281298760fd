import Assembly
import Delivery
import EventModel
import MemoryPorts
import Queues
import SansIO
import StorePorts
import Testing

@testable import Router
@testable import RouterTestSupport

/// Fails every attempt in a way that is retried.
private final class FailingTarget: TargetKind {
    static let name = "failing recorders (test)"
    static let action = "test:Record"

    let target: RuleTarget
    private let recorder: Recorder

    init(_ target: RuleTarget, host: any TargetHost, backend: Recorder) {
        self.target = target
        recorder = backend
    }

    static func covers(_ arn: ARN, backend: Recorder) -> Bool { arn.service == "test" }

    static func check(_ request: TargetRequest) throws(TargetFault) {}

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        recorder.recorded += attempts.map { "\($0.ref.event)" }
        let failure = DeliveryFailure(code: "ERROR_FROM_TARGET", message: "It is down.", isRetryable: true)
        report(.all(attempts.count, .failed(failure)))
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast { .delivered([]) }
}

/// What becomes of the retries of a target that no rule has any more.
@Suite struct RemovedTargetTests {
    enum Change: CaseIterable {
        case removed, redirected, removedBesideAnotherRule, revised, renamed, removedWithoutKeeping
    }

    private let recorder = Recorder()
    private let scene: RouterScene

    init() { scene = RouterScene { [recorder] in $0.router.register(FailingTarget.self, backend: recorder) } }

    private func route(_ rule: String, to arn: String = Recorder.arn, _ fields: JSONObject = [:]) {
        scene.putRule(rule, pattern: #"{"source":["shop"]}"#, on: scene.bus(), targets: [(arn, fields)])
    }

    private func removeTarget() {
        scene.router.removeTargets(["t0"], rule: "r", on: scene.bus()) { _ in }
        scene.shard.run()
    }

    @Test(arguments: Change.allCases) func retriesEndWithTheirTarget(change: Change) {
        route("r")
        for _ in 0..<3 { scene.put("shop") }
        scene.shard.advance(by: .seconds(5))
        #expect(Set(recorder.recorded).count == 3)
        switch change {
        case .removed: removeTarget()
        case .redirected: route("r", to: Recorder.arn + "2")
        case .removedBesideAnotherRule:
            route("other")
            removeTarget()
        case .revised: route("r", ["Input": "1"])
        case .renamed:
            route("new")
            removeTarget()
            scene.router.catalog.deleteRule("r", on: scene.bus()) { _ in }
        case .removedWithoutKeeping:
            scene.router.keptLetters.setOptOut(true, of: RouterScene.a) { _ in }
            removeTarget()
        }
        scene.shard.run()
        recorder.recorded = []
        scene.shard.advance(by: .seconds(1_800))
        let ends = [.removed, .redirected, .removedBesideAnotherRule].contains(change)
        let book = scene.book(scene.bus())
        #expect(recorder.recorded.isEmpty == ends)
        #expect([book.kept, book.waiting] == (ends ? [3, 0] : [0, 3]))
    }
}
