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
    private typealias Move = (destination: String?, rate: Int?)

    func moveOperations(_ sender: RemoteMoveDestination.Sender) -> [DeclaredOperation] {
        let source = Resolver<QueueKey>(["queue"]) { [self] call throws(AWSError) in
            let arn: String = try QueueInput(call.input).required("SourceArn")
            // No policy opens the tasks of a queue to another account, so it need not matter where that queue is.
            if let key = Self.key(arn, call), key.account != call.caller.account { return Resolved(key, in: driver) }
            return try queue(arn, in: "SourceArn", call)
        }
        let start = AWSOperation(
            "StartMessageMoveTask",
            on: source,
            audit: .change("SourceArn DestinationArn MaxNumberOfMessagesPerSecond -TaskHandle"),
            input: [WireMember("MaxNumberOfMessagesPerSecond", .literal)]
        ) { checker throws(AWSError) -> Move in
            let (input, reason) = (QueueInput(checker), "Must be between 1 and 500, if provided.")
            _ = try input.required("SourceArn")
            return (
                try input.string("DestinationArn"), try input.integer("MaxNumberOfMessagesPerSecond", 1...500, reason)
            )
        }
        let list = AWSOperation(
            "ListMessageMoveTasks",
            on: source,
            audit: .read,
            input: [.maximumResults],
            output: [WireMember("Results", as: "ListMessageMoveTasksResultEntry", .list(.structure([])))]
        ) { input throws(AWSError) -> Int in
            _ = try QueueInput(input).required("SourceArn")
            return try QueueInput(input).integer("MaxResults", 1...10, "Must be between 1 and 10, if provided.") ?? 1
        }
        return [
            start.requiring("sqs:ReceiveMessage", on: "queue", needsAllow: false) { $0.resource }
                .requiring("sqs:DeleteMessage", on: "queue", needsAllow: false) { $0.resource }
                .checking(.send)
                .inCallerCell(alsoIf: { Self.remoteDestination(of: $0, sender) != nil }) { request, send, respond in
                    guard let destination = Self.remoteDestination(of: request, sender) else {
                        return send(nil, respond)
                    }
                    destination.check { error in
                        guard let error else { return send([:], respond) }
                        respond(.failure(error.kind == .queueDoesNotExist ? Self.error(.noSuchDestination) : error))
                    }
                }
                .returning { [self] request throws(AWSError) in try startMove(request, sender) },
            list.returning { [driver] in
                ["Results": .array(driver.moves(from: $0.address, limit: $0.fields).map { .object(Self.json($0)) })]
            },
            AWSOperation("CancelMessageMoveTask", on: Resolver(["queue"], resolve: task), audit: .change("-TaskHandle"))
                .returning { [driver] request throws(AWSError) in
                    guard let cancelled = driver.cancelMove(id: request.address) else { throw Self.noSuchTask }
                    return ["ApproximateNumberOfMessagesMoved": .integer(cancelled.moved)]
                },
        ]
    }

    private static func remoteDestination(of request: Request<QueueKey, Move>, _ sender: RemoteMoveDestination.Sender)
        -> RemoteMoveDestination?
    {
        guard let key = request.fields.destination.flatMap({ Self.key($0, request.call) }),
            request.isOutOfReach(key.account)
        else { return nil }
        return RemoteMoveDestination(key: key, call: request.call, sender: sender)
    }

    private func startMove(_ request: Request<QueueKey, Move>, _ sender: RemoteMoveDestination.Sender) throws(AWSError)
        -> JSONObject
    {
        let (call, access, send) = (request.call, request.access, DeclaredAction.send.name)
        try checkKey(of: request.address, .receive, call)
        var target: QueueKey?
        var outlet: QueueMoveOutlet?
        // The note says that the other cell has checked the destination.
        if call.note != nil, let remote = Self.remoteDestination(of: request, sender) {
            target = remote.key
            outlet = remote.send
        } else if let arn = request.fields.destination {
            let destination = try queue(arn, in: "DestinationArn", call)
            try access.require(send, on: destination.resource)
            try checkKey(of: destination.address, .send, call)
            target = destination.address
        }
        // The queues that messages return to are known only once the task reads the messages, and a Deny may come
        // while it runs.
        let refusal = { [keys, user = call.keyUser] (home: Queue) -> String? in
            let access = access.forBackgroundStep
            var user = user
            user.work = access.work
            return access.denial(of: CausedAction(send, on: Resolved(home).resource, for: nil))
                ?? keys?.fault(of: home.key, .send, by: user)?.detail
        }
        let rate: Int? = request.fields.rate
        switch driver.startMove(from: request.address, to: target, rate: rate, outlet: outlet, refusal: refusal) {
        case .success(let task): return ["TaskHandle": .string(QueueTaskHandle.text(of: task))]
        case .failure(let fault): throw Self.error(fault)
        }
    }

    /// The task in `TaskHandle`, which policies see as its source queue.
    private func task(_ call: APICall) throws(AWSError) -> Resolved<MessageID> {
        guard let handle = QueueTaskHandle(try QueueInput(call.input).required("TaskHandle")) else {
            throw AWSError(.invalidParameterValue, "Value for parameter TaskHandle is invalid.")
        }
        let named = ARN(handle.sourceARN).flatMap { QueueKey($0) }
        if let named, named.account != call.caller.account {
            return Resolved<QueueKey>(named, in: driver).map { _ in handle.id }
        }
        if named.flatMap(driver.queue) == nil { throw Self.noSuchResource("SourceArn") }
        guard let task = driver.move(id: handle.id), let source = QueueKey(task.source), named == source
        else { throw Self.noSuchTask }
        return Resolved<QueueKey>(source, in: driver).map { _ in handle.id }
    }

    /// The queue with an ARN in the region of the call.
    private func queue(_ arn: String, in member: String, _ call: APICall) throws(AWSError) -> Resolved<QueueKey> {
        guard let queue = Self.key(arn, call).flatMap(driver.queue) else { throw Self.noSuchResource(member) }
        return Resolved(queue)
    }

    private static func key(_ arn: String, _ call: APICall) -> QueueKey? {
        guard let key = ARN(arn).flatMap({ QueueKey($0) }), key.region.utf8.elementsEqual(call.region.utf8) else {
            return nil
        }
        return key
    }

    private static let noSuchTask: AWSError = AWSError(.queueResourceNotFound, "Task does not exist.")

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
