import Authorization
import Delivery
import EventModel
import EventTransform
import Polling
import Router
import SansIO

/// A service with AWS's interface at an endpoint that the configuration names (spec: patterns §4.9).
final class ServiceTarget: HTTPTarget {
    static let name = "AWS services that the configuration names (services)"
    /// Each service has its own; see ``TargetService/action``.
    static let action = "*"
    static let isExternal: Bool = true

    let target: RuleTarget
    private lazy var paths: ServiceEvent.Paths = ServiceEvent.Paths(target)
    let host: any TargetHost
    let calls: TargetCalls
    private let services: ExternalServices
    /// Nil unless the ARN names exactly one resource. Its tags and policy are unknown here, so it is resolved once.
    private let resolved: Resolved<ARN>?
    /// The completions that wait for the log stream which a call creates.
    private var waiting: [(DeliveryOutcome) -> Void] = []
    /// Until then, each event has a call of its own.
    private var batchesBegin = Timestamp.zero

    /// How long events have calls of their own after the service has refused a batch.
    private static let batchPause = Duration.seconds(60)

    init(_ target: RuleTarget, host: any TargetHost, backend services: ExternalServices) {
        self.target = target
        self.host = host
        calls = TargetCalls(target, host: host, http: services.http)
        self.services = services
        resolved = ARN(target.revision.target.arn).flatMap {
            Self.namesResource($0) ? host.resources.service($0, caller: target.account) : nil
        }
    }

    static func covers(_ arn: ARN, backend: ExternalServices) -> Bool {
        guard let service = TargetService.of(arn) else { return false }
        return !service.isServedHere || backend.directory.endpoint(for: arn) != nil
    }

    /// What calls to the service need.
    struct Way {
        var arn: ARN
        var service: TargetService
        var requests: ServiceRequest
        var secrets: SecretTexts { requests.endpoint.secrets }

        func judge(_ response: HTTPResponse, now: Timestamp) -> DeliveryOutcome? {
            service.judge(response, secrets: secrets, now: now, renewsKey: requests.endpoint.signer.renewsKey)
        }
    }

    func way() -> Result<Way, DeliveryFailure> { Self.way(to: resolved, from: target, host: host, services: services) }

    /// Finds the endpoint of a resource, and checks that the target may use it: with `actions`, or else to deliver.
    static func way(
        to resolved: Resolved<ARN>?,
        for actions: [String]? = nil,
        from target: RuleTarget,
        host: any TargetHost,
        services: ExternalServices
    ) -> Result<Way, DeliveryFailure> {
        guard let resolved, let service = TargetService.of(resolved.address) else {
            return .failure(.permanent("INVALID_PARAMETER", "\(target.revision.target.arn) is no ARN of a target."))
        }
        let arn = resolved.address
        let gap = services.directory.gap(for: arn, usedBy: target.account)
        guard gap == nil, let endpoint = services.directory.endpoint(for: arn) else {
            return .failure(.misconfigured(gap ?? "The configuration has changed."))
        }
        guard endpoint.signer.hasKey else {
            return .failure(
                .misconfigured("This node lacks the access key for \(arn.service) of account \(arn.account).")
            )
        }
        if let failure = host.authorizer.withdrawal(of: target) { return .failure(failure) }
        // Without a role, only guardrails and the service's own policies decide.
        for action in actions ?? [service.action] {
            let failure: DeliveryFailure? =
                target.roleARN == nil
                ? host.authorizer.guardrailFailure(of: action, on: resolved.resource, from: target)
                : host.authorizer.refusal(of: action, on: resolved.resource, from: target)
            if let failure { return .failure(failure) }
        }
        let requests = ServiceRequest(service: service, arn: arn, endpoint: endpoint)
        return .success(Way(arn: arn, service: service, requests: requests))
    }

    /// What a request needs after it has waited for a connection, or for the response to an earlier one.
    private func clearance() -> Clearance {
        Clearance(of: self, dispatcher: services.dispatcher) { [weak self] in
            guard case .success? = self?.way() else { return false }
            return true
        }
    }

    func attempt(_ attempts: [DeliveryAttempt], by way: Way, report: @escaping ([DeliveryResult]) -> Void) {
        if calls.clearance?.isRevoked != false { calls.clearance = clearance() }
        let url = way.requests.url
        var entries: [ServiceEntry] = []
        calls.deliver(attempts, report: report) { payload, completion in
            let event = ServiceEvent(
                payload: payload,
                target: target,
                service: way.service,
                arn: way.arn,
                url: url,
                paths: paths
            )
            switch way.service.input(event).flatMap({ SubscribedCall.complete($0, for: event) }) {
            case .failure(let failure): completion(.failed(failure))
            case .success(let input):
                var entry = ServiceEntry(input: input, bytes: payload.body.count, completion: completion)
                entry.timeout = payload.subscribed?.timeout
                if let record = payload.piped, record.wantsResponse { return invoke(entry, for: record, by: way) }
                if payload.subscribed?.isSynchronous == true { return invoke(entry, for: nil, by: way) }
                entries.append(entry)
            }
        }
        guard let batch = way.service.batch, host.clock.now >= batchesBegin else {
            for entry in entries { send([entry], by: way) }
            return
        }
        let limit: Int = target.subscriber?.maximumBatch ?? .max
        for entries in batch.divide(entries, limit: limit, now: host.clock.wall) { send(entries, by: way) }
    }

    /// Invokes a function and waits for its response, as long as a run of a pipe may take (spec: pipes §6). Without a
    /// record, a subscriber waits, and retries if the function fails.
    private func invoke(_ entry: ServiceEntry, for record: PipedRecord?, by way: Way) {
        guard var call = call(for: [entry], by: way) else {
            return entry.completion(.failed(.invalidURL(way.requests.url)))
        }
        call.waiter = record
        call.timeout = entry.timeout ?? .seconds(record == nil ? 30 : 300)
        call.judge = { [host] response in
            guard response.headers.contains(where: { $0.name == "x-amz-function-error" }) else {
                return way.judge(response, now: host.clock.wall)
            }
            let text = "The function failed: \(AnswerRules.words(of: response.body, way.secrets))"
            var failure: DeliveryFailure = .permanent("ERROR_FROM_TARGET", text)
            if record == nil { (failure.isRetryable, failure.isOfEvent) = (true, true) }
            return .failed(failure)
        }
        calls.send(call, completion: entry.completion)
    }

    /// Sends entries in one call.
    private func send(_ entries: [ServiceEntry], by way: Way) {
        guard var call = call(for: entries, by: way) else {
            for entry in entries { entry.completion(.failed(.invalidURL(way.requests.url))) }
            return
        }
        let count = entries.count
        call.deliveries = count
        if let timeout = entries[0].timeout { call.timeout = timeout }
        // What the answer tells about each entry.
        var answer: [DeliveryOutcome?]?
        call.judge = { [self] response in
            answer = way.service.outcomes(of: count, in: response, secrets: way.secrets, now: host.clock.wall)
            guard let answer else { return way.judge(response, now: host.clock.wall) }
            // An entry that the service could not take now tells how much it bears.
            return answer.compactMap(\.self).first { $0.failure?.isRetryable == true } ?? .delivered
        }
        let completion = { [self] (outcome: DeliveryOutcome) in finish(entries, answer, outcome, by: way) }
        if way.service.name == "logs" { log(call, way, completion) } else { calls.send(call, completion: completion) }
    }

    /// Completes the entries of a call. If the service refuses a whole batch, or does not tell about an entry, the entries go one
    /// by one: the access key may lack the permission for batches, or one entry may be at fault.
    private func finish(
        _ entries: [ServiceEntry],
        _ answer: [DeliveryOutcome?]?,
        _ outcome: DeliveryOutcome,
        by way: Way
    ) {
        if entries.count == 1 { return entries[0].completion(answer?[0] ?? outcome) }
        let failure = answer == nil ? outcome.failure : nil
        let common = failure?.isRetryable == true ? outcome : nil
        var alone: [ServiceEntry] = []
        for (index, entry) in entries.enumerated() {
            if let known = answer?[index] ?? common { entry.completion(known) } else { alone.append(entry) }
        }
        // Something that does not know the operation may also answer with 5xx.
        if !alone.isEmpty || failure?.code == "SDK_CLIENT_ERROR" {
            batchesBegin = host.clock.now + Self.batchPause
        }
        let isCleared: Bool = alone.isEmpty || calls.clearance?.holds() == true
        for entry in alone {
            if isCleared { send([entry], by: way) } else { entry.completion(.failed(.withdrawn)) }
        }
    }

    /// The call for entries; nil if the URL of the endpoint is not valid.
    private func call(for entries: [ServiceEntry], by way: Way) -> TargetCall? {
        var events: [JSONObject] = []
        var resource = JSONObject()
        for entry in entries {
            switch entry.input {
            case .members(let members, let place):
                events.append(members)
                resource = place
            case .body(let body, let path, let headers):
                return way.requests.call(body, path: path, headers: headers, at: host.clock.wall)
            }
        }
        let (operation, members) = way.service.call(for: events, of: resource)
        return way.requests.call(operation, members, at: host.clock.wall)
    }

    /// Sends a call to a log group, and creates the log stream if it is missing.
    private func log(_ call: TargetCall, _ way: Way, _ completion: @escaping (DeliveryOutcome) -> Void) {
        calls.send(call) { [self] outcome in
            guard case .failed(let failure) = outcome, failure.code == "NO_RESOURCE" else { return completion(outcome) }
            createStream(way) { [calls] outcome in
                guard case .delivered = outcome else { return completion(outcome) }
                guard calls.clearance?.holds() == true else { return completion(.failed(.withdrawn)) }
                calls.send(call, completion: completion)
            }
        }
    }

    /// Creates the log stream, once for everybody who waits for it.
    private func createStream(_ way: Way, completion: @escaping (DeliveryOutcome) -> Void) {
        waiting.append(completion)
        guard waiting.count == 1 else { return }
        let finish = { [self] (outcome: DeliveryOutcome) in
            let ready = waiting
            waiting = []
            for completion in ready { completion(outcome) }
        }
        let members: JSONObject = [
            "logGroupName": .string(ServiceEvent.name(in: way.arn, of: way.service)),
            "logStreamName": .string(target.logStream),
        ]
        guard var call = way.requests.call("CreateLogStream", members, at: host.clock.wall) else {
            return finish(.failed(.invalidURL(way.requests.url)))
        }
        call.judge = { [self] in way.judge($0, now: host.clock.wall) }
        calls.send(call, completion: finish)
    }

    func foresee(_ payload: [UInt8], by way: Way) -> String {
        let url = way.requests.url
        return "\(way.service.operation) at \(url) with \(payload.count) bytes; the service decides"
    }
}

extension ServiceTarget: ReadableTarget {
    func makeSource() -> any QueueSource { ExternalQueue(target, host: host, services: services) }
}

extension DeliveryFailure {
    static func invalidURL(_ url: String) -> DeliveryFailure {
        .misconfigured("\(url) in `services` of the configuration is no URL.", code: "INVALID_PARAMETER")
    }
}

extension DeliveryOutcome {
    fileprivate var failure: DeliveryFailure? {
        guard case .failed(let failure) = self else { return nil }
        return failure
    }
}

extension ServiceTarget {
    static func missingConfiguration(for arn: ARN, usedBy account: AccountID, backend: ExternalServices) -> String? {
        backend.directory.gap(for: arn, usedBy: account)
    }

    static func scheduledInput(for arn: ARN) -> InputFormat {
        switch arn.service {
        case "events": .jsonObject
        case "lambda", "states": .json
        default: .text
        }
    }

    static func resource(_ arn: ARN, caller: AccountID, host: any TargetHost, backend: ExternalServices)
        -> PolicyResource?
    {
        backend.directory.endpoint(for: arn) == nil ? nil : host.resources.service(arn, caller: caller)?.resource
    }

    static func check(_ request: TargetRequest) throws(TargetFault) {
        let arn = request.arn
        guard let service = TargetService.of(arn), namesResource(arn) else { throw .malformed("\(arn)") }
        if service.needsRole, request.definition["RoleArn"]?.string == nil {
            throw .invalid("RoleArn is required for target \(arn).")
        }
        if let parameters = request.subscribed { return try SubscribedCall.check(parameters, for: service) }
        switch service.name {
        case "sqs": try checkQueue(request)
        case "kinesis": try checkStream(request)
        case "logs" where !request.isPiped: try request.checkLogGroupFields()
        case "events": try request.checkBusFields()
        default: break
        }
    }

    static func checkScheduled(_ request: TargetRequest) throws(TargetFault) {
        let arn = request.arn
        guard let service = TargetService.of(arn), namesResource(arn) else { throw .malformedARN }
        switch service.name {
        case "sqs" where arn.resource.hasSuffix(".fifo"):
            _ = try request.parameter("SqsParameters", "MessageGroupId", longest: 128)
        case "kinesis": _ = try request.parameter("KinesisParameters", "PartitionKey", longest: 256)
        case "events": try request.checkScheduledEvent()
        case "logs": throw .invalid("Schedules cannot have log groups as targets: \(arn).")
        default: break
        }
    }

    /// Whether an ARN names a resource of a service. With other characters, such as a slash in a queue URL, the service could
    /// find another resource than the one that the policies were checked against.
    static func namesResource(_ arn: ARN) -> Bool {
        guard let service = TargetService.of(arn), AccountID(arn.account) != nil, !arn.region.isEmpty,
            arn.resource.hasPrefix(service.resource)
        else { return false }
        let name = ServiceEvent.name(in: arn, of: service)
        guard !name.split(separator: ":", omittingEmptySubsequences: false).contains("") else { return false }
        switch service.name {
        case "lambda": return isName(name, with: ":$")
        case "states": return isName(name, with: ".:!'()+=@")
        case "logs": return isName(name, with: "./#")
        default: return isName(name, with: ".")
        }
    }

    /// Whether a text has only the characters of names, and some others.
    private static func isName(_ text: String, with others: String = "") -> Bool {
        text.utf8.allSatisfy { byte in
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, UInt8(ascii: "-"), UInt8(ascii: "_"): true
            default: others.utf8.contains(byte)
            }
        }
    }

    private static func checkQueue(_ request: TargetRequest) throws(TargetFault) {
        let group = request.definition["SqsParameters"]?.object?["MessageGroupId"]?.string ?? ""
        guard !request.arn.resource.hasSuffix(".fifo") || !group.isEmpty else {
            throw .invalid("Parameter(s) SqsParameters must be specified for target: \(request.id).")
        }
    }

    private static func checkStream(_ request: TargetRequest) throws(TargetFault) {
        guard let path = request.definition["KinesisParameters"]?.object?["PartitionKeyPath"]?.string else { return }
        guard (try? InputPath(path)) == nil else { return }
        throw .invalid("Parameter KinesisParameters.PartitionKeyPath is not valid. Reason: Invalid JSONPath: \(path).")
    }
}
