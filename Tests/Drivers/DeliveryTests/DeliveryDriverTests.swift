import Delivery
import MemoryPorts
import RetryControl
import StorePorts
import Testing

/// Delivery against a scripted dispatcher over the store in memory (architecture §9, spec: patterns §5).
@Suite struct DeliveryDriverTests {
    @Test func aFreshDeliveryGoesOutOnceAndLeavesTheStore() {
        let scene = DeliveryScene()
        scene.accept("e1")
        scene.shard.run()
        #expect(scene.dispatcher.attempted == ["e1"])
        #expect(scene.unresolved == 0)
        #expect(scene.dispatcher.delivered == 1)
    }

    @Test func aFailedDeliveryIsParkedAndRetriedUntilItSucceeds() {
        let scene = DeliveryScene()
        scene.dispatcher.failures = 3
        scene.accept("e1")
        scene.shard.run()
        #expect(scene.dispatcher.attempted.count == 1)
        #expect(scene.store.statistics.parkedDeliveries == 1)
        scene.shard.advance(by: .seconds(60))
        #expect(scene.dispatcher.attempted.count == 4)
        #expect(scene.dispatcher.delivered == 1)
        #expect(scene.store.statistics.parkedDeliveries == 0)
        #expect(scene.unresolved == 0)
    }

    @Test func retriesEndWithTheAttemptsOfThePolicyAndADeadLetter() throws {
        let scene = DeliveryScene()
        scene.dispatcher.failures = .max
        scene.dispatcher.policy = try #require(RetryPolicy(maximumRetryAttempts: 2))
        scene.accept("e1")
        scene.shard.advance(by: .seconds(3_600))
        #expect(scene.dispatcher.attempted.count == 3)
        let letter = try #require(scene.dispatcher.letters.first)
        #expect(letter.exhausted == .attempts)
        #expect(letter.retries == 2)
        #expect(scene.dispatcher.letters.count == 1)
        #expect(scene.unresolved == 0)
    }

    @Test func retriesEndWithTheAgeOfThePolicy() throws {
        let scene = DeliveryScene()
        scene.dispatcher.failures = .max
        scene.dispatcher.policy = try #require(RetryPolicy(maximumEventAgeInSeconds: 60))
        scene.accept("e1")
        scene.shard.advance(by: .seconds(3_600))
        let letter = try #require(scene.dispatcher.letters.first)
        #expect(letter.exhausted == .age)
        #expect(scene.unresolved == 0)
    }

    @Test func aPermanentFailureIsNotRetried() throws {
        let scene = DeliveryScene()
        scene.dispatcher.failures = .max
        scene.dispatcher.isRetryable = false
        scene.accept("e1")
        scene.shard.advance(by: .seconds(600))
        #expect(scene.dispatcher.attempted.count == 1)
        let letter = try #require(scene.dispatcher.letters.first)
        #expect(letter.exhausted == nil)
        #expect(letter.retries == 0)
    }

    @Test func withoutADeadLetterQueueTheDeliveryIsDroppedWithItsReason() {
        let scene = DeliveryScene()
        scene.dispatcher.failures = .max
        scene.dispatcher.isRetryable = false
        scene.dispatcher.letterOutcome = .noQueue
        scene.accept("e1")
        scene.shard.run()
        #expect(scene.dispatcher.dropped == ["the target has no dead-letter queue"])
        #expect(scene.unresolved == 0)
    }

    @Test func aDeadLetterThatCannotBeWrittenIsTriedAgain() {
        let scene = DeliveryScene()
        scene.dispatcher.failures = .max
        scene.dispatcher.isRetryable = false
        scene.dispatcher.letterOutcome = .retryLater("the disk is full")
        scene.accept("e1")
        scene.shard.run()
        #expect(scene.dispatcher.dropped.isEmpty)
        #expect(scene.store.statistics.parkedDeliveries == 1)
        scene.dispatcher.letterOutcome = .settled
        scene.shard.advance(by: .seconds(120))
        #expect(scene.dispatcher.letters.count >= 2)
        #expect(scene.store.statistics.parkedDeliveries == 0)
    }

    @Test func aTargetThatIsDownCostsOthersNothing() {
        let scene = DeliveryScene()
        scene.dispatcher.failingTargets = [7]
        for number in 0..<500 {
            scene.accept("down\(number)", target: 7)
            scene.accept("up\(number)", target: 8)
        }
        scene.shard.run()
        #expect(scene.dispatcher.deliveredTo[8] == 500)
        #expect(scene.dispatcher.deliveredTo[7] == nil)
        #expect(scene.driver.activeDeliveries == 0)
        scene.dispatcher.failingTargets = []
        scene.shard.advance(by: .seconds(3_600))
        #expect(scene.dispatcher.deliveredTo[7] == 500)
        #expect(scene.unresolved == 0)
    }

    @Test func anOpenBreakerProbesInsteadOfHammering() {
        let scene = DeliveryScene()
        scene.dispatcher.failingTargets = [7]
        for number in 0..<2_000 { scene.accept("e\(number)", target: 7) }
        scene.shard.run()
        let before = scene.dispatcher.attempted.count
        scene.shard.advance(by: .seconds(60))
        let inAMinute = scene.dispatcher.attempted.count - before
        #expect(inAMinute < 1_000, "a target that is down got \(inAMinute) attempts in a minute")
    }

    @Test func waitingDeliveriesSurviveACrashAndAreMarkedAsRepeats() {
        let scene = DeliveryScene()
        scene.dispatcher.isSilent = true
        scene.accept("e1")
        scene.shard.run()
        #expect(scene.unresolved == 1)
        scene.restart()
        scene.shard.run()
        #expect(scene.dispatcher.attempted == ["e1"])
        #expect(scene.dispatcher.repeats == 1)
        #expect(scene.unresolved == 0)
    }

    @Test func parkedDeliveriesSurviveACrash() {
        let scene = DeliveryScene()
        scene.dispatcher.failingTargets = [7]
        for number in 0..<20 { scene.accept("e\(number)", target: 7) }
        scene.shard.run()
        scene.restart()
        scene.shard.advance(by: .seconds(7_200))
        #expect(scene.dispatcher.deliveredTo[7] == 20)
        #expect(scene.store.statistics.parkedDeliveries == 0)
    }

    @Test func aSlowTargetSpillsToDiskInsteadOfMemory() {
        var settings = DeliverySettings()
        settings.pendingPerTarget = 100
        settings.inFlightPerTarget = 10
        let scene = DeliveryScene(settings: settings)
        scene.dispatcher.isSilent = true
        for number in 0..<1_000 { scene.accept("e\(number)") }
        scene.shard.run()
        #expect(scene.driver.activeDeliveries <= 110)
        #expect(scene.store.statistics.parkedDeliveries >= 890)
    }

    /// Each batch costs time of its own.
    @Test func aFewFreePlacesWaitAMomentForOthers() {
        let dispatcher = ScriptedDispatcher()
        dispatcher.concurrency = 100
        var calls: [(DeliveryOutcome) -> Void] = []
        dispatcher.answersLater = { _, answer in
            calls.append(answer)
            return true
        }
        let scene = DeliveryScene(dispatcher: dispatcher)
        func end(_ count: Int) {
            let ended = calls.prefix(count)
            calls.removeFirst(count)
            for answer in ended { answer(.delivered) }
            scene.shard.run()
        }
        for number in 0..<300 { scene.accept("e\(number)") }
        scene.shard.run()
        #expect(dispatcher.attempted.count == 100)
        end(10)
        #expect(dispatcher.attempted.count == 100)
        scene.shard.advance(by: .milliseconds(1))
        #expect(dispatcher.attempted.count == 110, "though the other calls hang")
        end(30)
        #expect(dispatcher.attempted.count == 140, "these are enough")
        while !calls.isEmpty { end(1) }
        #expect(dispatcher.delivered == 300 && scene.unresolved == 0)
    }

    @Test func whileTheStoreIsFullNothingIsLost() {
        let scene = DeliveryScene()
        scene.accept("e1")
        scene.dispatcher.failures = 1
        scene.store.faults.isFull = true
        scene.shard.advance(by: .seconds(5))
        scene.store.faults.isFull = false
        scene.shard.advance(by: .seconds(60))
        #expect(scene.dispatcher.delivered == 1)
        #expect(scene.unresolved == 0)
        #expect(scene.store.statistics.parkedDeliveries == 0)
    }

    /// A target that is thought to be drained may be forgotten, and its deliveries with it.
    @Test func whatTheStoreHasNotParkedYetStillWaits() {
        var settings = DeliverySettings()
        settings.storeRetryDelay = .seconds(120)
        let scene = DeliveryScene(settings: settings)
        scene.dispatcher.failures = 1
        scene.accept("e1")
        scene.shard.run()
        #expect(scene.store.statistics.parkedDeliveries == 1)
        scene.dispatcher.failures = 1
        scene.accept("e2")
        scene.store.faults.isFailing = true
        scene.shard.run()
        scene.store.faults.isFailing = false
        scene.shard.advance(by: .seconds(110))
        #expect(!scene.driver.isDrained(7))
        #expect(scene.dispatcher.delivered == 1, "the backlog ran empty meanwhile")
        #expect(scene.driver.backlog(of: 7) == BacklogSize(count: 1, bytes: 2))
        scene.shard.advance(by: .seconds(60))
        #expect(scene.dispatcher.delivered == 2)
        #expect(scene.driver.isDrained(7))
        #expect(scene.unresolved == 0)
    }

    @Test func whatIsUnderWayCountsAgainstTheLimitOnce() {
        let scene = DeliveryScene()
        var limits = BacklogLimits()
        limits.maximumDeliveries = 2
        scene.dispatcher.limits = limits
        scene.dispatcher.isSilent = true
        scene.accept("e1")
        scene.shard.run()
        #expect(scene.driver.backlog(of: 7).count == 1 && scene.driver.hasRoom(7))
        scene.accept("e2")
        scene.shard.run()
        #expect(scene.driver.backlog(of: 7).count == 2 && !scene.driver.hasRoom(7))
    }

    @Test func oldEventsOfADeadTargetExpireWithoutBeingAttempted() throws {
        let scene = DeliveryScene()
        scene.dispatcher.policy = try #require(RetryPolicy(maximumEventAgeInSeconds: 600))
        scene.dispatcher.failingTargets = [7]
        scene.dispatcher.letterOutcome = .noQueue
        scene.dispatcher.hasQueue = false
        for number in 0..<300 { scene.accept("e\(number)", target: 7) }
        scene.shard.advance(by: .seconds(7_200))
        #expect(scene.dispatcher.expired + UInt64(scene.dispatcher.dropped.count) == 300)
        #expect(scene.store.statistics.parkedDeliveries == 0)
        #expect(scene.unresolved == 0)
    }

    /// Whether the target fails, or a place on this side is full that its events need.
    @Test(arguments: [false, true]) func allThatIsTooOldGoesToTheDeadLettersAtOnce(isBlocked: Bool) throws {
        let scene = DeliveryScene()
        scene.dispatcher.policy = RetryPolicy(unlimitedRetriesWithin: .seconds(600))
        if isBlocked { scene.dispatcher.blockedPrefix = "" } else { scene.dispatcher.failingTargets = [7] }
        for number in 0..<3_000 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(500))
        scene.accept("young")
        #expect(scene.dispatcher.letters.isEmpty)
        scene.shard.advance(by: .seconds(165))
        #expect(scene.dispatcher.letters.count == 3_000)
        #expect(scene.dispatcher.letters.allSatisfy { $0.exhausted == .age })
        #expect(scene.store.statistics.parkedDeliveries == 1)
        scene.dispatcher.failingTargets = []
        scene.dispatcher.blockedPrefix = nil
        scene.shard.advance(by: .seconds(400))
        #expect(scene.dispatcher.delivered == 1)
    }

    @Test func whatIsTooOldWaitsForTheDeadLetterQueue() throws {
        let scene = DeliveryScene()
        scene.dispatcher.policy = RetryPolicy(unlimitedRetriesWithin: .seconds(600))
        scene.dispatcher.failingTargets = [7]
        scene.dispatcher.letterOutcome = .retryLater("the disk is full")
        for number in 0..<1_000 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(1_200))
        #expect(scene.store.statistics.parkedDeliveries == 1_000)
        #expect(scene.dispatcher.letters.count <= 21 * 1_000, "each once in 30 seconds, and not in a circle")
        scene.dispatcher.letterOutcome = .noQueue
        scene.shard.advance(by: .seconds(65))
        #expect(scene.store.statistics.parkedDeliveries == 0)
    }

    @Test func wantOfRoomHereIsNotTheTargetsFault() throws {
        let scene = DeliveryScene()
        scene.dispatcher.policy = try #require(RetryPolicy(maximumRetryAttempts: 3))
        scene.dispatcher.crowdedTargets = [7]
        for number in 0..<1_000 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(120))
        #expect(scene.dispatcher.letters.isEmpty, "it costs no attempts")
        #expect(scene.dispatcher.failedAttempts == 0)
        #expect(scene.store.statistics.parkedDeliveries == 1_000)
        let held = scene.dispatcher.heldBack
        #expect(held > 1_000 && held < 1_000 + 480 * 130, "the backlog rests between batches: \(held)")
        scene.dispatcher.crowdedTargets = []
        scene.shard.advance(by: .seconds(5))
        #expect(scene.dispatcher.delivered == 1_000, "no breaker is open that would have to be probed")
        #expect(scene.unresolved == 0)
    }

    /// What one event has to wait for, those behind it may not need.
    @Test func whatWaitsForItsOwnReasonLetsOthersGoFirst() {
        let dispatcher = ScriptedDispatcher()
        dispatcher.blockedPrefix = "blocked"
        let backlog = (1...1_010 as ClosedRange<UInt64>).map { number in
            var delivery = ParkedDelivery.overdue(1_000_000 + number, bytes: 0)
            delivery.event = Array((number > 1_000 ? "free" : "blocked").utf8)
            return delivery
        }
        let scene = DeliveryScene(dispatcher: dispatcher, backlog: backlog)
        for number in 0..<600 {
            scene.accept("blocked too, \(number)")
            scene.shard.advance(by: .milliseconds(100))
        }
        #expect(scene.dispatcher.delivered == 10)
        #expect(scene.dispatcher.letters.isEmpty)
        let held = scene.dispatcher.heldBack
        scene.shard.advance(by: .seconds(600))
        #expect(scene.dispatcher.heldBack - held <= 1_600 * 121, "each once in five seconds")
        scene.dispatcher.blockedPrefix = nil
        scene.shard.advance(by: .seconds(60))
        #expect(scene.dispatcher.delivered == 1_610)
    }

    @Test func aDeliveryThatFindsNoRoomEndsWithItsAgeOnly() throws {
        let scene = DeliveryScene()
        scene.dispatcher.policy = try #require(RetryPolicy(maximumRetryAttempts: 0, maximumEventAgeInSeconds: 60))
        scene.dispatcher.crowdedTargets = [7]
        scene.accept("e1")
        scene.shard.advance(by: .seconds(30))
        #expect(scene.dispatcher.letters.isEmpty)
        scene.shard.advance(by: .seconds(60))
        let letter = try #require(scene.dispatcher.letters.first)
        #expect(letter.exhausted == .age)
        #expect(scene.dispatcher.letters.count == 1)
        #expect(scene.unresolved == 0)
    }

    @Test func aProbeThatFindsNoRoomIsMadeAgain() {
        let scene = DeliveryScene()
        scene.dispatcher.failingTargets = [7]
        for number in 0..<100 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(60))
        scene.dispatcher.failingTargets = []
        scene.dispatcher.crowdedTargets = [7]
        scene.shard.advance(by: .seconds(3_600))
        let tried = scene.dispatcher.attempted.count
        scene.shard.advance(by: .seconds(10))
        #expect(scene.dispatcher.attempted.count - tried <= 50 * 4, "and not in a circle")
        scene.dispatcher.crowdedTargets = []
        scene.shard.advance(by: .seconds(60))
        #expect(scene.dispatcher.delivered == 100)
    }

    @Test func queuesThatNothingComesForAreForgotten() {
        let scene = DeliveryScene()
        scene.dispatcher.failingTargets = [3]
        for target in UInt64(1)...500 { scene.accept("e", target: target) }
        scene.shard.run()
        #expect(scene.driver.knownTargets == 500)
        for _ in 0..<6 {
            scene.accept("e", target: 9)
            scene.shard.advance(by: .seconds(30))
        }
        #expect(scene.driver.knownTargets == 2, "one that is used and one with a backlog")
        scene.dispatcher.failingTargets = []
        scene.shard.advance(by: .seconds(3_600))
        #expect(scene.driver.knownTargets == 0)
        scene.accept("again", target: 3)
        scene.shard.run()
        #expect(scene.dispatcher.deliveredTo == scene.dispatcher.deliveredTo.merging([3: 2, 9: 7]) { $1 })
        #expect(scene.unresolved == 0)
    }

    @Test func whatFailedOftenGoesAtOnceWhenTheTargetIsKnownToBeBack() {
        var settings = DeliverySettings()
        settings.breaker = CircuitBreaker.Settings(consecutiveFailures: 1_000_000, minimumAttempts: 1_000_000)
        let scene = DeliveryScene(settings: settings)
        scene.dispatcher.failingTargets = [7]
        for number in 0..<20 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(7_200))
        scene.dispatcher.failingTargets = []
        scene.driver.retryNow([7])
        scene.shard.advance(by: .seconds(20))
        #expect(scene.dispatcher.delivered == 20, "though the waits before them had grown to minutes")
        #expect(scene.unresolved == 0)
    }

    /// As over a connection that was half open: the answer is a time-out, and comes after the news.
    @Test(arguments: [false, true]) func anAttemptFromBeforeTheTargetWasBackDoesNotDelayTheOthers(hasBreaker: Bool) {
        var settings = DeliverySettings()
        if !hasBreaker {
            settings.breaker = CircuitBreaker.Settings(consecutiveFailures: 1_000_000, minimumAttempts: 1_000_000)
        }
        let scene = DeliveryScene(settings: settings)
        scene.dispatcher.failingTargets = [7]
        for number in 0..<20 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(7_200))
        scene.dispatcher.isHolding = true
        let before = scene.dispatcher.attempted.count
        for _ in 0..<700 where scene.dispatcher.attempted.count == before { scene.shard.advance(by: .seconds(1)) }
        #expect(scene.dispatcher.attempted.count > before, "an attempt is under way")
        scene.driver.retryNow([7])
        scene.shard.advance(by: .seconds(5))
        scene.dispatcher.release()
        scene.dispatcher.failingTargets = []
        scene.shard.advance(by: .seconds(60))
        #expect(scene.dispatcher.delivered == 20, "though the waits before them had grown to minutes")
        #expect(scene.unresolved == 0)
    }

    @Test func aTargetThatIsSaidToBeBackAndIsNotIsNotHammered() {
        let scene = DeliveryScene()
        scene.dispatcher.failingTargets = [7]
        for number in 0..<2_000 { scene.accept("e\(number)") }
        scene.shard.advance(by: .seconds(3_600))
        let before = scene.dispatcher.attempted.count
        scene.driver.retryNow([7])
        scene.shard.advance(by: .seconds(10))
        #expect(scene.dispatcher.attempted.count - before <= 200)
    }
}
