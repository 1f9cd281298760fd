import AWSWire
import Authorization
import Encryption
import EventModel
import KeyManagement
import Queues
import Router
import SansIO
import StorePorts

/// Queues and their messages, without receiving them.
extension InspectionService {
    func listQueueSizes(_ account: AccountID, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let prefix = input.string("prefix", length: 0...80) ?? ""
        let after = input.string("after", length: 1...80)
        let limit = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        try requireListing(call)
        let keys = router.queues.list(
            region: call.region,
            account: account,
            prefix: prefix,
            after: after,
            limit: limit + 1
        )
        var output: JSONObject = ["queues": .array(keys.prefix(limit).map { size(of: $0, call) })]
        if keys.count > limit { output.put("cursor", keys[limit - 1].name) }
        respond(.success(output))
    }

    /// The ARN of a queue, with its size if the caller may read its attributes.
    func size(of queue: QueueKey, _ call: APICall) -> JSONValue {
        var object: JSONObject = ["queue": .string(queue.description)]
        if let size = router.queues.size(of: queue),
            access(of: call).allows("sqs:GetQueueAttributes", on: Resolved(queue, in: router.queues).resource)
        {
            object["messages"] = .integer(size.count)
            object["bytes"] = .integer(size.bytes)
            if size.count > 0 {
                object["oldest"] = size.oldest.map { .integer(router.clock.wallTime(of: $0).milliseconds) }
            }
        }
        return .object(object)
    }

    func peekMessages(_ queue: QueueKey, _ call: APICall, respond: @escaping Respond) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let limit = input.integer("limit", range: 1...100) ?? 10
        let after = try input.cursor("after")
        try input.finish()
        try require("sqs:ReceiveMessage", onExisting: queue, call)
        try access(of: call).requireKey(of: KeyedResource(queue), for: .queue(queue.description))
        router.queues.look(into: queue, after: after, limit: limit, bytes: 512 << 10) { result in
            switch result {
            case .failure(let fault): respond(.failure(AWSError(.illegalStatus, LetterFault(fault, queue).text)))
            case .success(let messages):
                var output: JSONObject = ["messages": .array(messages.map(\.json))]
                output.put("cursor", messages.last?.key.text)
                respond(.success(output))
            }
        }
    }

    func requireListing(_ call: APICall) throws(AWSError) {
        let all = QueueKey(region: call.region, account: call.caller.account, name: "*")
        try access(of: call).require("sqs:ListQueues", on: Resolved(all, in: router.queues).resource)
    }

    func require(_ action: String, onExisting queue: QueueKey, _ call: APICall) throws(AWSError) {
        try access(of: call).require(action, on: Resolved(queue, in: router.queues).resource)
        guard router.queues.queue(queue) != nil else {
            throw AWSError(.resourceNotFound, "Queue \(queue.name) does not exist.")
        }
    }
}

extension ConstraintChecker {
    mutating func cursor(_ name: String) throws(AWSError) -> MessageKey? {
        guard let text = string(name) else { return nil }
        guard let key = MessageKey(text: text) else {
            throw .validation("The field \(name) must come from an earlier response.")
        }
        return key
    }
}

extension QueuedMessage {
    fileprivate var json: JSONValue {
        var object: JSONObject = ["time": .integer(sentAt.milliseconds), "isReceived": .bool(isReceived)]
        guard let content else { return .object(object) }
        object.put("id", content.id.description)
        object.put("group", content.groupID)
        object.put("body", String(decoding: content.body, as: UTF8.self))
        var attributes = JSONObject()
        for attribute in content.attributes {
            switch attribute.value {
            case .text(let text): attributes.put(attribute.name, text)
            case .binary(let bytes): attributes.put(attribute.name, Base64.encode(bytes))
            }
        }
        object["attributes"] = .object(attributes)
        return .object(object)
    }
}
