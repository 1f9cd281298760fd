import Router

/// One event for a function, on its way to a worker.
public struct Invocation: Sendable, Equatable {
    /// The function as the target or the caller names it.
    public var function: FunctionReference
    /// The id that the function sees; all attempts of a delivery have the same.
    public var requestID: String
    /// The event.
    public var payload: ArraySlice<UInt8>
    /// The trace header, or empty.
    public var traceHeader = ""
    /// `X-Amz-Client-Context` of the caller, or nil.
    public var clientContext: String?
    /// Whether somebody waits for what the function returns.
    public var wantsAnswer = false
    /// The version to which the qualifier led when the invocation was taken; nil for a function without code.
    package var version: String?
    /// Whether the payload comes from a bus, a queue, a schedule or a pipe with a tenant's key.
    package var isUnderKey: Bool = false
    /// The key that goes on governing the results of an asynchronous invocation.
    var sourceKey: SourceKey?

    /// Creates an invocation that nobody waits for.
    public init(_ function: FunctionReference, requestID: String, payload: ArraySlice<UInt8>) {
        self.function = function
        self.requestID = requestID
        self.payload = payload
    }

    /// What the invocation counts for in the memory.
    var size: Int { max(Self.smallestSize, payload.count) }

    /// What an invocation with a small payload counts for.
    static let smallestSize = 1_024
}

/// What became of an invocation.
public enum InvocationOutcome: Sendable, Equatable {
    /// The function returned this; empty unless the invocation wants the answer.
    case succeeded([UInt8])
    /// The function failed: it threw an error, ended or took too long. The bytes are the error as JSON.
    case failed([UInt8])
    /// The worker took the invocation and was not heard of again.
    case lost
    /// No worker took the invocation.
    case returned(InvocationRefusal)
}

/// Why no worker takes an invocation now.
public enum InvocationRefusal: Error, Sendable, Equatable {
    /// No worker runs the function.
    case noWorker
    /// All workers are busy, and as much waits as may wait.
    case noRoom
    /// The account is moving to another cell.
    case moving
}

/// A worker that asks for an invocation. Each runs one at a time.
public struct WorkerRequest: Sendable, Equatable {
    /// The function that the worker runs.
    public var function: FunctionAddress
    /// The worker's own name, which no other worker of the function has.
    public var worker: String
    /// How long the function may take for an event.
    public var timeout: Duration
    /// How long to wait for an invocation.
    public var wait: Duration
    /// The handler, as GetFunction shows it; nil for none.
    public var handler: String?
    /// Whether the worker runs the deployed code. ``timeout`` is then the time that it may take to start another version.
    package var runsDeployment: Bool = false
    /// The ``FunctionWorkers/launchID(_:_:)`` of the program that such a worker has ready.
    package var ready: String?
    /// Whether the node itself is the worker, which needs no authorization.
    package var isInNode: Bool = false

    /// Creates a request.
    public init(_ function: FunctionAddress, worker: String, timeout: Duration, wait: Duration, handler: String? = nil)
    {
        self.function = function
        self.worker = worker
        self.timeout = timeout
        self.wait = wait
        self.handler = handler
    }
}

/// Names one request of a worker for ``FunctionWorkers/cancel(_:)``.
public struct WorkerToken: Hashable, Sendable {
    let function: FunctionAddress
    let number: UInt64
}

/// The workers of a function.
public struct WorkerSummary: Sendable, Equatable {
    /// Workers that wait for an event.
    public var idle = 0
    /// Workers that run an event.
    public var running = 0
    /// Events in memory that wait for a worker.
    public var waiting = 0
    /// The time limit that a worker stated last; nil before the first.
    public var timeout: Duration?
    /// The handler that a worker stated last.
    public var handler: String?
}

/// The settings of ``FunctionWorkers``.
public struct WorkerSettings: Sendable {
    /// Bytes of all invocations in memory. Default 64 MB.
    public var totalBytes = 64 << 20
    /// Bytes of an account's invocations in memory. Default 16 MB.
    public var accountBytes = 16 << 20
    /// Workers of an account. Default 1,000.
    public var workersPerAccount = 1_000
    /// How long after the deadline the outcome of an invocation may come. Default 5 s.
    public var grace = Duration.seconds(5)
    /// How long a function counts as served after a worker was heard of. Default 10 s.
    public var patience = Duration.seconds(10)
    /// How long an invocation waits in memory for a busy worker. Default 60 s.
    public var longestWait = Duration.seconds(60)
    /// How long a success counts that comes when the invocation is not known any more, or not yet again. Default 15 min, more
    /// than the longest pause between two attempts.
    public var memory = Duration.seconds(900)
    /// How many of them are kept for an account. Default 1,000.
    public var finishedPerAccount = 1_000

    /// The defaults.
    public init() {}
}
