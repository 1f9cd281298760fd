import EventModel
import Glibc
import NIOCore
import SansIO
import Transport
import WorkerProtocol

/// One copy of a function's program, with the Runtime API of AWS Lambda that it speaks.
///
/// The program asks for an event, and the worker asks the node for one. The program reports the outcome, and the worker reports it to
/// the node before the program gets an answer. A program that ends is started again. Everything runs on one event loop.
///
/// With deployed code, the worker also asks while it has no program, and starts the one that the event needs.
final class FunctionWorker: HTTPRequestHandler {
    private struct Task {
        var id: String
        var wantsAnswer: Bool
        /// When the worker gives up to report the outcome.
        var limit: Timestamp
        var timer: TimerToken?
        var isReported = false
        var status: PlatformLines.Status = .success
        /// The invocation, while it waits for its program to start or to ask again.
        var pending: JSONObject?
    }

    private let job: FunctionJob
    private let node: FunctionNode
    /// Nil for a worker with a command.
    private let launcher: Launcher?
    private let peers: RuntimePeer.Finder
    /// What the program of deployed code was started with.
    private var current: Launch?
    /// Whether the program was killed to make room for another.
    private var isReplacing: Bool = false
    private let name: String
    private let eventLoop: any EventLoop
    private let clock: EventLoopClock
    /// Is told once that the worker has ended, with what made it give up, or nil.
    private var onEnd: ((String?) -> Void)?
    private var address = ""
    private var program: Program?
    /// The log of the program of deployed code.
    private var log: FunctionLog?
    /// The logs that have yet to send their last lines.
    private var openLogs: Int = 0
    /// All programs of a version write to one stream.
    private let streamParts: (day: String, id: String) = (
        String(CivilTime(Timestamp(milliseconds: ProgramOutput.now)).iso8601.prefix(10).map { $0 == "-" ? "/" : $0 }),
        Hexadecimal.text((0..<16).map { _ in UInt8.random(in: 0...255) })
    )
    /// The program's request for an event.
    private var asking: (any HTTPReply)?
    private var exchange: HTTPExchangeToken?
    private var task: Task?
    /// Whether the program could be started once.
    private var hasStarted = false
    /// Whether the program has asked for an event since it started.
    private var hasAsked = false
    private var isStopping = false
    /// Whether the node was told that the worker leaves, and whether it need not be waited for any more.
    private var (isLeaving, hasLeft) = (false, false)
    /// Why the worker has given up.
    private var reason: String?
    /// Whether the node has answered once.
    private var isKnown = false
    /// Requests to the node that failed in a row.
    private var failures = 0
    /// How often the program ended before it asked for an event.
    private var falseStarts = 0
    /// Runs while the program neither waits for an event nor handles one.
    private var watchdog: TimerToken?
    /// Doubles whenever it is exceeded, so that a program that is only slow starts in the end.
    private var initTimeout: Duration
    /// Only the first foreign client is reported, so that it cannot flood the output.
    private var hasReportedStranger: Bool = false

    private static let longestInitTimeout: Duration = .seconds(3_600)
    private static let wait = 20
    /// How long the node takes any outcome after the deadline.
    private static let grace = Duration.seconds(5)
    /// How long the worker tries to report an outcome in any case: as long as a node needs for a restart.
    private static let patience = Duration.seconds(60)
    /// How often an outcome is repeated while a refused session is being renewed.
    private static let maximumRefusals: Int = 20
    private static let longestPause = Duration.seconds(30)

    init(
        _ job: FunctionJob,
        node: FunctionNode,
        launcher: Launcher?,
        peers: RuntimePeer.Finder,
        name: String,
        eventLoop: any EventLoop,
        onEnd: @escaping (String?) -> Void
    ) {
        self.job = job
        initTimeout = job.initTimeout
        self.node = node
        self.launcher = launcher
        self.peers = peers
        self.name = name
        self.eventLoop = eventLoop
        self.onEnd = onEnd
        clock = EventLoopClock(eventLoop: eventLoop)
    }

    /// Starts the program. `port` is that of the Runtime API, whose requests come to this worker.
    func start(port: Int) {
        address = "127.0.0.1:\(port)"
        if launcher == nil { launch() } else { preload() }
    }

    private var timeout: Duration { current?.timeout ?? job.timeout }

    /// Ends the worker because of something that no further attempt can mend.
    private func giveUp(_ reason: String) {
        self.reason = reason
        (isStopping, isLeaving, hasLeft) = (true, true, true)
        forgetAsking()
        program?.signal(SIGKILL)
        endIfDone()
    }

    private func endIfDone(waitsForLogs: Bool = true) {
        guard hasLeft, program == nil else { return }
        guard openLogs == 0 || !waitsForLogs else {
            _ = clock.schedule(after: .seconds(2), for: .node) { [self] in endIfDone(waitsForLogs: false) }
            return
        }
        onEnd?(reason)
        onEnd = nil
    }

    private func identified(_ members: JSONObject = [:]) -> JSONObject {
        JSONObject([.init(key: "Worker", value: .string(name))] + members.members)
    }
}

/// The program.
extension FunctionWorker {
    private var endHandler: @Sendable (Program.End) -> Void {
        let bound = NIOLoopBound(self, eventLoop: eventLoop)
        return { [eventLoop] end in eventLoop.execute { bound.value.ended(end) } }
    }

    private func launch() {
        guard !isStopping else { return leave() }
        hasAsked = false
        var environment = job.environment
        environment["AWS_LAMBDA_RUNTIME_API"] = address
        do {
            if let workspace = job.workspace {
                program = try Program(
                    job.command,
                    environment: environment,
                    code: nil,
                    in: workspace,
                    onEnd: endHandler
                )
            } else {
                program = try Program(job.command, environment: environment, onEnd: endHandler)
            }
            hasStarted = true
            resetWatchdog()
        } catch {
            guard hasStarted else { return giveUp("\(error)") }
            // The program may be about to be replaced, or the host may be short of memory.
            falseStarts += 1
            job.say("\(error)")
            _ = clock.schedule(after: Self.pause(after: falseStarts), for: .node) { [self] in launch() }
        }
    }

    /// Kills the program unless it asks for an event in time. Call it when the program, its request or its event has changed.
    private func resetWatchdog() {
        watchdog.take().map(clock.cancel)
        guard program != nil, asking == nil, task == nil, !isStopping else { return }
        let limit = hasAsked ? timeout : initTimeout
        watchdog = clock.schedule(after: limit, for: .node) { [self] in
            watchdog = nil
            let step = hasAsked ? "ask for the next event" : "initialize"
            job.say("the program did not \(step) within \(limit.components.seconds) s and is killed")
            if !hasAsked { initTimeout = min(limit * 2, Self.longestInitTimeout) }
            program?.signal(SIGKILL)
        }
    }

    private func ended(_ how: Program.End) {
        (program, current) = (nil, nil)
        asking.take().map(withdraw)
        forgetAsking()
        let wasReplaced = isReplacing
        isReplacing = false
        if wasReplaced { log.take()?.programEnded() }
        if wasReplaced, !isLeaving, let task, task.pending != nil { return load(for: task.id) }
        if let task, !task.isReported {
            let text = "RequestId: \(task.id) Error: Runtime exited with error: \(how)"
            fail("Runtime.ExitError", text)
        }
        log.take()?.programEnded()
        guard !isStopping else {
            if task == nil { leave() }
            return endIfDone()
        }
        guard launcher == nil else {
            job.say("the program ended (\(how)) and starts again with the next event")
            return ask()
        }
        falseStarts = hasAsked ? 0 : falseStarts + 1
        let pause = hasAsked ? .zero : Self.pause(after: falseStarts)
        job.say("the program ended (\(how)) and starts again" + (hasAsked ? "" : " in \(pause.milliseconds) ms"))
        _ = clock.schedule(after: pause, for: .node) { [self] in launch() }
    }

    private static func pause(after count: Int) -> Duration {
        min(longestPause, .milliseconds(250 << Int64(min(count, 10))))
    }

    /// Stops because of a failure, unless the worker is stopping anyway.
    func stop(because failure: String) {
        guard !isStopping else { return }
        reason = failure
        stop(atOnce: false)
    }

    /// Takes no further event, lets the program finish the one that it runs, and ends it.
    func stop(atOnce: Bool) {
        isStopping = true
        if task == nil || atOnce { leave() }
        if atOnce { program?.signal(SIGKILL) }
    }

    private func leave() {
        guard !isLeaving else { return }
        isLeaving = true
        forgetAsking()
        program?.signal(SIGTERM)
        _ = clock.schedule(after: .seconds(2), for: .node) { [self] in program?.signal(SIGKILL) }
        // The node then knows at once that it need not wait for this worker.
        node.call("leave", identified(), timeout: .seconds(2)) { [self] _ in
            hasLeft = true
            endIfDone()
        }
    }
}

/// Deployed code.
extension FunctionWorker {
    /// Loads `$LATEST` before the first event, so that a worker without the permissions or the runtime takes none.
    private func preload() {
        guard !isStopping else { return }
        launcher?.prepare(FunctionVersion.latest) { [self] result in
            guard !isStopping else { return }
            guard case .failure(let failure) = result else { return ask() }
            guard !failure.isPermanent else {
                let advice = failure.status == 404 ? ". Create it, or name a program behind --." : ""
                return giveUp("cannot load the function: \(failure)\(advice)")
            }
            failures += 1
            if failures == 1 { job.say("no code from the node: \(failure)") }
            node.retry(after: Self.pause(after: failures)) { [self] in preload() }
        }
    }

    private func replaceProgram(for invocation: JSONObject, id: String) {
        var task = Task(id: id, wantsAnswer: false, limit: clock.now + job.initTimeout, pending: invocation)
        task.timer = clock.schedule(after: job.initTimeout, for: .node) { [self] in
            let seconds = job.initTimeout.components.seconds
            failStart(
                FunctionError.timeout,
                "the code was not loaded and initialized within \(seconds) s (--init-timeout)"
            )
        }
        self.task = task
        guard let program else { return load(for: id) }
        isReplacing = true
        program.signal(SIGKILL)
    }

    private func needsProgram(for id: String) -> Bool {
        task?.id == id && task?.pending != nil && program == nil && !isLeaving
    }

    private func load(for id: String, refusals: Int = 0) {
        guard needsProgram(for: id) else { return }
        guard let version = task?.pending?["Version"]?.string else {
            return failStart("ResourceNotFoundException", "the function, version or alias was deleted")
        }
        launcher?.prepare(version) { [self] result in
            // A later attempt of the same event may need another version.
            guard needsProgram(for: id), task?.pending?["Version"]?.string == version else { return }
            switch result {
            case .success(let launch):
                do { try start(launch) } catch { failStart("Runtime.InvalidEntrypoint", "\(error)") }
            case .failure(let failure):
                let awaitsRenewal = node.renews(after: failure) && refusals < Self.maximumRefusals
                guard !failure.isPermanent || awaitsRenewal else {
                    return failStart("Runtime.LaunchError", "\(failure)")
                }
                node.retry(after: .milliseconds(500)) { [self] in
                    load(for: id, refusals: refusals + (awaitsRenewal ? 1 : 0))
                }
            }
        }
    }

    private func start(_ launch: Launch) throws {
        var environment = launch.environment
        environment["AWS_LAMBDA_RUNTIME_API"] = address
        if let group = launch.logGroup {
            let stream = "\(streamParts.day)/[\(launch.version)]\(streamParts.id)"
            environment["AWS_LAMBDA_LOG_GROUP_NAME"] = group
            environment["AWS_LAMBDA_LOG_STREAM_NAME"] = stream
            environment[OutputLines.variable] = "1"
            log = try FunctionLog(launch, stream: stream, node: node, clock: clock, say: job.say)
            openLogs += 1
        }
        defer {
            log?.start { [self] in
                openLogs -= 1
                endIfDone()
            }
            if program == nil { log.take()?.programEnded() }
        }
        program = try Program(
            launch.command,
            environment: environment,
            code: launch.folder,
            in: launch.workspace,
            output: log?.output.files ?? Program.ownOutput,
            onEnd: endHandler
        )
        (current, hasAsked) = (launch, false)
    }

    private func failStart(_ type: String, _ reason: String) {
        job.say("request \(task?.id ?? "") fails: \(reason)")
        fail(type, reason)
        program?.signal(SIGKILL)
    }
}

/// The events.
extension FunctionWorker {
    private func forgetAsking() {
        asking = nil
        if let exchange { node.cancel(exchange) }
        exchange = nil
        resetWatchdog()
    }

    /// Asks the node for an event, if the program wants one.
    private func ask() {
        guard asking != nil || (launcher != nil && program == nil), task == nil, exchange == nil, !isStopping else {
            return
        }
        // The first response names the other members of the cell, so it must not wait for an event.
        let wait = isKnown ? Self.wait : 0
        var request = identified([
            "TimeoutSeconds": .integer(job.timeout.components.seconds), "WaitSeconds": .integer(wait),
        ])
        request["Handler"] = job.handler.map(JSONValue.string)
        let ready = current.flatMap { $0.isFresh(at: clock.now) ? $0.id : nil }
        request["Ready"] = ready.map(JSONValue.string)
        if launcher != nil { request["StartSeconds"] = .integer(job.initTimeout.components.seconds) }
        exchange = node.call("next", request, timeout: .seconds(Self.wait + 10)) { [self] result in
            exchange = nil
            switch result {
            case .success(let invocation):
                if failures > 0 { job.say("the node responds again") }
                (isKnown, failures) = (true, 0)
                guard let id = invocation["RequestId"]?.string else { return ask() }
                let isReady = launcher == nil || (ready != nil && ready == invocation["LaunchId"]?.string)
                if isReady { begin(invocation) } else { replaceProgram(for: invocation, id: id) }
            case .failure(let failure):
                if failure.isPermanent, !isKnown { return giveUp("the node refuses the worker: \(failure)") }
                failures += 1
                if failures == 1 { job.say("no event from the node: \(failure)") }
                node.retry(after: Self.pause(after: failures)) { [self] in ask() }
            }
        }
    }

    private func begin(_ invocation: JSONObject) {
        guard let id = invocation["RequestId"]?.string else { return }
        let deadline = clock.now + timeout
        var task = Task(
            id: id,
            wantsAnswer: invocation["WantsAnswer"]?.bool ?? false,
            limit: deadline + Self.grace
        )
        task.timer = clock.schedule(after: timeout, for: .node) { [self] in timeOut(id) }
        guard let asking = asking.take() else {
            task.pending = invocation
            self.task = task
            return resetWatchdog()
        }
        self.task = task
        log?.noteStart(of: id)
        let fields = RuntimeFields(invocation, id: id, deadline: deadline)
        asking.send(HTTPResponse(status: 200, headers: fields.list, body: fields.payload))
    }

    private func timeOut(_ id: String) {
        guard task?.id == id, task?.isReported == false else { return }
        let seconds = timeout.components.seconds
        job.say("request \(id) took longer than \(seconds) s; the program is ended")
        fail(FunctionError.timeout, "RequestId: \(id) Error: Task timed out after \(seconds).00 seconds")
        program?.signal(SIGKILL)
    }

    private func fail(_ type: String, _ message: String) {
        if !isReplacing { log?.noteFailure(message, of: task?.id ?? "") }
        task?.status = type == FunctionError.timeout ? .timeout : .error(type: type)
        let error: JSONObject = ["errorType": .string(type), "errorMessage": .string(message)]
        report(["Error": .string(JSONValue.object(error).text)]) {}
    }

    /// Reports the outcome of the present event until the node has it, and then runs `done`.
    private func report(_ outcome: JSONObject, result: [UInt8]? = nil, refusals: Int = 0, done: @escaping () -> Void) {
        guard var task else { return done() }
        if !task.isReported {
            task.limit = max(task.limit, clock.now + Self.patience)
            if !isReplacing { log?.noteEnd(of: task.id, task.status, program: program) }
        }
        (task.isReported, task.pending) = (true, nil)
        task.timer.map(clock.cancel)
        self.task = task
        var request = identified(["RequestId": .string(task.id)])
        request.members += outcome.members
        node.call(result == nil ? "outcome" : "result", request, payload: result) { [self] response in
            if case .failure(let failure) = response {
                if failure.status == 413, outcome["Error"] == nil {
                    let error: JSONObject = [
                        "errorType": "Function.ResponseSizeTooLarge",
                        "errorMessage": "The response is longer than the node takes (http.maximumBodyBytes).",
                    ]
                    return report(["Error": .string(JSONValue.object(error).text)], done: done)
                }
                let awaitsRenewal = node.renews(after: failure) && refusals < Self.maximumRefusals
                if !failure.isPermanent || awaitsRenewal, clock.now < task.limit {
                    node.retry(after: .milliseconds(500)) { [self] in
                        report(outcome, result: result, refusals: refusals + (awaitsRenewal ? 1 : 0), done: done)
                    }
                    return
                }
                job.say("the outcome of request \(task.id) is lost: \(failure)")
            }
            self.task = nil
            resetWatchdog()
            done()
            if isStopping { leave() } else { ask() }
        }
    }
}

/// The Runtime API.
extension FunctionWorker {
    private static let prefix = "/2018-06-01/runtime/"

    func handle(_ request: HTTPRequest, _ reply: any HTTPReply) {
        guard let connection = reply.carrier, admits(connection) else {
            reply.carrier?.endSoon()
            return refuse(403, "AccessDenied", "This Runtime API belongs to another program.", reply)
        }
        guard request.target.hasPrefix(Self.prefix) else { return refuse(404, "NotFound", request.target, reply) }
        if !hasAsked, let current, let field = request.headers.first(where: { $0.name == "busbar-interpreter" }) {
            launcher?.note(interpreter: field.value, of: current)
        }
        let path = request.target.dropFirst(Self.prefix.count).split(separator: "/")
        switch (request.method, path.first, path.last) {
        case ("GET", "invocation", "next") where path.count == 2: next(reply)
        case ("POST", "invocation", "response") where path.count == 3: take(request, path[1], isError: false, reply)
        case ("POST", "invocation", "error") where path.count == 3: take(request, path[1], isError: true, reply)
        case ("POST", "init", "error"):
            job.say("the program cannot begin: \(FunctionError(request.body))")
            accept(reply)
            guard task?.pending != nil, !isReplacing else { return }
            let type: String = FunctionError(request.body).type
            task?.status = .error(type: type.isEmpty ? "Runtime.Unknown" : type)
            report(["Error": .string(String(decoding: request.body.prefix(256 << 10), as: UTF8.self))]) {}
            program?.signal(SIGKILL)
        default: refuse(404, "NotFound", request.target, reply)
        }
    }

    /// Checks each connection once for each program.
    private func admits(_ connection: any HTTPConnection) -> Bool {
        guard let program else { return false }
        if connection.claim === program { return true }
        guard let peer = peers.peer(of: connection) else { return false }
        guard job.allowedUsers.contains(peer.user) || program.admits(peer) else {
            let advice: String = job.workspace == nil ? ". If it is the program's container, pass --allow-user" : ""
            if !hasReportedStranger {
                job.say("the Runtime API refused a foreign process of user \(peer.user)\(advice)")
            }
            hasReportedStranger = true
            return false
        }
        connection.claim = program
        return true
    }

    private func next(_ reply: any HTTPReply) {
        if isReplacing { return withdraw(reply) }
        if let invocation = task?.pending {
            task?.timer.map(clock.cancel)
            (asking, hasAsked) = (reply, true)
            // If this call is lost, the node only takes longer to notice that the worker has vanished.
            var request = identified(["TimeoutSeconds": .integer(timeout.components.seconds)])
            request["RequestId"] = invocation["RequestId"]
            node.call("begin", request) { _ in }
            return begin(invocation)
        }
        guard task == nil || task?.isReported == true else {
            return refuse(403, "InvalidStateTransition", "The program runs an event already.", reply)
        }
        if isStopping { return leave() }
        hasAsked = true
        // A program that asks anew has given up its earlier request.
        let former = asking
        asking = reply
        resetWatchdog()
        if let former { withdraw(former) }
        let end = { [self, weak reply] in
            guard let reply, asking === reply else { return }
            // The request to the node goes on: the node may have given it an event already, which a cancellation would lose.
            asking = nil
            resetWatchdog()
            withdraw(reply)
        }
        reply.onCancel = end
        // Such a program does not read the response, so its event waits for its next request.
        reply.onClientEnd = end
        ask()
    }

    private func withdraw(_ reply: any HTTPReply) {
        refuse(403, "InvalidStateTransition", "The program does not wait for this response any more.", reply)
    }

    private func take(_ request: HTTPRequest, _ id: Substring, isError: Bool, _ reply: any HTTPReply) {
        guard let task, task.id == id, !task.isReported, task.pending == nil else {
            return refuse(400, "InvalidRequestID", "The program does not run the request \(id).", reply)
        }
        if case .bodyTooLarge(let limit)? = request.fault {
            let text = "Response payload size exceeded maximum allowed payload size (\(limit) bytes)."
            fail("Function.ResponseSizeTooLarge", text)
            return refuse(413, "RequestEntityTooLarge", text, reply)
        }
        if !isError || request.body.isEmpty, let error = RuntimeFailure.document(in: request) {
            return report(["Error": .string(error)]) { [self] in accept(reply) }
        }
        if !isError, task.wantsAnswer { return report([:], result: request.body) { [self] in accept(reply) } }
        // What nobody waits for need not travel.
        let text = isError ? String(decoding: request.body, as: UTF8.self) : ""
        report([isError ? "Error" : "Answer": .string(text)]) { [self] in accept(reply) }
    }

    private func accept(_ reply: any HTTPReply) {
        let type = HTTPField("content-type", "application/json")
        reply.send(HTTPResponse(status: 202, headers: [type], body: Array(#"{"status":"OK"}"#.utf8)))
    }

    private func refuse(_ status: Int, _ type: String, _ text: String, _ reply: any HTTPReply) {
        let error: JSONObject = ["errorType": .string(type), "errorMessage": .string(text)]
        let field = HTTPField("content-type", "application/json")
        reply.send(HTTPResponse(status: status, headers: [field], body: JSONValue.object(error).bytes))
    }
}
