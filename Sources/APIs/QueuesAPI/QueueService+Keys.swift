import AWSWire
import Encryption
import KeyManagement
import Queues
import StorePorts

/// The keys of queues (spec: kms §4).
extension QueueService {
    /// Throws unless the caller can use the key of a queue.
    func checkKey(of queue: QueueKey, _ access: KeyAccess, _ call: APICall) throws(AWSError) {
        if let fault = keys?.fault(of: queue, access, by: call.keyUser) { throw Self.error(fault) }
    }

    /// The check that the caller can use the key of the request's queue.
    func keyCheck(_ access: KeyAccess) -> (QueueRequest<Void>) throws(AWSError) -> Void {
        { [self] request throws(AWSError) in try checkKey(of: request.queue.key, access, request.call) }
    }

    /// Runs the creation or the update of a queue, and binds it to the key in its attributes.
    func binding(
        _ queue: QueueKey,
        isNew: Bool,
        _ changes: [QueueAttributeChange],
        _ call: APICall,
        _ reply: @escaping Respond,
        change: @escaping (@escaping Respond) -> Void
    ) {
        guard let keys else { return change(reply) }
        let request = KeyRequest(
            changes.last { $0.name == "KmsMasterKeyId" }.map { $0.value ?? "" },
            former: driver.queue(queue)?.attributes["KmsMasterKeyId"],
            for: .queue(queue.description),
            by: call.keyUser
        )
        let failure = { (failure: BindingFailure) -> AWSError in
            switch failure {
            case .key(let fault): Self.error(fault)
            case .store(let error): Self.error(error)
            }
        }
        let applies = { [driver] in (driver.queue(queue) == nil) == isNew }
        keys.bind(KeyedResource(queue), request, if: applies, failure: failure, change: change, completion: reply)
    }

    /// Ends the binding of a queue before the response to its deletion.
    func releasing(_ queue: QueueKey, _ reply: @escaping Respond) -> Respond {
        guard let keys else { return reply }
        return { result in keys.release(KeyedResource(queue)) { reply(result) } }
    }

    static func error(_ fault: KeyFault) -> AWSError {
        let name =
            switch fault.reason {
            case .disabled: "Disabled"
            case .pendingDeletion: "InvalidState"
            case .deleted, .invalid: "NotFound"
            case .denied: "AccessDenied"
            }
        return AWSError(AWSErrorKind("com.amazonaws.sqs#Kms\(name)", legacyCode: "KMS.\(name)Exception"), fault.detail)
    }
}
