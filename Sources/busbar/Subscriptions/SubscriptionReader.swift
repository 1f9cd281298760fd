import ClientSettings
import Dispatch
import EventModel
import Glibc
import StackCalls
import Synchronization
import TextFiles

/// Moves the events of a subscription from its queue to standard output. At most one batch is written and not yet deleted.
struct SubscriptionReader {
    struct Source {
        let name: String
        let arn: String
        let calls: SubscriptionCalls
        let queue: ConsumedQueue
    }

    private struct Interrupted: Error {}

    /// Lets a signal wait until the present batch is deleted or released.
    private final class Stop: Sendable {
        let isAsked: Atomic<Bool> = Atomic(false)
        let done = DispatchSemaphore(value: 0)
    }

    static let defaultVisibilityTimeout: Int = 30
    /// How long a refusal may last. A subscriber that was refused asks again within ten seconds, and only then learns of a new permission.
    private static let grace: Duration = .seconds(12)

    private let source: Source
    private var output: LineOutput
    private let clock: any BlockingClock
    private let follows: Bool
    private let stop = Stop()
    private var horizon: ReadHorizon
    private var status: ReadStatus
    private var reviewed: Duration
    /// When the read last came nearer to its end, and the subscriber's position then.
    private var advance: (time: Duration, position: Int?)

    private var queue: ConsumedQueue { source.queue }

    /// Long enough for the batch of a killed run to come back, and for a failover.
    private var patience: Duration {
        .seconds(max(queue.visibilityTimeout, Self.defaultVisibilityTimeout)) + queue.delay + Self.grace
    }

    init(_ source: Source, output: LineOutput, clock: any BlockingClock, follows: Bool) {
        self.source = source
        self.output = output
        self.clock = clock
        self.follows = follows
        horizon = ReadHorizon(isPull: source.queue.isPull)
        status = ReadStatus(showsProgress: !output.isTerminal && isatty(STDERR_FILENO) == 1)
        reviewed = clock.elapsed
        advance = (clock.elapsed, nil)
    }

    mutating func run(from report: SubscriptionReport) throws {
        let interruption = Interruption { [stop] in
            stop.isAsked.store(true, ordering: .relaxed)
            _ = stop.done.wait(timeout: .now() + 5)
        }
        defer {
            status.end()
            stop.done.signal()
            // The handler ends the process, with the status of its signal.
            while stop.isAsked.load(ordering: .relaxed) { pause() }
            withExtendedLifetime(interruption) {}
        }
        guard try !review(report, isIdle: false) else { return }
        while !stop.isAsked.load(ordering: .relaxed) {
            let batch: ReceivedBatch = try queue.receive()
            try handOver(batch)
            if horizon.ends(with: batch.sequences), !follows { return }
            if horizon.hasEarlierEvents(batch.sequences) { advance.time = clock.elapsed }
            let mayEnd: Bool =
                queue.isPull ? batch.count == 0 || horizon.reachesHead(batch.sequences) : batch.count < queue.batchSize
            guard mayEnd && !follows || clock.elapsed - reviewed >= .seconds(follows ? 3 : 1) else { continue }
            if try review(present(), isIdle: !horizon.hasEarlierEvents(batch.sequences)) { return }
        }
    }

    private mutating func handOver(_ batch: ReceivedBatch) throws {
        guard batch.count > 0 else { return try output.checkReader() }
        let events: String = "The last \(ShortText.count(batch.count, "event"))"
        var extended: Duration = clock.elapsed
        do {
            try output.write(batch.lines) { [queue, clock, stop] in
                if stop.isAsked.load(ordering: .relaxed) { throw Interrupted() }
                guard clock.elapsed - extended > .seconds(queue.visibilityTimeout) / 3 else { return }
                extended = clock.elapsed
                try queue.extend(batch)
            }
        } catch {
            do { try queue.release(batch) } catch {
                status.note("warning: The batch stays hidden for up to \(queue.visibilityTimeout) s: \(error)")
            }
            if error is Interrupted { return }
            throw AdvisedFailure("\(error)", "\(events) will come again in the next run.")
        }
        do { try queue.delete(batch) } catch {
            throw AdvisedFailure("\(error)", "\(events) could not be deleted, and can come again in the next run.")
        }
        status.add(batch.count)
    }

    private func present() throws -> SubscriptionReport {
        let input: JSONObject = ["name": .string(source.arn)]
        guard
            let fields = try queue.insisting({ try source.calls.inspect("ListSubscriptions", input, "subscriptions") })
                .first
        else { throw AdvisedFailure("The subscription \(source.name) has been deleted.") }
        return SubscriptionReport(fields: fields, now: .system)
    }

    /// Returns whether the read is complete. `isIdle` says that the last receive has brought nothing from before the start.
    private mutating func review(_ report: SubscriptionReport, isIdle: Bool) throws -> Bool {
        let progress = SubscriberProgress(report.fields)
        let depth: ConsumedQueue.Depth = try queue.depth()
        reviewed = clock.elapsed
        let onTheWay: Int = report.fields[progress.state == nil ? "waiting" : "retrying"]?.integer ?? 0
        let isComplete: Bool = horizon.review(progress, onTheWay: onTheWay, depth: depth, now: reviewed)
        if progress.next != advance.position, !horizon.hasPassedHead { advance = (reviewed, progress.next) }
        status.expect(depth.visible + depth.hidden + (queue.isPull ? 0 : progress.lag ?? 0))
        let obstacle: ReadObstacle? = ReadObstacle(report, named: source.name)
        if isComplete, !follows || progress.state == "ended" {
            if let obstacle { status.note(obstacle.failure.description) }
            return true
        }
        guard isIdle else { return false }
        let stall: Duration = reviewed - advance.time
        // What an earlier run has left hidden comes back in any case.
        let isDrained: Bool = depth.hidden == 0 && depth.delayed == 0
        if let obstacle, isDrained, follows ? obstacle.kind == .final : !horizon.hasPassedHead {
            if obstacle.kind != .passing, obstacle.kind != .refusal || stall >= Self.grace { throw obstacle.failure }
        }
        guard !follows else {
            status.note(obstacle?.failure.description)
            return false
        }
        let hidden: String =
            "\(ShortText.count(depth.hidden, "message")) that another consumer or an earlier run has received"
        guard stall < patience else {
            let cause: String = depth.hidden > 0 ? "still has \(hidden)" : "gets no events, although some are unread"
            throw obstacle?.failure
                ?? AdvisedFailure(
                    "The queue \(queue.name) \(cause).",
                    "See `busbar subscription show \(source.name)`, and repeat the command later."
                )
        }
        status.note(depth.hidden > 0 ? "Waiting for \(hidden)." : nil)
        return false
    }
}
