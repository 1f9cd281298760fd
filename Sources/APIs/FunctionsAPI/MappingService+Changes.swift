import AWSWire
import Authorization
import Delivery
import EventModel
import Mappings
import Queues
import Router
import ServiceKit

extension MappingService {
    func create(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let change = try MappingChange(call.input)
        let tags = try Self.tags(in: call, required: false)
        guard let function = try function(in: call)?.resource.arn else {
            throw .validation("FunctionName is required.")
        }
        guard let text = call.input["EventSourceArn"]?.string, let queue = ARN(text).flatMap({ QueueKey($0) }),
            queue.region == call.region, queue.name.utf8.count <= 80, TextPattern.name.matches(queue.name)
        else { throw AWSError(.functionParameter, "EventSourceArn must be the ARN of an SQS queue in \(call.region).") }
        let key = table.key(
            EventID.make(using: &router.context.generator),
            of: call.caller.account,
            region: call.region
        )
        let context = tags.requestContext
        try authorize(call, "CreateEventSourceMapping", on: call.anyResource, function: function, context: context)
        if !tags.isEmpty {
            try authorize(call, "TagResource", on: router.mappings.resolve(key).resource, context: context)
        }
        var mapping = try change.applied(to: Mapping(queue: queue, function: function))
        mapping.tags = tags
        try verify(mapping, at: key, respond) { [mapping] in save(key, respond) { _ in mapping } }
    }

    func update(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let change = try MappingChange(call.input)
        let function = try function(in: call)?.resource.arn
        let action = "UpdateEventSourceMapping"
        let (key, former) = try existing(call, action)
        if let function { try authorize(call, action, on: router.mappings.resolve(key).resource, function: function) }
        let apply = { (current: Mapping?) throws(AWSError) -> Mapping in
            guard var current else { throw MappingFailure(.notFound(key)).error }
            if let function { current.function = function }
            return try change.applied(to: current)
        }
        let changed = try apply(former)
        // A mapping whose queue, function or role is broken can still be disabled.
        guard changed.isEnabled || changed.function != former.function else { return save(key, respond, apply) }
        try verify(changed, at: key, respond) { save(key, respond, apply) }
    }

    func delete(_ call: APICall, _ respond: @escaping Respond) throws(AWSError) {
        let key = try existing(call, "DeleteEventSourceMapping").key
        table.delete(key) { (result: Result<Mapping, MappingFailure>) in
            respond(result.map { json($0, at: key, state: "Deleting") }.mapError(\.error))
        }
    }

    private func verify(
        _ mapping: Mapping,
        at key: ResourceKey,
        _ respond: @escaping Respond,
        then proceed: @escaping () -> Void
    ) throws(AWSError) {
        let facts = router.functionPort?.function(named: mapping.function, region: key.region, account: key.account)
        guard let facts, facts.exists else {
            throw AWSError(.functionParameter, "Function does not exist: \(mapping.function)")
        }
        guard facts.role != nil else {
            let text = "The function has no execution role to read the queue with. Create it with CreateFunction."
            throw AWSError(.functionParameter, text)
        }
        router.mappings.verify(mapping, at: key) { result in
            switch result {
            case .failure(let failure):
                let text = "The function's role cannot read \(mapping.queue). \(failure.message)"
                respond(.failure(AWSError(failure.isRetryable ? .functionThrottled : .functionParameter, text)))
            case .success(let visibility):
                guard let timeout = facts.timeout, visibility < timeout else { return proceed() }
                let text =
                    "Queue visibility timeout: \(visibility.components.seconds) seconds is less than "
                    + "Function timeout: \(timeout.components.seconds) seconds"
                respond(.failure(AWSError(.functionParameter, text)))
            }
        }
    }

    private func save(
        _ key: ResourceKey,
        _ respond: @escaping Respond,
        _ change: @escaping (Mapping?) throws(AWSError) -> Mapping
    ) {
        table.put(key) { current throws(MappingFailure) in
            var mapping: Mapping
            do throws(AWSError) { mapping = try change(current) } catch { throw MappingFailure(error: error) }
            if let other = router.mappings.duplicate(of: mapping, at: key) {
                let text = "The queue and the function are mapped already. Update or delete the mapping \(other)."
                throw MappingFailure(error: AWSError(.functionConflict, text))
            }
            mapping.modified = router.now
            return mapping
        } completion: { result in
            respond(result.map { json($0, at: key) }.mapError(\.error))
        }
    }
}
