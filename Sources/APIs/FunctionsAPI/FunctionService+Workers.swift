import AWSWire
import Authorization
import EventModel
import Functions

/// The operations of workers. AWS has none of them: `busbar function run` calls them, with the signatures of `lambda`.
///
/// Only the function's own account may run a function, with the action `lambda:RunFunction`.
extension FunctionService {
    static let place = "/busbar/functions/{FunctionName}"

    func addWorkerOperations() {
        addChange("ReceiveInvocation", RESTBinding("POST", Self.place + "/next")) {
            [unowned self] call, answer throws(AWSError) in try receiveInvocation(call, answer)
        }
        add("BeginInvocation", RESTBinding("POST", Self.place + "/begin")) { [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let worker = Self.worker(&checker)
            let id = checker.string("RequestId", required: true) ?? ""
            let timeout = checker.integer("TimeoutSeconds", required: true, range: 1...900) ?? 1
            router.functions.begin(
                id,
                by: worker,
                function: try ownFunction(call, &checker),
                timeout: .seconds(timeout)
            )
            return [:]
        }
        add("ReportInvocation", RESTBinding("POST", Self.place + "/outcome")) { [unowned self] call throws(AWSError) in
            try reportInvocation(call)
        }
        add("LeaveFunction", RESTBinding("POST", Self.place + "/leave")) { [unowned self] call throws(AWSError) in
            var checker = ConstraintChecker(call.input)
            let worker = Self.worker(&checker)
            let function = try ownFunction(call, &checker)
            router.functions.leave(function, worker: worker)
            return [:]
        }
    }

    private static func worker(_ checker: inout ConstraintChecker) -> String {
        checker.string("Worker", required: true, length: 1...128) ?? ""
    }

    func ownFunction(_ call: APICall, _ checker: inout ConstraintChecker) throws(AWSError) -> FunctionAddress {
        let resolved = try reference(call, &checker)
        let reference = resolved.address
        guard reference.function.account == call.caller.account else {
            throw AWSError(.functionAccessDenied, "Only account \(reference.function.account) runs \(reference.arn).")
        }
        guard reference.qualifier == nil else {
            throw AWSError(.functionParameter, "A worker runs all versions of a function: name no qualifier.")
        }
        return try authorise(call, "RunFunction", resolved).function
    }

    /// Waits for an invocation; answers without members when there is none. A worker of deployed code states `StartSeconds`.
    private func receiveInvocation(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let worker = Self.worker(&checker)
        let timeout = checker.integer("TimeoutSeconds", required: true, range: 1...900) ?? 1
        let wait = checker.integer("WaitSeconds", range: 0...20) ?? 0
        let handler = checker.string("Handler", length: 0...128)
        let (start, ready) = (
            checker.integer("StartSeconds", range: 1...3_600), checker.string("Ready", length: 1...256)
        )
        let function = try ownFunction(call, &checker)
        if start != nil { _ = try deployment(of: function) }
        var request = WorkerRequest(
            function,
            worker: worker,
            timeout: .seconds(start ?? timeout),
            wait: .seconds(wait),
            handler: handler
        )
        (request.runsDeployment, request.ready) = (start != nil, ready)
        // The first request of the first worker creates the function.
        router.ensureFunction(function) { [router, request] result in
            if case .failure(let fault) = result {
                return answer(.failure(AWSError(fault, FunctionReference(function))))
            }
            let token = router.functions.next(request) { [unowned workers = router.functions] invocation in
                answer(.success(invocation.map { Self.members($0, workers) } ?? [:]))
            }
            guard let token else {
                return answer(.failure(AWSError(.functionThrottled, "The account has too many workers.")))
            }
            call.onCancel { router.functions.cancel(token) }
            call.onClientEnd { router.functions.endWait(token) }
        }
    }

    private static func members(_ invocation: Invocation, _ workers: FunctionWorkers) -> JSONObject {
        var members: JSONObject = [
            "RequestId": .string(invocation.requestID), "FunctionArn": .string(invocation.function.arn),
            "WantsAnswer": .bool(invocation.wantsAnswer),
            "Payload": .string(String(decoding: invocation.payload, as: UTF8.self)),
        ]
        if !invocation.traceHeader.isEmpty { members["TraceHeader"] = .string(invocation.traceHeader) }
        members["ClientContext"] = invocation.clientContext.map(JSONValue.string)
        if let (name, version) = workers.version(of: invocation) {
            members["Version"] = .string(name)
            members["LaunchId"] = .string(workers.launchID(name, version))
        }
        return members
    }

    private func reportInvocation(_ call: APICall) throws(AWSError) -> JSONObject? {
        var checker = ConstraintChecker(call.input)
        let worker = Self.worker(&checker)
        let id = checker.string("RequestId", required: true) ?? ""
        let answer = checker.string("Answer") ?? ""
        let error = checker.string("Error")
        let function = try ownFunction(call, &checker)
        let outcome = error.map { InvocationOutcome.failed(Array($0.utf8)) } ?? .succeeded(Array(answer.utf8))
        guard router.functions.report(outcome, of: id, by: worker, function: function) else {
            throw AWSError(.functionNotFound, "The worker does not run the invocation \(id) any more.")
        }
        return [:]
    }
}
