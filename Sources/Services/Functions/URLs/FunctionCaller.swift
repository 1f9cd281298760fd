import EventModel
import RetryControl
import Router
import SansIO

/// A function that the configuration gives an HTTP URL: AWS's Runtime Interface Emulator, or a service of one's own.
public struct FunctionURL: Sendable, Equatable {
    /// The function.
    public var function: FunctionAddress
    /// Where its events are posted.
    public var url: String
    /// How long an answer may take.
    public var timeout: Duration
    /// How many events are posted at the same time.
    public var concurrency: Int

    /// Creates a function with a valid URL.
    public init(_ function: FunctionAddress, url: String, timeout: Duration = .seconds(60), concurrency: Int = 1) {
        self.function = function
        self.url = url
        self.timeout = timeout
        self.concurrency = concurrency
    }
}

/// Runs the functions that have an HTTP URL: workers within the node that post each event and report the answer.
///
/// While a service is down, its workers pause. Then one of them tries first, and the others follow step by step.
public final class FunctionCaller {
    private final class Worker {
        let name: String
        /// Its last request for an event.
        var request: WorkerToken?
        /// How many pauses of the service had begun before that request.
        var round = 0

        init(_ name: String) { self.name = name }
    }

    /// The service behind a URL, with the workers that call it.
    private final class Service {
        let function: FunctionURL
        var owner: WorkOwner { .account(function.function.account) }
        let workers: [Worker]
        /// The workers that neither ask for an event nor have one.
        var resting: [Worker]
        /// How many workers may ask for an event or have one.
        var limit: Int
        /// How many do, without those that began before the last pause: their calls may take long.
        var busy = 0
        /// Whether the limit was raised within the last second.
        var hasGrown = false
        /// Failures in a row, without those of events that had failed before.
        var failures = 0
        /// The events that have failed.
        var failed = RecentKeys<String>(lifetime: .seconds(86_400), limit: 10_000)
        /// How many pauses have begun.
        var round = 0
        /// How many of them are not over.
        var pauses = 0
        var pace: RecoveryPace
        /// Whether the workers wait for the pace.
        var isHeld = false

        init(_ function: FunctionURL, now: Timestamp) {
            self.function = function
            pace = RecoveryPace(now: now)
            workers = (0..<function.concurrency).map { Worker("url/\($0)") }
            resting = workers
            limit = function.concurrency
        }
    }

    /// What the end of a call tells of the service.
    private enum Sign {
        /// The function has run, whatever came of it.
        case works
        /// The call failed, perhaps because of its event.
        case hasFailed
        /// The service has refused the call without reading it. A server that ends a connection does so with its last requests.
        case hasRefused
        /// No event can succeed now. The service may ask for a pause.
        case isDown(pause: Duration = .zero)
    }

    private let functions: FunctionCatalog
    private var router: EventRouter { functions.router }
    private let client: any HTTPClientPort
    private var clock: any ClockPort { router.clock }
    /// A request for an event is repeated anyway.
    private static let wait = Duration.seconds(3_600)
    /// The most that a function of AWS may return.
    private static let maximumAnswerBytes = 6_291_556
    /// So many failures in a row are not due to single events.
    private static let patience = 5
    /// The pauses of a service that asks for none.
    private static let backoff = RetryBackoff(base: .seconds(1), cap: .seconds(60))
    /// The longest pause that a service can ask for.
    private static let longestPause = Duration.seconds(600)
    /// How long a call holds up those that are to follow it.
    private static let longestTrial = Duration.seconds(90)

    /// Creates a caller.
    ///
    /// - Parameters:
    ///   - functions: the functions of the cell.
    ///   - client: connects to the URLs, which the operator has chosen.
    public init(functions: FunctionCatalog, client: any HTTPClientPort) {
        self.functions = functions
        self.client = client
    }

    /// Starts to run functions. The router must have started.
    public func start(_ functions: [FunctionURL]) {
        for function in functions { goOn(Service(function, now: clock.now)) }
    }

    /// Has as many workers ask for events as may.
    private func goOn(_ service: Service) {
        while service.pauses == 0, !service.isHeld, service.busy < service.limit, !service.resting.isEmpty {
            if case .wait(let until) = service.pace.take(now: clock.now) { return hold(service, until: until) }
            let worker = service.resting.removeLast()
            service.busy += 1
            worker.round = service.round
            ask(worker, of: service)
        }
    }

    private func hold(_ service: Service, until time: Timestamp) {
        service.isHeld = true
        _ = clock.schedule(after: max(.milliseconds(1), time - clock.now), for: service.owner) { [self] in
            service.isHeld = false
            goOn(service)
        }
    }

    private func ask(_ worker: Worker, of service: Service) {
        let function = service.function
        // The account may be in another cell now. What the store had of it would keep it from returning.
        guard router.catalog.state.accounts.contains(function.function.account) else {
            return end(worker, of: service, after: .seconds(10))
        }
        self.functions.ensureFunction(function.function) { _ in }
        var request = WorkerRequest(
            function.function,
            worker: worker.name,
            timeout: function.timeout,
            wait: Self.wait
        )
        request.isInNode = true
        worker.request = functions.workers.next(request) { [self] invocation in
            if let invocation {
                clock.turns.run(for: service.owner, as: "function URL") { post(invocation, by: worker, of: service) }
            } else {
                end(worker, of: service, after: .seconds(1))
            }
        }
        if worker.request == nil { end(worker, of: service, after: .seconds(10)) }
    }

    /// Ends what a worker does, so that it can ask for the next event.
    private func end(_ worker: Worker, of service: Service) {
        if worker.round == service.round { service.busy -= 1 }
        service.resting.append(worker)
        goOn(service)
    }

    private func end(_ worker: Worker, of service: Service, after delay: Duration) {
        _ = clock.schedule(after: delay, for: service.owner) { [self] in end(worker, of: service) }
    }

    private func post(_ invocation: Invocation, by worker: Worker, of service: Service) {
        var headers = [
            HTTPField("content-type", "application/json"), HTTPField("x-amzn-requestid", invocation.requestID),
        ]
        let trace = invocation.traceHeader
        if !trace.isEmpty, trace.utf8.allSatisfy({ (0x20..<0x7F).contains($0) }) {
            headers.append(HTTPField("x-amzn-trace-id", trace))
        }
        let function = service.function
        guard
            var request = HTTPClientRequest(
                method: "POST",
                url: function.url,
                headers: headers,
                body: Array(invocation.payload)
            )
        else { preconditionFailure("the configuration has checked the URL") }
        request.caller = HTTPCaller(account: function.function.account.number, number: 1)
        let trial = limitTrial(of: worker, service)
        client.send(
            request,
            timeout: function.timeout,
            maximumResponseBytes: Self.maximumAnswerBytes
        ) { [self] result in
            if let trial { clock.cancel(trial) }
            // Before the report, which can bring the next event to another worker at once.
            note(result, of: invocation.requestID, to: request.authority, by: worker, of: service)
            let outcome = Self.outcome(of: result, from: request)
            _ = functions.workers.report(
                outcome,
                of: invocation.requestID,
                by: worker.name,
                function: function.function
            )
            end(worker, of: service)
        }
    }

    private static func outcome(
        of result: Result<HTTPResponse, HTTPClientFailure>,
        from request: HTTPClientRequest
    ) -> InvocationOutcome {
        switch result {
        // Nobody has the event, also if the time was up before there was a connection.
        case .failure(let failure) where !failure.mayHaveArrived:
            return .returned(.noWorker)
        case .failure(let failure):
            let type = failure.kind == .timedOut ? FunctionError.timeout : "Runtime.ExitError"
            return error(type, "\(request.authority): \(failure.message)")
        case .success(let response) where (200..<300).contains(response.status):
            return response.hasFunctionFailed ? .failed(response.functionError) : .succeeded(response.body)
        case .success(let response):
            let text = String(decoding: response.body.prefix(500), as: UTF8.self)
            let status = "\(request.authority) responded with status \(response.status)"
            return error("HTTP.\(response.status)", text.isEmpty ? status : "\(status): \(text)")
        }
    }

    private static func error(_ type: String, _ message: String) -> InvocationOutcome {
        .failed(JSONValue.object(["errorType": .string(type), "errorMessage": .string(message)]).bytes)
    }
}

/// Pauses.
extension FunctionCaller {
    /// Notes what the end of a call tells of the service. A call from before the last pause tells nothing new, unless the service
    /// asks for a pause.
    private func note(
        _ result: Result<HTTPResponse, HTTPClientFailure>,
        of event: String,
        to authority: String,
        by worker: Worker,
        of service: Service
    ) {
        let isNew = worker.round == service.round
        let sign = sign(of: result)
        if case .works = sign { return isNew ? noteWorks(service) : () }
        let reason =
            switch result {
            case .success(let response): "\(authority) responded with status \(response.status)"
            case .failure(let failure): "\(authority): \(failure.message)"
            }
        switch sign {
        case .works: break
        case .hasFailed:
            guard isNew, service.failed.insert(event, now: clock.now) else { return }
            // The pauses do not grow. Otherwise, a hundred events that always fail would hold up the others for more than an hour.
            service.failures = min(service.failures + 1, Self.patience)
            if service.failures >= Self.patience { pause(service, because: reason) }
        case .hasRefused:
            guard isNew else { return }
            service.failures += 1
            if service.failures >= Self.patience { pause(service, because: reason) }
        case .isDown(let pause):
            if isNew { service.failures = max(service.failures + 1, Self.patience) }
            if isNew || pause > .zero { self.pause(service, for: pause, because: reason) }
        }
    }

    private func noteWorks(_ service: Service) {
        functions.workers.note(urlFailure: nil, of: service.function.function)
        service.failures = 0
        service.pace.noteAnswer(now: clock.now)
        grow(service)
    }

    private func sign(of result: Result<HTTPResponse, HTTPClientFailure>) -> Sign {
        switch result {
        case .success(let response): sign(of: response)
        case .failure(let failure) where !failure.mayHaveArrived: failure.kind == .reset ? .hasRefused : .isDown()
        case .failure(let failure): failure.status.map { sign(of: HTTPResponse(status: $0)) } ?? .hasFailed
        }
    }

    private func sign(of response: HTTPResponse) -> Sign {
        guard response.status == 429 || response.status >= 500 else { return .works }
        if case .wait(let pause)? = RetryAfter.read(response, now: clock.wall) {
            return .isDown(pause: min(pause, Self.longestPause))
        }
        switch response.status {
        case 429, 503: return .isDown()
        // A proxy answers so when the service is gone, but also when one event makes it crash or hang.
        case 502, 504: return .hasFailed
        default: return .works
        }
    }

    /// Has the workers of a service ask for no event for a while, and then for one at first. Meanwhile, the function counts as one
    /// without a worker: its events wait untouched.
    private func pause(_ service: Service, for duration: Duration = .zero, because reason: String) {
        functions.workers.note(urlFailure: reason, of: service.function.function)
        if !service.pace.isDown {
            service.pace.beginOutage(now: clock.now)
            router.context.notice(.functionPaused(function: service.function.function.arn, reason: reason))
        }
        service.round += 1
        service.pauses += 1
        service.busy = 0
        service.limit = 1
        for worker in service.workers {
            if let request = worker.request { functions.workers.endWait(request) }
        }
        let own = Self.backoff.ceiling(beforeRetry: service.failures - Self.patience + 1)
        _ = clock.schedule(after: max(own, duration), for: service.owner) { [self] in
            service.pauses -= 1
            goOn(service)
        }
    }

    /// Lets others follow a call if it takes long; nil when nobody waits for it.
    private func limitTrial(of worker: Worker, _ service: Service) -> TimerToken? {
        guard service.limit < service.function.concurrency else { return nil }
        return clock.schedule(after: Self.longestTrial, for: service.owner) { [self] in
            guard worker.round == service.round else { return }
            grow(service)
            goOn(service)
        }
    }

    /// Lets twice as many workers ask for events, at most once a second.
    private func grow(_ service: Service) {
        guard !service.hasGrown, service.limit < service.function.concurrency else { return }
        service.limit = min(2 * service.limit, service.function.concurrency)
        service.hasGrown = true
        _ = clock.schedule(after: .seconds(1), for: service.owner) { service.hasGrown = false }
    }
}

/// Answers of AWS's Runtime Interface Emulator. It has status 200 and no header for a function that fails.
extension HTTPResponse {
    private static let timeoutText = "Task timed out after "

    fileprivate var hasFunctionFailed: Bool {
        if headers.contains(where: { $0.name == "x-amz-function-error" }) || hasTimedOut { return true }
        guard body.first == UInt8(ascii: "{") else { return false }
        // A result can have millions of values, so no tree is built.
        var reader: JSONReader = JSONReader(body)
        var hasType: Bool = false
        var hasMessage: Bool = false
        do throws(JSONError) {
            _ = try reader.next()
            while case let key = try reader.next(), key.kind == .key {
                let value: JSONToken = try reader.next()
                let name: TextKey = TextKey(JSONStrings.text(body, key))
                if name == "errorType" { hasType = value.kind == .string }
                if name == "errorMessage" { hasMessage = value.kind == .string }
                try reader.skip(value)
            }
            return try reader.next().kind == .end && hasType && hasMessage
        } catch {
            // Any other text is a result.
            return false
        }
    }

    private var hasTimedOut: Bool { body.starts(with: Self.timeoutText.utf8) }

    fileprivate var functionError: [UInt8] {
        guard hasTimedOut else { return body }
        let text = String(decoding: body.prefix(100), as: UTF8.self)
        return JSONValue.object(["errorType": .string(FunctionError.timeout), "errorMessage": .string(text)]).bytes
    }
}
