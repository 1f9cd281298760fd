import AWSWire
import Authorization
import Encryption
import EventModel
import KeyManagement
import Queues
import Router
import StorePorts

/// The key of a queue, for a caller of another cell. Only the queue's cell knows the key, and only the caller's cell knows the
/// caller's policies. So the first responds with the key, and the second checks it and repeats the call.
struct RemoteKeyCheck {
    let key: String
    let aliases: [String]

    var encoded: [UInt8] {
        [RemoteOperation.Marker.key.rawValue] + JSONValue.array(([key] + aliases).map(JSONValue.string)).bytes
    }

    private static func use(_ access: ForeignAccess) -> KeyAccess? {
        switch access.action {
        case "sqs:SendMessage": .send
        case "sqs:ReceiveMessage": .receive
        default: nil
        }
    }

    /// Why the caller's own policies do not let it use the key; nil if they do.
    func refusal(of call: APICall, _ access: ForeignAccess, router: EventRouter) -> AWSError? {
        let queue = access.resource
        let fault = router.keys.fault(
            on: router.keys.foreignKey(key, aliases: aliases, of: queue).inRemoteCell,
            Self.use(access) ?? .send,
            for: .queue(queue.arn),
            region: call.region,
            by: call.keyUser
        )
        let kind = AWSErrorKind("com.amazonaws.sqs#KmsAccessDenied", legacyCode: "KMS.AccessDeniedException")
        return fault.map { AWSError(kind, $0.detail) }
    }
}

extension RemoteKeyCheck {
    /// Nil if the call needs no key. A caller that the queue refuses learns nothing about its key.
    init?(for call: APICall, _ access: ForeignAccess, _ policies: CallerPolicies, router: EventRouter) {
        guard Self.use(access) != nil, let address = ARN(access.resource.arn).flatMap({ QueueKey($0) }),
            let key = router.keys.key(of: KeyedResource(address)), let queue = router.queues.queue(address)
        else { return nil }
        let request = AccessRequest(
            subject: call.caller.subject,
            action: access.action,
            resource: Resolved(queue).resource,
            origin: call.origin
        )
        if case .denied = policies.decideHere(request, work: call.work) { return nil }
        self.init(key: key, aliases: router.keys.aliasNames(ofARN: key))
    }

    /// Reads ``encoded``; nil if it is malformed.
    init?(_ part: [UInt8]) {
        guard part.count <= 32 << 10,
            let names = (try? JSONValue(parsing: Array(part.dropFirst())))?.array?.compactMap(\.string),
            let key = names.first, ARN(key)?.service == "kms"
        else { return nil }
        self.init(key: key, aliases: Array(names.dropFirst()))
    }
}
