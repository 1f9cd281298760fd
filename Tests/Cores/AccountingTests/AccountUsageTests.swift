import Accounting
import EventModel
import MemoryPorts
import Testing

/// The ledger of a node with the accounts a and b.
private struct Scene {
    let shard = VirtualShard()
    let ledger: AccountLedger
    let a: AccountUsage
    let b: AccountUsage

    init(_ quotas: [Quota: Int] = [:]) throws {
        let accounts = try ["111122223333", "444455556666"].map { try #require(AccountID($0)) }
        ledger = AccountLedger(clock: shard)
        ledger.apply([accounts[0]: quotas])
        a = ledger[accounts[0]]
        b = ledger[accounts[1]]
    }

    /// A call of b, so that a is not the only active account.
    func share() {
        for usage in [b, a] {
            _ = usage.beginCall(bytes: 0)
            usage.endCall()
        }
    }
}

/// Each quota at its limit, above it, and after a change.
@Suite struct AccountUsageTests {
    /// Something that a quota limits, and how to use one unit of it.
    struct Case: CustomStringConvertible, Sendable {
        var quota: Quota
        /// Uses one more unit of the quota; returns why that is refused.
        var use: @Sendable (AccountUsage) -> QuotaExcess?

        var description: String { quota.rawValue }
    }

    static let cases = [
        Case(quota: .storedMegabytes) { usage in
            if let excess = usage.excess(storing: 1 << 20) { return excess }
            usage.store(1 << 20)
            return nil
        },
        Case(quota: .archivedMegabytes) { usage in
            if let excess = usage.excessForArchive() { return excess }
            usage.archivedBytes += 1 << 20
            return nil
        },
        Case(quota: .unwrittenMegabytes) { usage in
            if let excess = usage.excess(writing: 1 << 20) { return excess }
            usage.write(1 << 20)
            return nil
        },
        Case(quota: .queues) { usage in
            if let excess = usage.excessForQueue() { return excess }
            usage.addQueues(1)
            return nil
        },
        Case(quota: .callsUnderWay) { usage in usage.beginCall(bytes: 0) },
        Case(quota: .callsPerSecond) { usage in usage.beginCall(bytes: 0) },
        Case(quota: .kilobytesPerSecond) { usage in usage.beginCall(bytes: 1 << 10) },
    ]

    @Test func aNodeIsSharedWhileSeveralAccountsAreActive() throws {
        let scene = try Scene()
        _ = scene.a.beginCall(bytes: 0)
        #expect(!scene.ledger.isShared)
        scene.share()
        #expect(scene.ledger.isShared)
        scene.shard.advance(by: .seconds(601))
        #expect(!scene.ledger.isShared)
    }

    @Test func anAccountHasCallsToSpareUpToHalfOfItsQuota() throws {
        let scene = try Scene([.callsUnderWay: 4])
        let found = (0..<4).map { _ in
            _ = scene.a.beginCall(bytes: 0)
            return scene.a.hasCallsToSpare
        }
        #expect(found == [true, true, false, false] && scene.b.hasCallsToSpare)
    }

    @Test(arguments: cases) func aQuotaRefusesWhatIsBeyondIt(test: Case) throws {
        let scene = try Scene([test.quota: 3])
        for _ in 0..<3 { #expect(test.use(scene.a) == nil) }
        let excess = try #require(test.use(scene.a))
        #expect(excess == QuotaExcess(account: scene.a.account, quota: test.quota, limit: 3, isShare: false))
        #expect(excess.description == "Account 111122223333 has reached its quota: \(test.quota.rawValue) is 3.")
        #expect(scene.a.refusals == [test.quota: 1])
        for _ in 0..<10 { #expect(test.use(scene.b) == nil, "another account") }
    }

    @Test(arguments: cases) func aChangeAppliesAtOnce(test: Case) throws {
        let scene = try Scene([test.quota: 3])
        for _ in 0..<3 { #expect(test.use(scene.a) == nil) }
        scene.ledger.apply([scene.a.account: [test.quota: 5]])
        // A rate needs a moment to bring the additional permissions.
        scene.shard.advance(by: .milliseconds(400))
        for _ in 0..<2 { #expect(test.use(scene.a) == nil) }
        #expect(test.use(scene.a)?.limit == 5)
        scene.ledger.apply([scene.a.account: [test.quota: 1]])
        #expect(test.use(scene.a)?.limit == 1, "an account above its quota may not grow")
        scene.ledger.apply([:])
        for _ in 0..<10 { #expect(test.use(scene.a) == nil) }
    }

    @Test func whatIsGivenBackMakesRoom() throws {
        let scene = try Scene([.storedMegabytes: 1, .callsUnderWay: 1, .connections: 1])
        scene.a.store(1 << 20)
        #expect(scene.a.excess(storing: 1) != nil)
        #expect(scene.a.excess(storing: 0) == nil && scene.a.excess(storing: -5) == nil, "only growth is refused")
        scene.a.store(-1)
        #expect(scene.a.excess(storing: 1) == nil)
        #expect(scene.a.beginCall(bytes: 0) == nil)
        #expect(scene.a.beginCall(bytes: 0)?.quota == .callsUnderWay)
        scene.a.endCall()
        #expect(scene.a.beginCall(bytes: 0) == nil)
        var claim = try? scene.a.claimConnection().get()
        #expect(claim != nil && scene.a.connections == 1)
        #expect(throws: QuotaExcess.self) { try scene.a.claimConnection().get() }
        claim = nil
        #expect(scene.a.connections == 0)
    }

    /// One write must go through however large it is, or it never would.
    @Test func aSingleWriteMayBeLargerThanTheQuota() throws {
        let scene = try Scene([.unwrittenMegabytes: 1])
        #expect(scene.a.excess(writing: 5 << 20) == nil)
        scene.a.write(5 << 20)
        #expect(scene.a.excess(writing: 1)?.quota == .unwrittenMegabytes)
    }

    @Test func aCallThatIsRefusedForItsBytesUsesUpNoCall() throws {
        let scene = try Scene([.callsPerSecond: 2, .kilobytesPerSecond: 1])
        #expect(scene.a.beginCall(bytes: 1_024) == nil)
        #expect(scene.a.beginCall(bytes: 1)?.quota == .kilobytesPerSecond)
        #expect(scene.a.beginCall(bytes: 0) == nil)
        #expect(scene.a.beginCall(bytes: 0)?.quota == .callsPerSecond)
    }

    @Test func eventsOfOtherCellsAreToldWhenToComeAgain() throws {
        let scene = try Scene([.kilobytesPerSecond: 10])
        #expect(scene.a.delay(receiving: 10 << 10, now: scene.shard.now) == nil)
        #expect(scene.a.delay(receiving: 1 << 10, now: scene.shard.now)?.time == .milliseconds(100))
        scene.shard.advance(by: .milliseconds(100))
        #expect(scene.a.delay(receiving: 1 << 10, now: scene.shard.now) == nil)
        #expect(scene.b.delay(receiving: 100 << 20, now: scene.shard.now) == nil)
    }

    @Test func refusedAccountsKeepTheirOrder() throws {
        let scene = try Scene([.queues: 1])
        var told: [QuotaExcess] = []
        scene.ledger.onExcess = { told.append($0) }
        scene.a.addQueues(1)
        _ = scene.a.excessForQueue()
        _ = scene.a.excessForQueue()
        #expect(told.count == 2 && scene.ledger.refused.map(\.account) == [scene.a.account])
    }
}

/// What an account without quotas may use while others are active: half of what these leave.
@Suite struct AccountShareTests {
    @Test func anAccountThatIsAloneMayUseEverything() throws {
        let scene = try Scene()
        scene.ledger.capacity.freeBytes = { 0 }
        scene.ledger.capacity.queues = 1
        scene.ledger.capacity.callsUnderWay = 1
        for _ in 0..<10 { #expect(scene.a.beginCall(bytes: 0) == nil) }
        scene.a.addQueues(10)
        scene.a.store(1 << 40)
        #expect(scene.a.excessForQueue() == nil)
        #expect(scene.a.excess(storing: 1) == nil)
    }

    /// Otherwise what waits for the disk would fill the memory and the journal.
    @Test func notEvenAnAccountThatIsAloneHasMoreUnderWayThanTheNodeMay() throws {
        let scene = try Scene()
        scene.ledger.capacity.unwrittenBytes = 64 << 20
        scene.a.write(63 << 20)
        #expect(scene.a.excess(writing: 1 << 20) == nil)
        let excess = QuotaExcess(account: scene.a.account, quota: .unwrittenMegabytes, limit: 64)
        #expect(scene.a.excess(writing: (1 << 20) + 1) == excess)
    }

    /// An account that writes little gets through, even if another one has more under way than it may.
    @Test func aFloodOfOneAccountRefusesNothingOfAnother() throws {
        let scene = try Scene()
        scene.ledger.capacity.unwrittenBytes = 64 << 20
        scene.share()
        scene.a.write(100 << 20)
        #expect(scene.a.excess(writing: 1)?.isShare == true)
        scene.b.write(500_000)
        #expect(scene.b.excess(writing: 500_000) == nil)
        #expect(scene.b.excess(writing: 1 << 20)?.limit == 1)
    }

    /// Calls and connections that somebody holds cannot be taken back when the next account comes.
    @Test func whereThereAreOthersAnAccountThatIsAloneLeavesRoom() throws {
        let scene = try Scene()
        scene.ledger.hasSeveralAccounts = true
        scene.ledger.capacity.callsUnderWay = 80
        while scene.a.beginCall(bytes: 0) == nil {}
        #expect(scene.a.callsUnderWay == 70)
        while scene.b.beginCall(bytes: 0) == nil {}
        #expect(scene.b.callsUnderWay == 5)
        #expect(scene.a.share(used: 0, free: 100) == 50)
    }

    @Test func sharesEndWhenTheOthersHaveBeenQuietForAWhile() throws {
        let scene = try Scene()
        scene.ledger.capacity.queues = 10
        scene.a.addQueues(5)
        scene.share()
        #expect(scene.a.excessForQueue()?.isShare == true)
        scene.shard.advance(by: .seconds(599))
        _ = scene.a.beginCall(bytes: 0)
        #expect(scene.a.excessForQueue() != nil)
        scene.shard.advance(by: .seconds(2))
        _ = scene.a.beginCall(bytes: 0)
        #expect(scene.a.excessForQueue() == nil)
    }

    /// Events that wait for the queue of an account are tried again without a call that tells the time.
    @Test func sharesEndWithoutAnyCall() throws {
        let scene = try Scene()
        var free: UInt64 = 0
        scene.ledger.capacity.freeBytes = { free }
        scene.share()
        scene.b.store(100 << 20)
        #expect(scene.b.excess(storing: 1)?.isShare == true)
        // Something was deleted, and its space came back later.
        free = 200 << 20
        scene.shard.advance(by: .seconds(2))
        #expect(scene.b.excess(storing: 1) == nil)
        free = 0
        scene.shard.advance(by: .seconds(597))
        #expect(scene.b.excess(storing: 1) != nil)
        scene.shard.advance(by: .seconds(2))
        #expect(scene.b.excess(storing: 1) == nil, "nobody else was active for ten minutes")
    }

    /// Each further account that takes all it may leaves room for the next one.
    @Test func anAccountMayUseHalfOfWhatTheOthersLeave() throws {
        let scene = try Scene()
        scene.ledger.capacity.queues = 12
        scene.share()
        while scene.a.excessForQueue() == nil { scene.a.addQueues(1) }
        #expect(scene.a.queues == 6)
        while scene.b.excessForQueue() == nil { scene.b.addQueues(1) }
        #expect(scene.b.queues == 3)
        scene.a.addQueues(-4)
        while scene.b.excessForQueue() == nil { scene.b.addQueues(1) }
        #expect(scene.b.queues == 5)
    }

    @Test func theDiskIsSharedByWhatIsFree() throws {
        let scene = try Scene()
        let size = 1_000 << 20
        let (a, b) = (scene.a, scene.b)
        scene.ledger.capacity.freeBytes = { UInt64(size - a.storedBytes - b.storedBytes) }
        scene.share()
        a.store(499 << 20)
        #expect(a.excess(storing: 1 << 20) == nil)
        let excess = try #require(a.excess(storing: 2 << 20))
        #expect(excess.limit == 500 && excess.isShare)
        #expect(
            excess.description
                == "Account 111122223333 has reached its share while other accounts use this node: storedMegabytes is 500."
        )
        // The free space is read again after a second.
        b.store(400 << 20)
        scene.shard.advance(by: .seconds(1))
        scene.share()
        #expect(a.excess(storing: 1) != nil && b.excess(storing: 1) != nil)
        #expect(b.excess(storing: 1)?.limit == 250)
    }

    /// Each account in turn takes all that it may, in one of the ways that take disk space.
    @Test(arguments: [100, 190, 640, 20_000], [2, 5, 40])
    func everyAccountKeepsAReserve(megabytes: Int, accounts: Int) throws {
        let ledger = AccountLedger(clock: VirtualShard())
        ledger.hostedAccounts = accounts
        let usages = try (0..<accounts).map { ledger[try #require(AccountID("\(100_000_000_000 + $0)"))] }
        var free = megabytes << 20
        ledger.capacity.freeBytes = { UInt64(free) }
        let step = 256 << 10
        let taken = usages.enumerated().map { index, usage in
            let before = free
            while free >= step, (index % 3 == 2 ? usage.excessForArchive() : usage.excess(storing: step)) == nil {
                free -= step
                [usage.store, usage.keep, { usage.archivedBytes += $0 }][index % 3](step)
            }
            return before - free
        }
        let reserve = min(64 << 20, megabytes << 20 / 4 / accounts)
        #expect(taken.allSatisfy { $0 > reserve - step }, "\(taken)")
        #expect(taken[0] >= megabytes << 20 * 5 / 8 - step, "a small disk stays useful")
    }

    /// Each account is alone in its cell, and in turn takes all that it may.
    @Test(arguments: [100, 640, 20_000], [2, 3])
    func cellsOnOneDiskLeaveReservesForEachOther(megabytes: Int, cells: Int) throws {
        var free = megabytes << 20
        let step = 64 << 10
        let taken = try (0..<cells).map { index in
            let ledger = AccountLedger(clock: VirtualShard())
            ledger.neighbouringAccounts = cells - 1
            ledger.capacity.freeBytes = { UInt64(free) }
            let usage = ledger[try #require(AccountID("\(100_000_000_000 + index)"))]
            while free >= step, usage.excess(storing: step) == nil {
                free -= step
                usage.store(step)
            }
            return usage.ownBytes
        }
        #expect(taken.allSatisfy { $0 >= 1 << 20 } && free > 0, "\(taken)")
        #expect(taken[0] >= megabytes << 20 * 5 / 8 - step, "a small disk stays useful")
    }

    @Test func aQuotaDoesNotReachIntoTheReservesOfOthers() throws {
        let scene = try Scene([.storedMegabytes: 10_000])
        scene.ledger.hostedAccounts = 2
        scene.ledger.capacity.freeBytes = { 100 << 20 }
        scene.a.store(800 << 20)
        #expect(scene.a.excess(storing: 1)?.isShare == true && scene.b.excess(storing: 64 << 20) == nil)
    }

    @Test func aSubscriberHasAShareBesideItsOwnersQuota() throws {
        let scene = try Scene([.storedMegabytes: 1])
        let share = scene.a.share(of: scene.b.account)
        scene.ledger.capacity.freeBytes = { UInt64(1_064 << 20 - share.bytes) }
        while share.excess(storing: 1 << 20, rule: { "R" }) == nil {
            scene.a.store(1 << 20)
            share.add(1 << 20)
        }
        #expect(share.bytes == 500 << 20 && scene.a.excess(storing: 1 << 20) == nil)
        #expect(share.excess(storing: 1, rule: { "R" })?.description.hasSuffix("when-full R dropOldest") == true)
    }

    @Test func aSmallAccountIsNeverRefused() throws {
        let scene = try Scene()
        scene.ledger.capacity.freeBytes = { 0 }
        scene.share()
        #expect(scene.a.excess(storing: 64 << 20) == nil)
        #expect(scene.a.excess(storing: (64 << 20) + 1)?.limit == 64)
    }

    @Test func aQuotaOfItsOwnReplacesTheShare() throws {
        let scene = try Scene([.queues: 9])
        scene.ledger.capacity.queues = 10
        scene.share()
        while scene.a.excessForQueue() == nil { scene.a.addQueues(1) }
        #expect(scene.a.queues == 9)
    }
}
