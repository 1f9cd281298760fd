import AWSWire
import EventModel
import Functions

/// The operations of workers. AWS has none of them: `busbar function run` calls them, with the signatures of `lambda`.
///
/// Only the function's own account may run a function, with the action `lambda:RunFunction`.
extension FunctionService {
    private typealias Poll = (worker: String, timeout: Int, wait: Int, handler: String?, start: Int?, ready: String?)
    private typealias Report = (worker: String, id: String, outcome: InvocationOutcome)

    var workerOperations: [DeclaredOperation] {
        [
            ofWorker("ReceiveInvocation", "/next") { input -> Poll in
                (
                    Self.worker(&input), Self.timeout(&input), input.integer("WaitSeconds", range: 0...20) ?? 0,
                    input.string("Handler", length: 0...128), input.integer("StartSeconds", range: 1...3_600),
                    input.string("Ready", length: 1...256)
                )
            }
            .checking(FunctionAuthority.receive, .passRole) { [authority] request throws(AWSError) in
                try authority.checkReader(of: request.address, request.access)
            }
            .limited(by: "the number of workers of an account").run(receiveInvocation),
            ofWorker("BeginInvocation", "/begin") { (Self.worker(&$0), Self.requestID(&$0), Self.timeout(&$0)) }
                .returning { [functions] request in
                    let (worker, id, timeout) = request.fields
                    functions.workers.begin(id, by: worker, function: request.address, timeout: .seconds(timeout))
                    return [:]
                },
            ofWorker("ReportInvocation", "/outcome") { input -> Report in
                let (answer, error) = (input.string("Answer") ?? "", input.string("Error"))
                let outcome = error.map { InvocationOutcome.failed(Array($0.utf8)) } ?? .succeeded(Array(answer.utf8))
                return (Self.worker(&input), Self.requestID(&input), outcome)
            }.returning(reportInvocation),
            reportResult,
            ofWorker("LeaveFunction", "/leave", decode: Self.worker).returning { [functions] request in
                functions.workers.leave(request.address, worker: request.fields)
                return [:]
            },
        ]
    }

    /// Takes a result as the body of the request. In a JSON string, it could not be binary and would grow by its escapes.
    private var reportResult: DeclaredOperation {
        var form = RESTPayload("Result", status: "StatusCode")
        form.acceptsBinary = true
        var declared = ofWorker("ReportResult", "/result") { [form] input -> Report in
            (Self.worker(&input), Self.requestID(&input), .succeeded(form.body(in: input.unchecked)))
        }
        .returning { [self] request throws(AWSError) in
            _ = try reportInvocation(request)
            return ["Result": "{}"]
        }
        declared.operation.rest?.query = [WireMember("Worker"), WireMember("RequestId")]
        declared.operation.rest?.payload = form
        return declared
    }

    /// Declares an operation of a worker.
    func ofWorker<Fields>(
        _ operation: String,
        _ suffix: String,
        audit: AuditRule = .data,
        decode: @escaping (inout ConstraintChecker) -> Fields
    ) -> AWSOperation<FunctionAddress, Fields> {
        let own = Resolver<FunctionAddress>(["function"], name: Self.name) { [self] name, call throws(AWSError) in
            let reference = try Self.reference(name, call)
            guard reference.function.account == call.caller.account else {
                throw AWSError(
                    .functionAccessDenied,
                    "Only account \(reference.function.account) runs \(reference.arn)."
                )
            }
            guard reference.qualifier == nil else {
                throw .parameter("A worker runs all versions of a function: name no qualifier.")
            }
            return try whole(reference, for: operation)
        }
        let rest = RESTBinding("POST", "/busbar/functions/{FunctionName}" + suffix)
        return AWSOperation(operation, action: "lambda:RunFunction", on: own, audit: audit, rest: rest, decode: decode)
    }

    private static func worker(_ input: inout ConstraintChecker) -> String {
        input.string("Worker", required: true, length: 1...128) ?? ""
    }

    private static func requestID(_ input: inout ConstraintChecker) -> String {
        input.string("RequestId", required: true) ?? ""
    }

    private static func timeout(_ input: inout ConstraintChecker) -> Int {
        input.integer("TimeoutSeconds", required: true, range: 1...900) ?? 1
    }

    /// Waits for an invocation; answers without members when there is none. A worker of deployed code states `StartSeconds`.
    private func receiveInvocation(_ poll: Request<FunctionAddress, Poll>, _ answer: @escaping Respond) throws(AWSError)
    {
        let (call, function, (worker, timeout, wait, handler, start, ready)) = (poll.call, poll.address, poll.fields)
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
        functions.ensureFunction(function) { [functions, request] result in
            if case .failure(let fault) = result {
                return answer(.failure(AWSError(fault, FunctionReference(function))))
            }
            let token = functions.workers.next(request) { [unowned workers = functions.workers] invocation in
                answer(.success(invocation.map { Self.members($0, workers) } ?? [:]))
            }
            guard let token else {
                return answer(.failure(AWSError(.functionThrottled, "The account has too many workers.")))
            }
            call.onCancel { functions.workers.cancel(token) }
            call.onClientEnd { functions.workers.endWait(token) }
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

    private func reportInvocation(_ request: Request<FunctionAddress, Report>) throws(AWSError) -> JSONObject? {
        let (function, (worker, id, outcome)) = (request.address, request.fields)
        guard functions.workers.report(outcome, of: id, by: worker, function: function) else {
            throw AWSError(.functionNotFound, "The worker does not run the invocation \(id) any more.")
        }
        return [:]
    }
}
