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
    var queueOperations: [DeclaredOperation] {
        [
            listing("ListQueueSizes", fields: ["prefix", "after", "limit"]).run(listQueueSizes),
            onQueue("PeekMessages", .data, fields: ["queue", "after", "limit"], needing: ["ReceiveMessage"])
                .limited(calls: 16, bytes: 2 << 20).run(peekMessages),
        ]
    }

    /// An operation that lists queues with their sizes.
    func listing(_ name: String, fields: [String]) -> AWSOperation<AccountID, Void> {
        operation(name, on: .account, fields: fields, asking: [.queue("GetQueueAttributes")])
            .requiring("sqs:ListQueues", on: "queue") { [router] in
                Resolved(QueueKey(region: $0.call.region, account: $0.address, name: "*"), in: router.queues).resource
            }
    }

    /// An operation on a queue that exists, which needs actions of SQS too.
    func onQueue(_ name: String, _ audit: AuditRule, fields: [String], needing actions: [String])
        -> AWSOperation<QueueKey, Void>
    {
        let declared = operation(name, audit, on: queue, fields: fields)
        return actions.reduce(declared) { $0.requiring("sqs:\($1)", on: "queue") { $0.resource } }
            .checking { [router] request throws(AWSError) in
                guard router.queues.queue(request.address) == nil else { return }
                throw AWSError(.resourceNotFound, "Queue \(request.address.name) does not exist.")
            }
    }

    private func listQueueSizes(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let (account, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let prefix = input.string("prefix", length: 0...80) ?? ""
        let after = input.string("after", length: 1...80)
        let limit = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        let keys = router.queues.list(
            region: call.region,
            account: account,
            prefix: prefix,
            after: after,
            limit: limit + 1
        )
        var sizes: [JSONValue] = []
        let access: CallerAccess = access(of: request)
        router.clock.inPieces(keys.prefix(limit), for: .account(account)) { [self] key in
            if sizes.isEmpty || !call.work.isRunningLow { sizes.append(size(of: key, access)) }
        } then: {
            var output: JSONObject = ["queues": .array(sizes)]
            if keys.count > sizes.count { output.put("cursor", keys[sizes.count - 1].name) }
            respond(.success(output))
        }
    }

    /// The ARN of a queue, with its size if the caller may read its attributes.
    func size(of queue: QueueKey, _ access: CallerAccess) -> JSONValue {
        var object: JSONObject = ["queue": .string(queue.description)]
        if let size = router.queues.size(of: queue),
            access.allows("sqs:GetQueueAttributes", on: Resolved(queue, in: router.queues).resource)
        {
            object["messages"] = .integer(size.count)
            object["bytes"] = .integer(size.bytes)
            if router.queues.queue(queue)?.attributes.isPull == true { object["isPull"] = true }
            if size.count > 0 {
                object["oldest"] = size.oldest.map { .integer(router.clock.wallTime(of: $0).milliseconds) }
            }
        }
        return .object(object)
    }

    private func peekMessages(_ request: Call<QueueKey>, respond: @escaping Respond) throws(AWSError) {
        let (queue, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let limit = input.integer("limit", range: 1...100) ?? 10
        let after = try input.cursor("after")
        try input.finish()
        try access(of: request).requireKey(of: KeyedResource(queue), for: .queue(queue.description))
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
