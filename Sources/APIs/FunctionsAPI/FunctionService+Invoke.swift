import AWSWire
import Authorization
import EventModel
import Functions
import Router

/// Invocations by callers.
extension FunctionService {
    /// The longest event of an invocation that this cell keeps until a worker takes it.
    private static let maximumEventBytes = 1 << 20

    private static let invokeAction: String = "lambda:InvokeFunction"

    private typealias Call = (type: String?, context: String?, trace: String, payload: String)

    private static let payload: RESTPayload = RESTPayload(
        "Payload",
        status: "StatusCode",
        headers: [
            WireMember("FunctionError", as: "x-amz-function-error"),
            WireMember("ExecutedVersion", as: "x-amz-executed-version"),
            WireMember("ContentType", as: "content-type"),
        ]
    )

    var invoke: DeclaredOperation {
        let rest = RESTBinding(
            "POST",
            "/2015-03-31/functions/{FunctionName}/invocations",
            query: [WireMember("Qualifier")],
            headers: [
                WireMember("InvocationType", as: "x-amz-invocation-type"),
                WireMember("ClientContext", as: "x-amz-client-context"),
                WireMember("TraceHeader", as: "x-amzn-trace-id"),
                WireMember("LogType", as: "x-amz-log-type"),
                WireMember("DurableExecutionName", as: "x-amz-durable-execution-name"),
                WireMember("TenantId", as: "x-amz-tenant-id"),
            ],
            payload: Self.payload
        )
        return AWSOperation("Invoke", action: Self.invokeAction, on: anyFunction, audit: .data, rest: rest) {
            input -> Call in
            (
                input.string("InvocationType", oneOf: ["Event", "RequestResponse", "DryRun"]),
                input.string("ClientContext", length: 0...3_583), input.string("TraceHeader", length: 0...500) ?? "",
                input.string("Payload") ?? ""
            )
        }
        .ignoring([
            IgnoredField("LogType", "the response has no LogResult") { value, _ in value.string != "None" },
            IgnoredField("DurableExecutionName", "every call runs the function"),
            IgnoredField("TenantId", "all invocations share the function's workers"),
        ])
        .waiting { call in
            // An invocation may wait a minute for a worker, and then run for 15.
            call.input["InvocationType"]?.string ?? "RequestResponse" == "RequestResponse" ? .seconds(16 * 60) : .zero
        }
        .limited(by: "the invocations that may wait for a worker, or the quota `unwrittenMegabytes`")
        .run(runInvocation)
    }

    private func runInvocation(_ request: Request<FunctionReference, Call>, _ answer: @escaping Respond)
        throws(AWSError)
    {
        let (reference, (type, context, trace, text)) = (request.address, request.fields)
        guard router.catalog.state.contains(reference) else { throw .missingFunction(reference) }
        let payload = Array((text.isEmpty ? "{}" : text).utf8)
        if let error = JSONReader.firstError(in: payload) {
            throw AWSError(.functionContent, "Could not parse request body into json: \(error)")
        }
        switch type {
        case "DryRun": answer(.success(["StatusCode": 204]))
        case "Event":
            guard payload.count <= Self.maximumEventBytes else {
                let limit = "smaller than \(Self.maximumEventBytes) bytes"
                throw AWSError(.functionTooLarge, "Request must be \(limit) for the InvokeFunction operation")
            }
            functions.accept(payload, for: reference, traceHeader: trace) { result in
                answer(result.map { ["StatusCode": 202] }.mapError { AWSError($0, reference) })
            }
        default:
            var invocation = Invocation(reference, requestID: request.call.requestID, payload: payload[...])
            invocation.traceHeader = trace
            invocation.clientContext = context
            invocation.isUnderKey = request.call.caller.sendsKeyedData
            invocation.wantsAnswer = true
            invocation.version = functions.workers.version(of: invocation)?.name
            run(invocation, of: request, answer)
        }
    }

    private func run(
        _ invocation: Invocation,
        of request: Request<FunctionReference, Call>,
        _ answer: @escaping Respond
    ) {
        var withdrawal: AWSError?
        func clearance() -> Clearance {
            Clearance { [weak self] in
                guard let self else { return false }
                withdrawal = error(afterWaitOf: request)
                return withdrawal == nil
            }
        }
        let refusal: InvocationRefusal? = functions.workers.invoke(invocation, under: clearance()) {
            [functions] outcome in
            if let withdrawal { return answer(.failure(withdrawal)) }
            answer(Self.answer(outcome, to: invocation, functions.workers))
        }
        if let refusal { answer(Self.answer(.returned(refusal), to: invocation, functions.workers)) }
    }

    /// Why a call that has waited for a worker may no longer run; nil if it may.
    private func error(afterWaitOf request: Request<FunctionReference, Call>) -> AWSError? {
        let caller: Caller = request.call.caller
        let context: RouterContext = router.context
        // Pipes and schedules get the notice instead, for which they keep their events.
        if caller.source == nil, context.catalog.state.suspended.contains(caller.account),
            let reason: String = router.suspension(of: caller.account)?.reason
        {
            return .suspended(caller.account, reason: reason, as: .functionAccessDenied)
        }
        for account: AccountID in [caller.account, request.resource.account] {
            if let notice: String = context.suspensionNotice(of: account) {
                return AWSError(.functionThrottled, notice)
            }
        }
        let function: PolicyResource = router.resources.function(request.address).resource
        return request.refusalAfterWait(on: function).map { AWSError(.functionAccessDenied, $0) }
    }

    private static func answer(_ outcome: InvocationOutcome, to invocation: Invocation, _ workers: FunctionWorkers)
        -> APIResult
    {
        var output: JSONObject = ["StatusCode": 200, "ContentType": "application/json"]
        output["ExecutedVersion"] = .string(invocation.version ?? FunctionVersion.latest)
        switch outcome {
        case .succeeded(let body):
            output.members += payload.members(of: body)?.members ?? []
            // The enrichment of a pipe reads only this field.
            if output["Payload"] == nil { output["Payload"] = .string(String(decoding: body, as: UTF8.self)) }
        case .failed(let error):
            output["FunctionError"] = "Unhandled"
            output["Payload"] = .string(String(decoding: error, as: UTF8.self))
        case .lost:
            output["FunctionError"] = "Unhandled"
            let text = "RequestId: \(invocation.requestID) Error: The worker did not report the outcome in time"
            let error: JSONObject = ["errorType": .string(FunctionError.timeout), "errorMessage": .string(text)]
            output["Payload"] = .string(JSONValue.object(error).text)
        case .returned(.noWorker):
            return .failure(AWSError(.functionNotReady, workers.whyUnserved(invocation.function)))
        case .returned(.noRoom), .returned(.moving): return .failure(AWSError(.functionThrottled, "Rate Exceeded."))
        }
        return .success(output)
    }
}
