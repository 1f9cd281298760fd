import EventModel
import MemoryPorts
import Queues
import SansIO
import Testing

@testable import Router
@testable import RouterTestSupport

/// Clocks that are set, in a running node and while it does not run.
@Suite struct ClockStepTests {
    /// When the clock is set back.
    enum Moment: CaseIterable {
        case running
        case stopped
        case crashed
        /// The machine itself is started anew, so that its uptime tells nothing.
        case switchedOff
    }

    private let scene = RouterScene()
    private let half = Duration.seconds(43_200)

    init() { scene.createQueue("q") }

    private func send(_ text: String, delay: Duration? = nil) {
        let message = OutgoingMessage(body: Array(text.utf8), delay: delay, sender: "me")
        scene.router.queues.send([message], to: scene.queueKey("q")) { _ in }
        scene.shard.run()
    }

    private func receive(hiddenFor timeout: Duration = .seconds(30)) -> [ReceivedQueueMessage] {
        var messages: [ReceivedQueueMessage] = []
        _ = scene.router.queues.receive(
            QueueReceive(limit: 10, visibilityTimeout: timeout, wait: .zero),
            from: scene.queueKey("q")
        ) { if case .success(let found) = $0 { messages = found } }
        scene.shard.run()
        return messages
    }

    private func setBack(_ moment: Moment) {
        if moment == .stopped {
            scene.router.stop()
            scene.shard.run()
            scene.store.synchronise()
        }
        scene.shard.setClock(forwardBy: .zero - half)
        guard moment != .running else { return }
        if moment == .switchedOff { scene.shard.boot += 1 }
        scene.restart()
    }

    @Test(arguments: Moment.allCases) func aMessageOfAClockThatWasAheadIsThereAtOnce(moment: Moment) throws {
        scene.shard.setClock(forwardBy: half)
        scene.shard.advance(by: .seconds(100))
        send("m")
        setBack(moment)
        let message = try #require(receive().first)
        let shown = message.sentAt - scene.shard.now
        #expect(shown <= .zero && shown > .seconds(-61), "its time is told by the mended clock")
    }

    @Test(arguments: [Moment.running, .stopped, .crashed]) func aDelayThatTheSenderAskedForCounts(moment: Moment) {
        scene.shard.setClock(forwardBy: half)
        send("m", delay: .seconds(60))
        scene.shard.advance(by: .seconds(20))
        setBack(moment)
        scene.shard.advance(by: .seconds(39))
        #expect(receive().isEmpty)
        scene.shard.advance(by: .seconds(2))
        #expect(receive().count == 1)
    }

    /// A crash forgets that the message was received.
    @Test(arguments: [Moment.running, .stopped]) func aMessageInFlightStaysHiddenForItsTimeout(moment: Moment) {
        scene.shard.setClock(forwardBy: half)
        send("m")
        #expect(receive(hiddenFor: .seconds(60)).count == 1)
        setBack(moment)
        scene.shard.advance(by: .seconds(59))
        #expect(receive().isEmpty)
        scene.shard.advance(by: .seconds(2))
        #expect(receive().map(\.receiveCount) == [2])
    }

    /// The retention of a queue is four days unless it was set. The message then becomes a kept letter.
    @Test(arguments: [10, -10]) func messagesAreKeptForTheirRetention(days: Int64) {
        send("m")
        scene.shard.setClock(forwardBy: .seconds(days * 86_400))
        scene.shard.advance(by: .seconds(3 * 86_400))
        #expect(receive().count == 1)
        scene.shard.advance(by: .seconds(86_400 + 120))
        #expect(receive().isEmpty)
        #expect(scene.router.queues.statistics.expired == 0 && scene.router.keptLetterTotal == 1)
    }

    @Test func theOperatorHearsOfTheStep() {
        scene.shard.setClock(forwardBy: half)
        send("m")
        let steps = scene.notices.compactMap { if case .clockSet(let step) = $0 { step } else { nil } }
        #expect(steps == [half])
    }

    @Test func aSmallCorrectionIsFollowed() {
        let clock = SteadyClock(scene.shard)
        scene.shard.setClock(forwardBy: .milliseconds(300))
        #expect(clock.now == scene.shard.now)
        scene.shard.setClock(forwardBy: .milliseconds(-600))
        let held = clock.now
        scene.shard.advance(by: .milliseconds(200))
        #expect(clock.now == held, "it never goes back")
        scene.shard.advance(by: .milliseconds(500))
        #expect(clock.now == scene.shard.now && clock.wallTime(of: clock.now) == scene.shard.now)
    }

    /// While the machine was off, only the wall clock can tell how much time has passed.
    @Test func timeWithoutTheMachineCounts() {
        let former = SteadyClock(scene.shard)
        scene.shard.setClock(forwardBy: half)
        let mark = former.mark
        scene.shard.boot += 1
        scene.shard.advance(by: .seconds(500))
        let next = SteadyClock(scene.shard)
        next.resume(mark, age: .seconds(60))
        #expect(next.now - mark.time == .seconds(500))
        #expect(next.wallTime(of: next.now) == scene.shard.now)
    }
}
