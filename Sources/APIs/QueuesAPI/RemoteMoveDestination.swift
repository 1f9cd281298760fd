import AWSWire
import EventModel
import Queues
import SansIO

/// The destination of a message move task in another cell. It gets ordinary calls of the task's caller.
struct RemoteMoveDestination {
    /// The operations that send, whose pipelines route their calls.
    struct Sender {
        fileprivate let one: APIOperation
        fileprivate let batch: APIOperation

        init(_ model: ServiceModel) {
            guard let one = model.operations["SendMessage"], let batch = model.operations["SendMessageBatch"] else {
                preconditionFailure("the model must have the operations that send")
            }
            self.one = one.run
            self.batch = batch.run
        }
    }

    let key: QueueKey
    /// The call that starts the task.
    let call: APICall
    let sender: Sender

    /// Completes with the reason why the caller cannot send to the queue. An empty batch passes the checks of the queue, its
    /// policy and its key, and is refused only then.
    func check(completion: @escaping (AWSError?) -> Void) {
        sender.batch(step(with: [:])) { result in
            guard case .failure(let error) = result, error.kind != .emptyBatch else { return completion(nil) }
            completion(error)
        }
    }

    func send(_ message: QueueMessageContent, completion: @escaping (String?) -> Void) {
        var input: JSONObject = ["MessageBody": .string(String(decoding: message.body, as: UTF8.self))]
        if !message.attributes.isEmpty { input["MessageAttributes"] = QueueMessageAttributes.json(message.attributes) }
        if let header = message.traceHeader {
            let trace: MessageAttribute = MessageAttribute(
                name: "AWSTraceHeader",
                dataType: "String",
                value: .text(header)
            )
            input["MessageSystemAttributes"] = QueueMessageAttributes.json([trace])
        }
        input.put("MessageGroupId", message.groupID)
        input["DelaySeconds"] = 0
        if key.name.hasSuffix(".fifo") {
            // Its former ID may still be in the window of the destination, which would then drop the message.
            input.put("MessageDeduplicationId", message.id.description)
            input.put("MessageGroupId", message.groupID ?? message.id.description)
        }
        sender.one(step(with: input)) { result in
            guard case .failure(let error) = result else { return completion(nil) }
            completion(error.kind == .queueDoesNotExist ? error.kind.queryCode : error.message)
        }
    }

    /// The task outlives its call, so each step has a budget of its own, and no client.
    private func step(with fields: JSONObject) -> APICall {
        var input: JSONObject = fields
        input["QueueUrl"] = .string("/\(key.account)/\(key.name)")
        return APICall(
            caller: call.caller,
            region: call.region,
            requestID: call.requestID,
            now: call.now,
            input: input,
            endpoint: call.endpoint,
            work: call.work.successor(),
            sourceAddress: call.sourceAddress,
            isSecure: call.isSecure,
            userAgent: call.userAgent,
            referer: call.referer
        )
    }
}
