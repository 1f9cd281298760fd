import Delivery
import EventModel
import Router
import SansIO
import StorePorts

/// Sends the stored results of one ``ResultKind`` to their destination, as the function's role.
///
/// Each attempt uses the present settings, so that a redrive after a repair reaches the right destination.
final class ResultOutlet {
    private struct Route {
        let destination: String
        let role: String
        let sender: PipeSender
    }

    private let kind: ResultKind
    private let function: FunctionAddress
    private let queues: InvocationQueues
    /// The latest routes, each with its prepared target.
    private var routes: [Route] = []
    private static let maximumRoutes: Int = 8

    init(_ kind: ResultKind, of function: FunctionAddress, queues: InvocationQueues) {
        self.kind = kind
        self.function = function
        self.queues = queues
    }

    func attempt(_ attempts: [DeliveryAttempt], report: @escaping ([DeliveryResult]) -> Void) {
        let results: TurnResults = TurnResults(attempts.count, queues.context.clock, report)
        for (index, attempt) in attempts.enumerated() {
            send(attempt) { results.add(DeliveryResult(index, $0)) }
        }
    }

    private func send(_ attempt: DeliveryAttempt, completion: @escaping (DeliveryOutcome) -> Void) {
        guard let head = StoredEvent.Head(of: attempt.event) else { return completion(.failed(.unreadable)) }
        let reference: FunctionReference = FunctionReference(function, hops: head.hops)
        let key: SourceKey? = SourceKey(hops: head.hops, of: function.account)
        if let obstacle = key?.obstacle(in: queues.context.keys) { return completion(obstacle) }
        guard let route = route(of: reference) else {
            return completion(.failed(.permanent("NO_RESOURCE", "\(reference.arn) has no \(kind.rawValue) any more.")))
        }
        let payload: [UInt8] = Array(attempt.event[head.end...])
        // The same for all attempts, because the beginning of a record has its time and its request ID.
        var generator: SeededGenerator = SeededGenerator(seed: Fingerprint.of(attempt.event.prefix(head.end + 512)))
        let time: Timestamp = queues.context.clock.wallTime(of: attempt.acceptedAt)
        let record: PipedRecord = PipedRecord(id: EventID.make(using: &generator), payload: payload, time: time)
        let known: TraceContext? = TraceContext(header: head.traceHeader)
        let seconds: UInt64 = UInt64(truncatingIfNeeded: time.milliseconds / 1_000)
        let trace: TraceContext =
            known ?? TraceContext(high: seconds << 32 | generator.next() >> 32, low: generator.next())
        let isForked: Bool = kind != .success && queues.settings(of: reference)?.failureKinds.count == 2
        guard let next = ResultPasses.next(after: trace, isForked: isForked) else {
            let text: String =
                "\(kind.rawValue) \(route.destination): The event has passed too many destinations and pipes, as in a loop."
            return completion(.failed(.permanent("LOOP_DETECTED", text)))
        }
        // As with pipes, no trace is begun for a service outside the cluster.
        record.traceHeader = known == nil && route.sender.isExternal ? head.traceHeader : next.header
        record.attributes = kind == .deadLetter ? InvocationRecord.attributes(in: head.hops) : []
        record.sourceKey = key
        record.source = ResultEvent.source
        record.detailType = ResultEvent.detailType(isSuccess: kind == .success)
        record.resources = [route.destination, "\(function.arn):\(reference.qualifier ?? FunctionVersion.latest)"]
        route.sender.send([record]) { [kind] failures in
            guard var failure = failures[0] else { return completion(.delivered) }
            failure.message = failure.message.prefixed(by: "\(kind.rawValue) \(route.destination): ")
            completion(DeliveryOutcome.failed(failure).redacted(under: key, mayQuoteResponse: route.sender.isExternal))
        }
    }

    private func route(of reference: FunctionReference) -> Route? {
        guard let settings = queues.settings(of: reference), let destination = settings.destination(kind),
            let arn = ARN(destination)
        else { return nil }
        let role: String = settings.version.role
        let known: Route? = routes.first {
            $0.destination.utf8.elementsEqual(destination.utf8) && $0.role.utf8.elementsEqual(role.utf8)
        }
        if let known { return known }
        let route: Route = Route(
            destination: destination,
            role: role,
            sender: queues.sender(of: function, role: role, to: arn)
        )
        routes = [route] + routes.prefix(Self.maximumRoutes - 1)
        return route
    }
}

extension InvocationQueues {
    func sender(of function: FunctionAddress, role: String, to arn: ARN) -> PipeSender {
        let bus: BusAddress = BusAddress(
            region: function.region,
            account: function.account,
            name: BusAddress.defaultName
        )
        let rule: String = TargetRevision.rule(ofFunction: function.name)
        return PipeSender(named: function.name, rule: rule, on: bus, role: role, to: arn, dispatcher: dispatcher)
    }
}

extension FunctionReference {
    /// The function of a stored invocation or result, whose first hop is the qualifier.
    init(_ function: FunctionAddress, hops: [String]) {
        self.init(function, qualifier: hops.first.flatMap { $0.isEmpty ? nil : $0 })
    }
}

/// How a record appears on a bus.
package enum ResultEvent {
    package static let source: String = "lambda"

    package static func detailType(isSuccess: Bool) -> String {
        "Lambda Function Invocation Result - " + (isSuccess ? "Success" : "Failure")
    }
}
