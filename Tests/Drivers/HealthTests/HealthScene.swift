import AWSWire
import Assembly
import Delivery
import EventModel
import MemoryPorts
import Queues
import Router
import SansIO
import StorePorts
import Testing

@testable import RouterTestSupport

/// Decides what ``ScriptedTarget`` does with an event.
final class Script {
    var outcome: (_ arn: String, _ event: String) -> DeliveryOutcome = { _, _ in .delivered }

    static let unavailable = DeliveryOutcome.failed(
        DeliveryFailure(code: "ERROR_FROM_TARGET", message: "It responded with status 503: secret", isRetryable: true)
    )
    static let refused = DeliveryOutcome.failed(
        DeliveryFailure(code: "INVALID_PARAMETER", message: "It responded with status 422: secret", isRetryable: false)
    )

    func always(_ outcome: DeliveryOutcome) { self.outcome = { _, _ in outcome } }
}

final class ScriptedTarget: TargetKind {
    static let name = "scripts (test)"
    static let action = "test:Run"

    let target: RuleTarget
    private let script: Script

    init(_ target: RuleTarget, host: any TargetHost, backend: Script) {
        self.target = target
        script = backend
    }

    static func covers(_ arn: ARN, backend: Script) -> Bool { arn.service == "test" }
    static func check(_ request: TargetRequest) throws(TargetFault) {}
    func foresee(_ event: ForeseenEvent) -> TargetForecast { .delivered([]) }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        let arn = target.revision.target.arn
        let texts = attempts.map { String(decoding: $0.event, as: UTF8.self) }
        report(texts.enumerated().map { DeliveryResult($0.offset, script.outcome(arn, $0.element)) })
    }
}

/// The rule `r` sends the source `shop` to a scripted target, and the rule `notices` sends notices to a queue.
///
/// JSON is written with single quotes.
final class HealthScene {
    static let account = RouterScene.a
    static let hook = "arn:aws:test:us-east-1:\(account):hook"
    static let noticePattern = #"{"source":["aws.busbar"]}"#

    let script = Script()
    let scene: RouterScene

    init(listens: Bool = true, settings: RouterSettings = RouterSettings()) {
        scene = RouterScene(settings: settings) { [script] in $0.router.register(ScriptedTarget.self, backend: script) }
        route("r", to: Self.hook)
        scene.createQueue("notices")
        if listens { listen() }
    }

    func queue(_ name: String) -> String { "arn:aws:sqs:us-east-1:\(Self.account):\(name)" }
    func listen() { route("notices", Self.noticePattern, to: queue("notices")) }

    func route(_ rule: String, _ pattern: String = #"{"source":["shop"]}"#, to arn: String, _ more: JSONObject = [:]) {
        scene.putRule(rule, pattern: pattern, on: scene.bus(), targets: [(arn, more)])
    }

    func put(_ count: Int = 1, source: String = "shop", detail: String = #"{"card":"secret"}"#) {
        for _ in 0..<count { scene.put(source, detail: detail) }
    }

    func wait(_ seconds: Int) { scene.shard.advance(by: .seconds(seconds)) }

    @discardableResult func call(_ name: String, _ fields: String = "") throws -> JSONObject {
        let names = name.split(separator: ":").map(String.init)
        let input = try JSONValue(parsing: Array("{\(fields)}".replacing("'", with: "\"").utf8))
        let call = APICall(
            caller: .root(of: Self.account),
            region: "us-east-1",
            requestID: "00000000-0000-4000-8000-000000000000",
            now: scene.router.now,
            input: input.object ?? [:],
            endpoint: "",
            work: WorkBudget()
        )
        var result: APIResult?
        let service = scene.parts.front.services.all.first { $0.model.name == names[0] }
        try #require(service?.model.operations[names[1]]).run(call) { result = $0 }
        scene.shard.run()
        for _ in 0..<100 where result == nil { scene.shard.advance(by: .milliseconds(10)) }
        return try #require(result).get() ?? [:]
    }

    func targets(_ fields: String = "") throws -> [JSONObject] {
        try call("inspect:ListTargetHealth", fields)["targets"]?.array?.compactMap(\.object) ?? []
    }

    /// The state, the waiting events and the letters of each target that is not fine.
    func summary() throws -> [String] {
        try targets().map { target in
            let letters = target["letters"]?.array?.compactMap { $0.object?["count"]?.integer } ?? []
            return "\(target["state"]?.string ?? "") \(target["waiting"]?.integer ?? -1) \(letters)"
        }
    }

    /// The notices since the last call.
    func notices() throws -> [JSONObject] {
        let messages = scene.drain("notices")
        for message in messages { scene.router.queues.remove([message.key], from: scene.queueKey("notices")) { _ in } }
        scene.shard.run()
        return try messages.compactMap { try JSONValue(parsing: $0.content.body).object }
    }

    func noticeTypes() throws -> [String] { try notices().compactMap { $0["detail-type"]?.string } }

    /// The revisions of the stored records, which change with each write.
    func rows() -> [UInt64] {
        var revisions: [UInt64] = []
        scene.store.configuration(prefix: "target-health/", within: .nodeWithoutLimit) { result in
            guard case .success(let rows) = result else { return }
            revisions = rows.map { $0.revision }
        }
        scene.shard.run()
        return revisions
    }
}
