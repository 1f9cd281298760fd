import EventModel
import SansIO
import StorePorts

/// A message move task as clients see it (spec: control §13.4).
public struct QueueMoveTask: Sendable, Equatable {
    /// The status of a task.
    public enum Status: String, Sendable {
        /// The task moves messages.
        case running = "RUNNING"
        /// No messages were left to move.
        case completed = "COMPLETED"
        /// The task was asked to stop and has not stopped yet.
        case cancelling = "CANCELLING"
        /// The task stopped on request.
        case cancelled = "CANCELLED"
        /// The task stopped because of a fault.
        case failed = "FAILED"
    }

    /// The id inside the task handle.
    public var id: MessageID
    /// The dead-letter queue.
    public var source: ARN
    /// The queue that gets the messages; nil for the queues that they came from.
    public var destination: ARN?
    /// The most messages per second, if limited.
    public var rate: Int?
    /// The task's status.
    public var status: Status
    /// Messages moved so far.
    public var moved: UInt64
    /// Messages to move at the start.
    public var toMove: UInt64
    /// Why the task failed.
    public var failure: String?
    /// When the task was started.
    public var startedAt: Timestamp
}

/// Why a message move task cannot be started.
public enum QueueMoveFault: Error, Sendable, Equatable {
    /// The source queue does not exist.
    case noSuchSource
    /// The destination queue does not exist.
    case noSuchDestination
    /// Only one of the queues is a FIFO queue.
    case otherType
    /// The destination is the source itself.
    case sameQueue
    /// No queue names the source as its dead-letter queue.
    case notDeadLetterQueue
    /// A task for this source is running.
    case alreadyRunning
    /// The limit of running tasks is reached.
    case tooManyTasks(limit: Int)
}

final class QueueMove {
    var task: QueueMoveTask
    let state: QueueState
    let destination: QueueState?
    var timer: TimerToken?
    /// Why the task may not send to a queue; nil if it may.
    var refusal: (Queue) -> String? = { _ in nil }
    /// Takes the messages instead of ``destination``.
    var outlet: QueueMoveOutlet?

    init(_ task: QueueMoveTask, from state: QueueState, to destination: QueueState?) {
        self.task = task
        self.state = state
        self.destination = destination
    }

    var isActive: Bool { task.status == .running || task.status == .cancelling }
}

/// Sends a message of a move task to a queue of another cell, and completes with the reason of a failure.
public typealias QueueMoveOutlet = (QueueMessageContent, @escaping (_ failure: String?) -> Void) -> Void

/// Messages of one step that go to the same queue.
struct QueueMoveGroup {
    var destination: QueueState
    var keys: [MessageKey]
    var messages: [QueueMessage]
}
