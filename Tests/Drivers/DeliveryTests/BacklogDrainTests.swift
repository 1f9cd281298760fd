import Delivery
import MemoryPorts
import RetryControl
import StorePorts
import Testing

/// How backlogs are worked off beside fresh events and beside each other.
@Suite struct BacklogDrainTests {
    private func limits(drainRate: Double) -> BacklogLimits {
        var limits = BacklogLimits()
        limits.drainRate = drainRate
        return limits
    }

    @Test func aBatchIsBoundedByItsBytes() {
        let dispatcher = ScriptedDispatcher()
        dispatcher.isHolding = true
        let backlog = (1...100).map { ParkedDelivery.overdue($0, bytes: 100_000) }
        let scene = DeliveryScene(dispatcher: dispatcher, backlog: backlog)
        #expect(dispatcher.attempted.count == 20, "2 MB of 10")
        dispatcher.release()
        scene.shard.run()
        #expect(dispatcher.delivered == 100)
    }

    @Test func allBatchesTogetherAreBoundedAndNoTargetIsLeftOut() {
        var settings = DeliverySettings()
        settings.drainBytes = 3_200
        settings.drainingBytes = 25_600
        let dispatcher = ScriptedDispatcher()
        dispatcher.isHolding = true
        let backlog = (UInt64(1)...200).flatMap { target in
            (UInt64(1)...40).map { ParkedDelivery.overdue($0, target: target, bytes: 100) }
        }
        let scene = DeliveryScene(settings: settings, dispatcher: dispatcher, backlog: backlog)
        #expect(dispatcher.attemptedTargets.count == 200, "though none of the others has an answer")
        #expect(dispatcher.attempted.count * 100 <= 25_600 + 200 * 100)
        dispatcher.release()
        scene.shard.run()
        #expect(dispatcher.delivered == 8_000)
    }

    /// What was not read for its size must not count as attempted.
    @Test func largeEventsDrainAtTheConfiguredRateToo() {
        var settings = DeliverySettings()
        settings.drainBytes = 1_000
        let dispatcher = ScriptedDispatcher()
        dispatcher.limits = limits(drainRate: 100)
        let backlog = (1...3_000).map { ParkedDelivery.overdue($0, bytes: 400) }
        let scene = DeliveryScene(settings: settings, dispatcher: dispatcher, backlog: backlog)
        scene.shard.advance(by: .seconds(20))
        #expect((1_950...2_050).contains(dispatcher.delivered), "\(dispatcher.delivered)")
    }

    /// As after a day without a process, or at a rate that is lower than what comes (spec: patterns §5.2).
    @Test func whatGrewTooOldIsNotAttempted() throws {
        let dispatcher = ScriptedDispatcher()
        dispatcher.limits = limits(drainRate: 1)
        dispatcher.policy = try #require(RetryPolicy(maximumEventAgeInSeconds: 60))
        let scene = DeliveryScene(dispatcher: dispatcher, backlog: (1...3_000).map { .overdue($0, bytes: 1) })
        scene.shard.advance(by: .seconds(120))
        #expect(dispatcher.attempted.isEmpty)
        #expect(dispatcher.letters.count == 3_000)
        #expect(dispatcher.letters.allSatisfy { $0.exhausted == .age })
        #expect(scene.store.statistics.parkedDeliveries == 0)
    }

    /// A target that has room gets its events though very many before them have to wait.
    @Test func whatCanGoDoesNotWaitForHoursBehindWhatCannot() {
        let dispatcher = ScriptedDispatcher()
        dispatcher.blockedPrefix = "b"
        let backlog = (1...20_010 as ClosedRange<UInt64>).map { number in
            var delivery = ParkedDelivery.overdue(number, bytes: 0)
            delivery.event = Array((number > 20_000 ? "free" : "b").utf8)
            return delivery
        }
        let scene = DeliveryScene(dispatcher: dispatcher, backlog: backlog)
        scene.shard.advance(by: .seconds(60))
        #expect(dispatcher.delivered == 10)
    }

    @Test func freshEventsWithoutADeadLetterDoNotHoldUpTheBacklog() {
        let dispatcher = ScriptedDispatcher()
        dispatcher.refusedPrefix = "bad"
        dispatcher.letterOutcome = .retryLater("the disk is full")
        dispatcher.limits = limits(drainRate: 100)
        let backlog = (1...3_000).map { ParkedDelivery.overdue($0, bytes: 1) }
        let scene = DeliveryScene(dispatcher: dispatcher, backlog: backlog)
        for number in 0..<200 {
            scene.accept("bad \(number)")
            scene.shard.advance(by: .milliseconds(100))
        }
        #expect((1_900...2_050).contains(dispatcher.delivered), "\(dispatcher.delivered)")
    }

    @Test func freshEventsThatFoundNoRoomGoBeforeTheBacklog() {
        let dispatcher = ScriptedDispatcher()
        dispatcher.limits = limits(drainRate: 100)
        let backlog = (1...10_000).map { ParkedDelivery.overdue($0 + 1_000_000, bytes: 1) }
        let scene = DeliveryScene(dispatcher: dispatcher, backlog: backlog)
        dispatcher.crowdedTargets = [7]
        for number in 0..<10 { scene.accept("fresh\(number)") }
        scene.shard.advance(by: .seconds(10))
        #expect(dispatcher.heldBack > 10)
        dispatcher.crowdedTargets = []
        let before = dispatcher.attempted.count
        scene.shard.advance(by: .seconds(1))
        #expect(dispatcher.attempted[before...].prefix(10) == (0..<10).map { "fresh\($0)" }[...])
        scene.shard.advance(by: .seconds(9))
        #expect((900...1_100).contains(dispatcher.attempted.count - before), "the backlog goes on")
    }
}

/// Clocks that were ahead, as before the first answer of a time server.
@Suite struct ClockCorrectionTests {
    @Test(arguments: [false, true]) func whatWasPutOffWhileTheClockWasAheadGoesOn(isRestarted: Bool) {
        let scene = DeliveryScene()
        scene.shard.setClock(forwardBy: .seconds(10_000))
        scene.dispatcher.failingTargets = [7]
        for number in 0..<2_000 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(600))
        scene.shard.setClock(forwardBy: .seconds(-10_000))
        scene.accept("after")
        scene.shard.advance(by: .seconds(1))
        if isRestarted {
            scene.store.synchronise()
            scene.restart()
        }
        scene.dispatcher.failingTargets = []
        scene.shard.advance(by: .seconds(700))
        #expect(scene.dispatcher.deliveredTo[7] == 2_001)
        #expect(scene.unresolved == 0 && scene.store.statistics.parkedDeliveries == 0)
    }

    /// What waits for longer is taken for the doing of a clock.
    @Test func noTargetIsWaitedForAsLongAsItLikes() {
        let scene = DeliveryScene()
        scene.dispatcher.failures = 1
        scene.dispatcher.retryAfter = .seconds(40 * 86_400)
        scene.accept("e1")
        scene.shard.advance(by: .seconds(599))
        #expect(scene.dispatcher.attempted.count == 1)
        scene.shard.advance(by: .seconds(2))
        #expect(scene.dispatcher.delivered == 1)
    }

    @Test func aBacklogThatRestsDoesNotRestForHours() {
        let scene = DeliveryScene()
        scene.shard.setClock(forwardBy: .seconds(10_000))
        scene.dispatcher.crowdedTargets = [7]
        for number in 0..<100 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(5))
        scene.shard.setClock(forwardBy: .seconds(-10_000))
        scene.dispatcher.crowdedTargets = []
        scene.shard.advance(by: .seconds(70))
        #expect(scene.dispatcher.delivered == 100)
    }

    @Test func aLimitHoldsAgainThoughDeadLettersCouldNotBeWritten() {
        let scene = DeliveryScene()
        var limits = BacklogLimits()
        limits.maximumDeliveries = 10
        limits.overflow = .dropOldest
        scene.dispatcher.limits = limits
        scene.dispatcher.failingTargets = [7]
        scene.dispatcher.letterOutcome = .retryLater("the disk is full")
        scene.shard.setClock(forwardBy: .seconds(10_000))
        for number in 0..<30 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(5))
        scene.shard.setClock(forwardBy: .seconds(-10_000))
        scene.dispatcher.letterOutcome = .noQueue
        scene.shard.advance(by: .seconds(120))
        #expect(scene.driver.backlog(of: 7).count == 10)
    }
}
