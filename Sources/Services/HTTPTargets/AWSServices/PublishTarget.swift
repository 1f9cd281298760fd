import Delivery
import EventModel
import Router
import SansIO

/// The universal target `sns:publish` of schedules: `Input` is the request, and names the topic (spec: patterns §8.7).
final class PublishTarget: TargetKind {
    /// Rules cannot have this target.
    static let name: String = ""
    static let action: String = "sns:Publish"
    static let isLocal: Bool = false
    static let isExternal: Bool = true

    let target: RuleTarget
    private let host: any TargetHost
    private let calls: TargetCalls
    private let services: ExternalServices

    init(_ target: RuleTarget, host: any TargetHost, backend services: ExternalServices) {
        self.target = target
        self.host = host
        self.services = services
        calls = TargetCalls(target, host: host, http: services.http)
        // Each request has its own topic. So every change withdraws those that wait, and their next attempts are authorized.
        calls.clearance = Clearance { false }
    }

    var concurrency: Int? { calls.concurrency }

    static func covers(_ arn: ARN, backend: ExternalServices) -> Bool { OperationName(arn)?.service == "sns" }

    static func missingConfiguration(for arn: ARN, usedBy account: AccountID, backend: ExternalServices) -> String? {
        backend.directory.gap(for: arn, usedBy: account)
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        throw .invalid("Parameter \(request.arn) is not valid. Reason: Only schedules have universal targets.")
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) { _ = try scheduledResource(of: request) }

    static func scheduledResource(of request: TargetRequest) throws(TargetFault) -> ARN {
        guard OperationName(request.arn)?.operation == "publish" else {
            throw .invalid("Universal targets can use only the operation publish of sns.")
        }
        return try PublishRequest(Array((request.definition["Input"]?.string ?? "").utf8)).topic
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        calls.deliver(attempts, report: report) { payload, completion in
            do throws(DeliveryFailure) {
                calls.send(try call(for: Array(payload.body)), completion: completion)
            } catch {
                completion(.failed(error))
            }
        }
    }

    /// Schedules with different inputs share this target, so each delivery has its own topic to authorize.
    private func call(for input: [UInt8]) throws(DeliveryFailure) -> TargetCall {
        let request: PublishRequest
        do throws(TargetFault) { request = try PublishRequest(input) } catch {
            switch error {
            case .invalid(let text), .unsupported(let text): throw .permanent("INVALID_PARAMETER", text)
            }
        }
        let topic = host.resources.service(request.topic, caller: target.account)
        let way = try ServiceTarget.way(to: topic, from: target, host: host, services: services).get()
        var fields = request.fields
        fields["TopicArn"] = .string(way.arn.description)
        guard var call = way.requests.call("Publish", fields, at: host.clock.wall) else {
            throw .invalidURL(way.requests.url)
        }
        call.judge = { [host] in way.judge($0, now: host.clock.wall) }
        return call
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        .failed(.permanent("INVALID_PARAMETER", "Only schedules have universal targets."))
    }
}
