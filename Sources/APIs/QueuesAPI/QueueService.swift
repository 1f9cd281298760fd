import AWSWire
import Authorization
import EventModel
import KeyManagement
import Queues
import SigV4

/// The SQS operations that Busbar has (spec: control §13), over one shard's ``QueueDriver``.
///
/// Every operation is authorised: principals of the queue's account may do what no policy denies, and those of other accounts
/// only what the queue's policy allows.
public final class QueueService: APIService {
    typealias Reply = (APIResult) -> Void

    let driver: QueueDriver
    let access: any AccessDecider
    let quotas: Quotas
    let digest: any SigV4Digest
    /// Whether requests that only AWS refuses are refused too. Set it before the service is served.
    public var isStrict: Bool = false
    /// The keys of queues; nil if no queue can have one.
    package var keys: KeyCatalog?
    /// Is told of each new queue policy that probably does not do what its author wants.
    public var onDoubtfulPolicy: (_ queue: String, _ warning: String) -> Void = { _, _ in }

    /// Creates the service.
    ///
    /// - Parameters:
    ///   - driver: the queues of the shard.
    ///   - access: evaluates policies.
    ///   - quotas: limits of the service.
    ///   - digest: computes the deduplication ids of FIFO queues.
    public init(
        driver: QueueDriver,
        access: any AccessDecider,
        quotas: Quotas = Quotas(),
        digest: any SigV4Digest
    ) {
        self.driver = driver
        self.access = access
        self.quotas = quotas
        self.digest = digest
    }

    /// The queue that the member `QueueUrl` names; throws unless the caller may do `action` to it.
    func queue(
        of call: APICall,
        for action: QueueAction,
        context: [(key: String, values: [String])] = []
    ) throws(AWSError) -> Queue {
        let url = try QueueInput(call.input).required("QueueUrl")
        let key = QueueURL.key(url, region: call.region, caller: call.caller.account)
        guard let queue = key.flatMap(driver.queue) else { throw Self.noSuchQueue }
        try authorise(call, action, Resolved(queue), context: context)
        if action == .sendMessage { try checkKey(of: queue.key, .send, call) }
        if action == .receiveMessage { try checkKey(of: queue.key, .receive, call) }
        return queue
    }

    /// Reports what is doubtful about a new policy.
    func tellDoubts(_ changes: [QueueAttributeChange], of key: QueueKey) {
        let redrive = changes.first { $0.name == "RedrivePolicy" }?.value.flatMap { RedrivePolicy($0) }
        if let redrive, QueueKey(redrive.deadLetterTarget) == key {
            onDoubtfulPolicy(key.description, "the RedrivePolicy names the queue itself, so it moves no messages")
        }
        guard let text = changes.first(where: { $0.name == "Policy" })?.value, !text.isEmpty else { return }
        for warning in access.warnings(aboutPolicy: text) { onDoubtfulPolicy(key.description, warning) }
    }

    /// Throws unless the caller may do `action` to a queue. Without `needsAllow`, only an explicit Deny refuses it.
    func authorise(
        _ call: APICall,
        _ action: QueueAction,
        _ queue: Resolved<QueueKey>,
        context: ConditionValues = [],
        needsAllow: Bool = true
    ) throws(AWSError) {
        var request = AccessRequest(
            subject: call.caller.subject,
            action: action.name,
            resource: queue.resource,
            context: context + call.conditionContext
        )
        request.needsAllow = needsAllow
        // SQS accepts tag keys that differ only in case. They share a condition key, and must not hide each other.
        request.contextAliases += context.filter { $0.key.hasPrefix("aws:RequestTag/") }
        if case .denied(let text) = access.decide(request) { throw AWSError(.queueAccessDenied, text) }
    }
}

/// The actions of queue policies; a batch operation needs the action of its single form.
enum QueueAction: String {
    case addPermission = "AddPermission"
    case changeMessageVisibility = "ChangeMessageVisibility"
    case createQueue = "CreateQueue"
    case deleteMessage = "DeleteMessage"
    case deleteQueue = "DeleteQueue"
    case getQueueAttributes = "GetQueueAttributes"
    case getQueueURL = "GetQueueUrl"
    case listDeadLetterSourceQueues = "ListDeadLetterSourceQueues"
    case listQueues = "ListQueues"
    case listQueueTags = "ListQueueTags"
    case purgeQueue = "PurgeQueue"
    case receiveMessage = "ReceiveMessage"
    case removePermission = "RemovePermission"
    case sendMessage = "SendMessage"
    case setQueueAttributes = "SetQueueAttributes"
    case tagQueue = "TagQueue"
    case untagQueue = "UntagQueue"
    case startMessageMoveTask = "StartMessageMoveTask"
    case listMessageMoveTasks = "ListMessageMoveTasks"
    case cancelMessageMoveTask = "CancelMessageMoveTask"

    /// Whether no policy can grant the action to another account.
    var isOwnerOnly: Bool { AccessRequest.ownerOnlyActions.contains(name) }

    /// The name in policies.
    var name: String { "sqs:\(rawValue)" }
}
