import Authorization
import Delivery
import EventModel
import EventTransform
import Router
import SansIO

extension PipeStage {
    /// How many batches the stage can run at once, or why messages should stay in their queue.
    func capacity(in router: EventRouter, _ functions: any FunctionPort) -> Result<Int, DeliveryFailure> {
        let kind = sender.kind
        if let pause = sender.keyPause { return .failure(pause) }
        if destination != .function, kind.isResting {
            let text = "\(arn) is paused."
            return .failure(.pausedDestination(text))
        }
        let mayRead = pollGate(in: router)
        guard mayRead == .success(true) else { return mayRead.map { _ in 0 } }
        guard destination == .function, wantsResponse, !sender.isExternal,
            let owner = AccountID(arn.account), router.context.hosts(owner),
            let function = functions.function(named: arn.description, region: arn.region, account: owner),
            // A role that may not invoke the function learns nothing about its workers.
            router.context.authorizer.refusal(of: type(of: kind).action, on: function.resource, from: kind.target)
                == nil
        else { return .success(kind.concurrency ?? .max) }
        guard let reason = functions.whyUnserved(function.resource.arn) else {
            return .success(max(1, functions.workerCount(function.resource.arn)))
        }
        let code = function.exists ? "NO_WORKER" : "NO_RESOURCE"
        return .failure(DeliveryFailure(code: code, message: reason, isRetryable: true, isOwn: true))
    }

    /// Makes one call. Completes with the failure of each record, and with the response if it is wanted and the call succeeded.
    func call(
        _ records: [PipedRecord],
        in router: EventRouter,
        completion: @escaping ([DeliveryFailure?], _ response: [UInt8]?) -> Void
    ) {
        guard destination.takesArray else { return sender.send(records) { completion($0, records.first?.response) } }
        var generator = SeededGenerator(seed: records.reduce(0) { Fingerprint.of($1.id.utf8, after: $0) })
        var payload: [UInt8] = []
        for record in records {
            payload.append(UInt8(ascii: payload.isEmpty ? "[" : ","))
            payload += record.payload
        }
        payload.append(UInt8(ascii: "]"))
        let array = PipedRecord(id: EventID.make(using: &generator), payload: payload, time: router.now)
        array.wantsResponse = wantsResponse
        array.traceHeader = records.first?.traceHeader ?? ""
        let finish = { [count = records.count] (failure: DeliveryFailure?) in
            completion(Array(repeating: failure, count: count), array.response)
        }
        if sender.isExternal {
            sender.send([array]) { finish($0[0]) }
        } else {
            invoke(array, in: router, completion: finish)
        }
    }

    /// Deliveries to functions return no response. So a function of the cluster is called with Invoke, in whichever cell it is.
    private func invoke(_ record: PipedRecord, in router: EventRouter, completion: @escaping (DeliveryFailure?) -> Void)
    {
        let input: JSONObject = [
            "FunctionName": .string(arn.description), "InvocationType": wantsResponse ? "RequestResponse" : "Event",
            "TraceHeader": .string(record.traceHeader),
            "Payload": .string(String(decoding: record.payload, as: UTF8.self)),
        ]
        guard let operations = router.operations,
            let call = OperationCall(
                invoking: input,
                bytes: record.payload.count,
                region: arn.region,
                by: sender.kind.target
            )
        else { return completion(.permanent("NO_RESOURCE", "This node does not serve functions at the moment.")) }
        operations.request(call) { [arn] result in
            switch result {
            case .failure(let failure): completion(failure)
            case .success(let output):
                let response = output["Payload"]?.string ?? ""
                guard output["FunctionError"] == nil else {
                    let fields: JSONFields? = JSONFields(["errorMessage"], in: Array(response.utf8))
                    let message: String = fields?.string("errorMessage") ?? response
                    return completion(.permanent("ERROR_FROM_TARGET", "\(arn) failed: \(message.prefix(256))"))
                }
                if record.wantsResponse { record.response = Array(response.utf8) }
                completion(nil)
            }
        }
    }
}
