import AWSWire
import Authorization
import EventModel
import KeyManagement
import Queues
import SansIO
import StorePorts

/// Message move tasks (spec: control §13.4). They are in memory only: a restart ends them, and the messages that were not moved
/// by then stay in the source queue.
extension QueueService {
    func startMessageMoveTask(_ call: APICall, _ reply: @escaping Reply) throws(AWSError) {
        let input = QueueInput(call.input)
        let source = try Self.key(ofARN: input.required("SourceArn"), in: call, member: "SourceArn")
        let destination = try input.string("DestinationArn")
        let rate = try input.integer(
            "MaxNumberOfMessagesPerSecond",
            1...500,
            "Must be between 1 and 500, if provided."
        )
        guard let queue = driver.queue(source) else { throw Self.noSuchResource("SourceArn") }
        try authorise(call, .startMessageMoveTask, Resolved(queue))
        try authorise(call, .receiveMessage, Resolved(queue), needsAllow: false)
        try authorise(call, .deleteMessage, Resolved(queue), needsAllow: false)
        try checkKey(of: source, .receive, call)
        var target: QueueKey?
        if let destination {
            let key = try Self.key(ofARN: destination, in: call, member: "DestinationArn")
            guard let queue = driver.queue(key) else { throw Self.noSuchResource("DestinationArn") }
            try authorise(call, .sendMessage, Resolved(queue))
            try checkKey(of: key, .send, call)
            target = key
        }
        switch driver.startMove(from: source, to: target, rate: rate, refusal: refusalToSend(call)) {
        case .success(let task): reply(.success(["TaskHandle": .string(QueueTaskHandle.text(of: task))]))
        case .failure(let fault): reply(.failure(Self.error(fault)))
        }
    }

    /// Checks the queues that messages return to, which are known only once the task reads the messages.
    private func refusalToSend(_ call: APICall) -> (Queue) -> String? {
        let (subject, context) = (call.caller.subject, call.conditionContext)
        return { [access, keys] queue in
            let (action, resource) = (QueueAction.sendMessage.name, Resolved(queue).resource)
            var request = AccessRequest(subject: subject, action: action, resource: resource, context: context)
            request.needsAllow = false
            guard case .denied(let text) = access.decide(request) else {
                return keys?.fault(of: queue.key, .send, by: KeyUser(subject, context))?.detail
            }
            return text
        }
    }

    func listMessageMoveTasks(_ call: APICall, _ reply: @escaping Reply) throws(AWSError) {
        let input = QueueInput(call.input)
        let source = try Self.key(ofARN: input.required("SourceArn"), in: call, member: "SourceArn")
        let limit = try input.integer("MaxResults", 1...10, "Must be between 1 and 10, if provided.")
        guard let queue = driver.queue(source) else { throw Self.noSuchResource("SourceArn") }
        try authorise(call, .listMessageMoveTasks, Resolved(queue))
        let tasks = driver.moves(from: source, limit: limit ?? 1)
        reply(.success(["Results": .array(tasks.map { .object(Self.json($0)) })]))
    }

    func cancelMessageMoveTask(_ call: APICall, _ reply: @escaping Reply) throws(AWSError) {
        guard let handle = QueueTaskHandle(try QueueInput(call.input).required("TaskHandle")) else {
            throw AWSError(.invalidParameterValue, "Value for parameter TaskHandle is invalid.")
        }
        let named = handle.sourceARN.flatMap { ARN($0) }.flatMap { QueueKey($0) }
        if handle.sourceARN != nil, named.flatMap(driver.queue) == nil { throw Self.noSuchResource("SourceArn") }
        let noSuchTask = AWSError(.queueResourceNotFound, "Task does not exist.")
        guard let task = driver.move(id: handle.id), let source = QueueKey(task.source), named ?? source == source
        else { throw noSuchTask }
        try authorise(call, .cancelMessageMoveTask, Resolved(source, in: driver))
        guard let cancelled = driver.cancelMove(id: handle.id) else { throw noSuchTask }
        reply(.success(["ApproximateNumberOfMessagesMoved": .integer(cancelled.moved)]))
    }

    private static func key(
        ofARN text: String,
        in call: APICall,
        member: String
    ) throws(AWSError) -> QueueKey {
        guard let key = ARN(text).flatMap({ QueueKey($0) }), key.region.utf8.elementsEqual(call.region.utf8) else {
            throw noSuchResource(member)
        }
        return key
    }

    private static func noSuchResource(_ member: String) -> AWSError {
        AWSError(
            .queueResourceNotFound,
            "The resource that you specified for the \(member) parameter doesn't exist."
        )
    }

    private static func error(_ fault: QueueMoveFault) -> AWSError {
        switch fault {
        case .noSuchSource: return noSuchResource("SourceArn")
        case .noSuchDestination: return noSuchResource("DestinationArn")
        case .sameQueue:
            return AWSError(.invalidParameterValue, "Source queue and destination queue must not be the same.")
        case .otherType:
            return AWSError(.invalidParameterValue, "Source queue and destination queue must be of the same type.")
        case .notDeadLetterQueue:
            return AWSError(.invalidParameterValue, "Source queue must be configured as a Dead Letter Queue.")
        case .alreadyRunning:
            return AWSError(
                .invalidParameterValue,
                "There is already a task running. Only one active task is allowed for a source queue arn at a given time."
            )
        case .tooManyTasks(let limit):
            return AWSError(.queueOverLimit, "As many as \(limit) message move tasks are running.")
        }
    }

    private static func json(_ task: QueueMoveTask) -> JSONObject {
        var members: JSONObject = [
            "Status": .string(task.status.rawValue),
            "SourceArn": .string(task.source.description),
            "ApproximateNumberOfMessagesMoved": .integer(task.moved),
            "ApproximateNumberOfMessagesToMove": .integer(task.toMove),
            "StartedTimestamp": .integer(task.startedAt.milliseconds),
        ]
        if task.status == .running { members["TaskHandle"] = .string(QueueTaskHandle.text(of: task)) }
        if let destination = task.destination { members["DestinationArn"] = .string(destination.description) }
        if let rate = task.rate { members["MaxNumberOfMessagesPerSecond"] = .integer(rate) }
        if let failure = task.failure { members["FailureReason"] = .string(failure) }
        return members
    }
}
