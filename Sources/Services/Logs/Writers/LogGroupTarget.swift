import Authorization
import Delivery
import EventModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// A log group of this cell, as the target of a rule or a pipe (spec: patterns §4.9).
final class LogGroupTarget: TargetKind {
    static let name: String = "log groups (logs)"
    static let action: String = "logs:PutLogEvents"

    let target: RuleTarget
    private let host: any TargetHost
    private let access: LogAccess
    /// Nil unless the group is in the account and the region of the rule.
    private let stream: StreamAddress?

    init(_ target: RuleTarget, host: any TargetHost, backend: LogAccess) {
        (self.target, self.host, access) = (target, host, backend)
        let group = ARN(target.revision.target.arn).flatMap { Self.group($0, on: target.revision.bus) }
        stream = group.map { StreamAddress($0, target.logStream) }
    }

    private static func group(_ arn: ARN, on bus: BusAddress) -> ResourceKey? {
        ResourceKey(logGroup: arn).flatMap { $0.account == bus.account && $0.region == bus.region ? $0 : nil }
    }

    private static func gap(_ arn: String) -> String {
        "The log group \(arn) is in another account or region, and the configuration of this node has no entry in "
            + "`services` for it."
    }

    static func covers(_ arn: ARN, backend: LogAccess) -> Bool { arn.service == "logs" }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        guard ResourceKey(logGroup: request.arn) != nil else { throw .malformed("\(request.arn)") }
        guard group(request.arn, on: request.bus) != nil else {
            throw .invalid("Parameter \(request.arn) is not valid. Reason: \(gap("\(request.arn)"))")
        }
        if request.isOfRule { try request.checkLogGroupFields() }
        guard request.definition["LogStreamName"]?.string.map(LogStream.isName) != false else {
            throw .invalid("LogStreamName must have 1 to 512 characters, and neither : nor *.")
        }
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        throw .invalid("Schedules cannot have log groups as targets: \(request.arn).")
    }

    var destinationKey: NeededKey? { stream.flatMap { access.groups.neededKey(of: $0.group) } }

    /// The stream, if the target may write to it. A rule needs a resource policy for that, even in its own account.
    private func destination() -> Result<StreamAddress, DeliveryFailure> {
        guard let stream else { return .failure(.nodeProblem("NO_PERMISSIONS", Self.gap(target.revision.target.arn))) }
        let resource = access.resource(stream)
        let isNew = (try? access.groups.stream(stream)) == nil
        for action in [Self.action] + (isNew ? ["logs:CreateLogStream"] : []) {
            let refusal = host.authorizer.refusal(
                of: action,
                on: resource,
                withoutPolicy: .inherited(from: resource),
                from: target
            )
            if let refusal { return .failure(refusal) }
        }
        guard access.groups.table[stream.group] != nil else {
            return .failure(Self.failure(.resource(.notFound(stream.group))))
        }
        return .success(stream)
    }

    private func accepted(_ made: Result<(time: Timestamp, message: String), DeliveryFailure>) -> Result<
        LogEvent, DeliveryFailure
    > {
        made.flatMap { time, message in
            guard LogEvent.acceptedTimes(at: host.clock.wall).contains(time) else {
                let text = "The time of a log event must be at most 14 days in the past and 2 hours in the future."
                return .failure(.permanent("INVALID_PARAMETER", text))
            }
            guard message.utf8.count <= Quotas.maximumEventBytes else {
                return .failure(.permanent("INVALID_PARAMETER", "The log event is too large."))
            }
            return .success(LogEvent(time: time, message: message))
        }
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        let stream: StreamAddress
        do throws(DeliveryFailure) { stream = try destination().get() } catch {
            return report(.all(attempts.count, .failed(error)))
        }
        var (indices, events): ([Int], [LogEvent]) = ([], [])
        let known = target.takePayloads(of: attempts, host: host) { index, payload in
            do throws(DeliveryFailure) { events.append(try accepted(target.logEvent(of: payload)).get()) } catch {
                return .failed(error)
            }
            indices.append(index)
            return nil
        }
        access.groups.append(events, to: stream, createsStream: true) { [indices] result in
            var outcome = DeliveryOutcome.delivered
            if case .failure(let fault) = result { outcome = .failed(Self.failure(fault)) }
            report(known + indices.map { DeliveryResult($0, outcome) })
        }
    }

    private static func failure(_ fault: LogFault) -> DeliveryFailure {
        switch fault {
        case .resource(.notFound(let key)) where key.kind == LogGroup.kind: .permanent("NO_RESOURCE", fault.text)
        case .resource(.store(let error)): DeliveryFailure(error)
        case .key(let fault): DeliveryFailure(fault)
        default: DeliveryFailure(code: "RESOURCE_LIMIT_EXCEEDED", message: fault.text, isRetryable: true)
        }
    }

    func foresee(_ event: ForeseenEvent) -> TargetForecast {
        if case .failure(let failure) = destination() { return .failed(failure) }
        return target.foresee(event, at: host.clock.wall) { body in
            if case .failure(let failure) = target.logEvent(rendered: body) { return .failed(failure) }
            if let obstacle = access.groups.storage.obstacle(for: target.account) { return .waiting([obstacle]) }
            return .delivered(["the log stream \(target.logStream) gets the event"])
        }
    }
}
