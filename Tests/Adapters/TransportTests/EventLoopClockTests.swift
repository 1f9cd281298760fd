import NIOCore
import NIOEmbedded
import NIOPosix
import SansIO
import Synchronization
import Testing

@testable import Transport

@Suite(.timeLimit(.minutes(10))) struct EventLoopClockTests {
    @Test func timersRunOnTheLoopInOrderAndNeverInsideTheCall() async throws {
        let loop = NIOAsyncTestingEventLoop()
        let order = Mutex<[String]>([])
        let promise = loop.makePromise(of: Void.self)
        try await loop.submit {
            let clock = EventLoopClock(eventLoop: loop)
            _ = clock.schedule(after: .milliseconds(30), for: .node) {
                order.withLock { $0.append("late") }
                promise.succeed()
            }
            _ = clock.schedule(after: .zero, for: .node) {
                loop.preconditionInEventLoop()
                order.withLock { $0.append("soon") }
            }
            let cancelled = clock.schedule(after: .milliseconds(1), for: .node) {
                order.withLock { $0.append("cancelled") }
            }
            clock.cancel(cancelled)
            clock.cancel(cancelled)
            clock.cancel(TimerToken(number: 999))
            let immediate = clock.schedule(after: .zero, for: .node) { order.withLock { $0.append("cancelled") } }
            _ = clock.schedule(after: .seconds(-1), for: .node) { order.withLock { $0.append("next") } }
            clock.cancel(immediate)
            order.withLock { $0.append("now") }
        }.get()
        await loop.advanceTime(by: .milliseconds(29))
        #expect(order.withLock { $0 } == ["now", "soon", "next"])
        await loop.advanceTime(by: .milliseconds(1))
        try await promise.futureResult.get()
        #expect(order.withLock { $0 } == ["now", "soon", "next", "late"])
    }

    /// Only a real loop takes several due tasks at once.
    @Test func aTimerThatIsAlreadyDueCanBeCancelled() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let order = Mutex<[String]>([])
        let promise = loop.makePromise(of: Void.self)
        try await loop.submit {
            let clock = EventLoopClock(eventLoop: loop)
            var due: TimerToken?
            _ = clock.schedule(after: .milliseconds(1), for: .node) {
                if let due { clock.cancel(due) }
                order.withLock { $0.append("first") }
            }
            due = clock.schedule(after: .milliseconds(2), for: .node) { order.withLock { $0.append("cancelled") } }
            _ = clock.schedule(after: .milliseconds(3), for: .node) { promise.succeed() }
            let end = NIODeadline.now() + .milliseconds(4)
            while NIODeadline.now() < end {}
        }.get()
        try await promise.futureResult.get()
        #expect(order.withLock { $0 } == ["first"])
    }

    @Test func whatYieldsRunsAfterWhatWaits() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let order = Mutex<[String]>([])
        let promise = loop.makePromise(of: Void.self)
        try await loop.submit {
            let clock = EventLoopClock(eventLoop: loop)
            clock.afterReading {
                loop.preconditionInEventLoop()
                order.withLock { $0.append("yielded") }
                promise.succeed()
            }
            _ = clock.schedule(after: .zero, for: .node) { order.withLock { $0.append("waited") } }
        }.get()
        try await promise.futureResult.get()
        #expect(order.withLock { $0 } == ["waited", "yielded"])
    }

    /// Tasks that each bring the next one, as the results of a busy store do.
    private final class Chain: Sendable {
        let done = Mutex(0)

        func run(_ left: Int, on loop: any EventLoop) {
            let end = NIODeadline.now() + .milliseconds(1)
            while NIODeadline.now() < end {}
            done.withLock { $0 += 1 }
            if left > 1 { loop.execute { self.run(left - 1, on: loop) } }
        }
    }

    /// The loop reads from its sockets only when nothing is due any more.
    @Test func whatYieldsWaitsUntilTheLoopHasReadFromItsSockets() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: LoopRounds())
        let loop = group.next()
        while try await loop.submit({ LoopRounds.ended }).get() == nil {}
        let chain = Chain()
        let promise = loop.makePromise(of: Int.self)
        loop.execute {
            EventLoopClock(eventLoop: loop).afterReading { promise.succeed(chain.done.withLock { $0 }) }
            chain.run(20, on: loop)
        }
        #expect(try await promise.futureResult.get() == 20)
        try await group.shutdownGracefully()
    }

    /// A chain whose links the clock takes, as the results of the store, and the rounds of the loop in which they ran.
    private final class Results: Sendable {
        let rounds = Mutex<[UInt64]>([])

        func run(_ left: Int, _ clock: NIOLoopBound<EventLoopClock>, _ promise: EventLoopPromise<Void>) {
            let end = NIODeadline.now() + .milliseconds(1)
            while NIODeadline.now() < end {}
            rounds.withLock { $0.append(LoopRounds.ended ?? 0) }
            guard left > 1 else { return promise.succeed() }
            clock.eventLoop.execute { clock.value.take { self.run(left - 1, clock, promise) } }
        }
    }

    /// A call that comes while a store is busy waits for a few milliseconds of its results, however many there are.
    @Test func theLoopReadsFromItsSocketsBetweenResults() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: LoopRounds())
        let loop = group.next()
        while try await loop.submit({ LoopRounds.ended }).get() == nil {}
        let results = Results()
        let promise = loop.makePromise(of: Void.self)
        loop.execute {
            let clock = NIOLoopBound(EventLoopClock(eventLoop: loop), eventLoop: loop)
            clock.value.isShared = true
            clock.value.take { results.run(20, clock, promise) }
        }
        try await promise.futureResult.get()
        let rounds = results.rounds.withLock { $0 }
        #expect(rounds.count == 20)
        for round in Set(rounds) { #expect(rounds.count { $0 == round } <= 3) }
        try await group.shutdownGracefully()
    }

    @Test func aCrowdLeavesResultsMoreOfARound() {
        let loop = EmbeddedEventLoop()
        let clock = EventLoopClock(eventLoop: loop)
        for number: UInt64 in 1...8 {
            #expect(clock.longestTaking == .milliseconds(2))
            clock.yield(for: WorkOwner(accountNumber: number)) {}
        }
        #expect(clock.longestTaking == .milliseconds(8))
        loop.advanceTime(by: .seconds(1))
        #expect(clock.longestTaking == .milliseconds(2))
    }

    @Test func theWallClockIsTheSystems() {
        let clock = EventLoopClock(eventLoop: MultiThreadedEventLoopGroup.singleton.next())
        let first = clock.now
        #expect(first.milliseconds > 1_700_000_000_000)
        #expect(clock.now >= first)
    }
}
