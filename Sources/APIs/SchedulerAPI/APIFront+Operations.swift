import AWSWire
import Accounting
import Delivery
import EventModel
import Router
import SansIO

/// Runs the operations of universal targets: without HTTP and without a signature, and otherwise as a call of the role
/// (spec: patterns §8.7).
extension APIFront: OperationPort {
    /// Operations that begin with these words only read, and AWS refuses them as targets.
    private static let readingVerbs = [
        "get", "describe", "list", "poll", "receive", "search", "scan", "query", "select", "read", "lookup", "discover",
        "validate", "batchGet",
    ]

    /// Its records belong to the commands of stacks.
    private static let closedService: String = "stacks"

    /// Why schedules cannot use an operation; nil if they can.
    public func refusal(of name: OperationName) -> String? {
        if find(name) != nil { return nil }
        if name.service == Self.closedService { return "No schedule can use the service \(name.service)." }
        guard let service = service(of: name) else {
            let all = services.all.filter { !Self.operations(of: $0).isEmpty }.map(\.model.key)
                .filter { $0 != Self.closedService }
            return "Busbar does not have the service \(name.service). Universal targets can use \(Self.list(all)), "
                + "and sns:publish."
        }
        if Self.reads(name.operation) { return "No schedule can use \(name.operation), because it only reads." }
        return "Busbar does not have the operation \(name.operation) of \(name.service). Universal targets can use "
            + "\(Self.list(Self.operations(of: service)))."
    }

    /// An operation that schedules can use.
    private func find(_ name: OperationName) -> (service: ServedService, operation: ServiceOperation)? {
        let key = name.key
        guard let service = service(of: name), key != name.operation, !Self.reads(name.operation),
            let operation = service.model.operations[key], operation.isOfAWS
        else { return nil }
        return (service, operation)
    }

    /// SDKs call the service `events` EventBridge.
    private func service(of name: OperationName) -> ServedService? {
        guard name.service != Self.closedService else { return nil }
        return services[name.service == "eventbridge" ? "events" : name.service]
    }

    private static func list(_ words: [String]) -> String {
        guard let last = words.last, words.count > 1 else { return words.first ?? "nothing" }
        return words.dropLast().joined(separator: ", ") + " and " + last
    }

    /// Whether an operation begins with one of the ``readingVerbs`` as a word.
    private static func reads(_ operation: String) -> Bool {
        readingVerbs.contains { verb in
            guard operation.utf8.starts(with: verb.utf8) else { return false }
            return operation.utf8.dropFirst(verb.utf8.count).first.map { (0x41...0x5A).contains($0) } ?? true
        }
    }

    /// The operations that schedules can use, in order.
    private static func operations(of service: ServedService) -> [String] {
        service.model.operations.filter(\.value.isOfAWS)
            .map { $0.key.prefix(1).lowercased() + $0.key.dropFirst() }
            .filter { !reads($0) }
            .sorted()
    }

    /// Runs an operation as a session of a role.
    public func run(_ call: OperationCall, completion: @escaping (DeliveryFailure?) -> Void) {
        request(call) { result in
            switch result {
            case .success(let output): completion(Self.failure(in: output))
            case .failure(let failure): completion(failure)
            }
        }
    }

    /// Runs an operation as a session of a role, and completes with its response.
    public func request(_ call: OperationCall, completion: @escaping (Result<JSONObject, DeliveryFailure>) -> Void) {
        guard let (service, operation) = find(call.name) else {
            let text = refusal(of: call.name) ?? ""
            return completion(.failure(DeliveryFailure(code: "INVALID_PARAMETER", message: text, isRetryable: false)))
        }
        let reservation: MemoryReservation?
        do throws(AWSError) {
            reservation = try inputs.admit(call.input, of: call.account, throttling: service.model.throttling)
            try operation.checkText(of: call.input)
        } catch {
            return completion(.failure(Self.failure(error, of: service)))
        }
        let usage = ledger[call.account]
        if let excess = usage.beginCall(bytes: call.bytes) {
            return completion(
                .failure(
                    DeliveryFailure(
                        code: "RESOURCE_LIMIT_EXCEEDED",
                        message: excess.description,
                        isRetryable: true,
                        retryWithin: .seconds(60)
                    )
                )
            )
        }
        var caller: Caller = .session(call.session, of: call.role, call.account, for: call.source)
        caller.sendsKeyedData = call.isUnderKey
        let apiCall = APICall(
            caller: caller,
            region: call.region,
            requestID: EventID.make(using: &generator),
            now: clock.now,
            input: call.input,
            endpoint: "",
            work: usage.work.budget(),
            isSecure: true
        )
        operation.run(apiCall) { [self] result in
            withExtendedLifetime(reservation) { usage.endCall() }
            record(NamedOperation(name: call.name.key, operation: operation), of: service, apiCall, result)
            completion(result.map { $0 ?? [:] }.mapError { Self.failure($0, of: service) })
        }
    }

    private static func failure(_ error: AWSError, of service: ServedService) -> DeliveryFailure {
        // Throttled calls and failures of the store pass.
        let isRetryable = error.kind == service.model.throttling || error.kind.fault == .receiver
        return DeliveryFailure(code: error.kind.shape, message: error.message, isRetryable: isRetryable)
    }

    /// Why an operation has not taken every entry of a batch. If that may pass, all entries are tried again.
    private static func failure(in output: JSONObject) -> DeliveryFailure? {
        if let (status, code) = refusal(in: output) {
            let message = output["Entries"]?.array?.compactMap { $0.object?["ErrorMessage"]?.string }.first
            return DeliveryFailure(code: code ?? "", message: message ?? "", isRetryable: status != 400)
        }
        guard let entry = output["Failed"]?.array?.first?.object else { return nil }
        return DeliveryFailure(
            code: entry["Code"]?.string ?? "",
            message: entry["Message"]?.string ?? "",
            isRetryable: entry["SenderFault"]?.bool == false
        )
    }
}

extension OperationName {
    /// The name in the model of the service.
    fileprivate var key: String { operation.prefix(1).uppercased() + operation.dropFirst() }
}

extension ServiceOperation {
    /// Whether AWS has the operation, too. It has none of those that workers of functions call.
    fileprivate var isOfAWS: Bool { rest?.path.hasPrefix("/busbar/") != true }
}
