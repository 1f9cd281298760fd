import EventModel
import NIOCore
import SansIO
import Transport

/// Sends the output of one program to its log stream, a batch at a time. No event waits for it.
final class FunctionLog {
    private static let interval: Duration = .milliseconds(200)
    /// The node drops what exceeds this rate for long, so it need not travel.
    private static let bytesPerSecond: Int = 256 << 10
    /// How often a batch is sent while the cell does not respond.
    private static let attempts: Int = 30

    let output: ProgramOutput
    private let version: String
    private var platform: PlatformLines
    private let startedAt: ContinuousClock.Instant = .now
    private let stream: String
    private let node: FunctionNode
    private let clock: EventLoopClock
    private let say: (String) -> Void
    private var onEnd: () -> Void = {}
    private var timer: TimerToken?
    private var hasProgramEnded: Bool = false
    /// Lines of batches that the node did not get.
    private var lost: Int = 0
    private var hasReportedProblem: Bool = false

    init(_ launch: Launch, stream: String, node: FunctionNode, clock: EventLoopClock, say: @escaping (String) -> Void)
        throws
    {
        version = launch.version
        self.stream = stream
        self.node = node
        self.clock = clock
        self.say = say
        platform = PlatformLines(launch.logging, version: launch.version, memorySize: launch.memorySize)
        output = try ProgramOutput(launch.logging)
    }

    private var elapsed: Duration { startedAt.duration(to: .now) }
    private var now: Timestamp { Timestamp(milliseconds: ProgramOutput.now) }

    func noteStart(of id: String) { output.mark(platform.start(id, elapsed: elapsed, now: now)) }

    func noteFailure(_ message: String, of id: String) { output.mark(platform.failure(message, of: id, now: now)) }

    /// `program` is nil if it has ended.
    func noteEnd(of id: String, _ status: PlatformLines.Status, program: Program?) {
        output.mark(platform.end(id, status, elapsed: elapsed, megabytes: program?.peakMegabytes, now: now))
    }

    /// Call it once, when the program has started or failed to start. `onEnd` runs after the last batch.
    func start(onEnd: @escaping () -> Void) {
        self.onEnd = onEnd
        output.start()
        wait(Self.interval)
    }

    func programEnded() {
        hasProgramEnded = true
        output.programEnded()
        guard let timer else { return }
        clock.cancel(timer)
        wait(.zero)
    }

    private func wait(_ pause: Duration) {
        timer = clock.schedule(after: hasProgramEnded ? .milliseconds(20) : pause, for: .node) { [self] in
            timer = nil
            let (lines, dropped, isFinished) = output.take()
            let pause = Duration.milliseconds(lines.reduce(0) { $0 + $1.bytes.count } * 1_000 / Self.bytesPerSecond)
            let next = { [self] in isFinished ? onEnd() : wait(max(pause, Self.interval)) }
            guard !lines.isEmpty || dropped > 0 else { return next() }
            send(lines, dropped: dropped + lost, attempts: Self.attempts, then: next)
        }
    }

    private func send(_ lines: [ProgramOutput.Line], dropped: Int, attempts: Int, then next: @escaping () -> Void) {
        let request: JSONObject = [
            "Version": .string(version), "Stream": .string(stream), "Now": .integer(ProgramOutput.now),
            "Dropped": .integer(dropped),
            "Lines": .array(
                lines.map {
                    .object(["Time": .integer($0.time), "Text": .string(String(decoding: $0.bytes, as: UTF8.self))])
                }
            ),
        ]
        node.call("output", request) { [self] result in
            let problem: String?
            switch result {
            case .success(let response): (lost, problem) = (0, response["Problem"]?.string)
            case .failure(let failure):
                guard failure.isPermanent || attempts == 1 else {
                    return node.retry(after: .seconds(1)) { [self] in
                        send(lines, dropped: dropped, attempts: attempts - 1, then: next)
                    }
                }
                (lost, problem) = (dropped + lines.count, failure.description)
            }
            if let problem, !hasReportedProblem { say("the output does not reach the log group: \(problem)") }
            hasReportedProblem = problem != nil
            next()
        }
    }
}
