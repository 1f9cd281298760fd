import Dispatch
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import Transport

/// Look-ups of host names: who may have how many threads, and how long answers are used.
@Suite(.timeLimit(.minutes(10))) struct LookupTests {
    private typealias Name = LookupPlan.Name

    private let second: UInt64 = 1_000_000_000
    private let addresses: [SocketAddress]

    init() throws { addresses = [try SocketAddress(ipAddress: "192.0.2.7", port: 0)] }

    /// What the plan decides, as a word.
    private func ask(_ plan: inout LookupPlan, _ host: String, _ account: UInt64 = 1, now: UInt64 = 0) -> String {
        switch plan.ask(Name(account: account, host: host), now: now) {
        case .known(let addresses): "\(addresses.count) known"
        case .lookUp: "look up"
        case .refresh(let addresses): "\(addresses.count) known, and look up"
        case .wait: "wait"
        }
    }

    @Test func namesThatHangLeaveThreadsToOtherAccounts() {
        var plan = LookupPlan(threads: 8, maximumThreads: 9)
        let hanging = (0..<6).map { ask(&plan, "hangs-\($0).example") }
        #expect(hanging == ["look up", "look up", "look up", "look up", "wait", "wait"])
        #expect(ask(&plan, "good.example", 2) == "look up")
        #expect(ask(&plan, "good.example", 2) == "wait", "it is being looked up")
        // Each account has one look-up, until there are as many as there may ever be.
        let others = UInt64(3)...7
        #expect(others.map { ask(&plan, "good.example", $0) } == ["look up", "look up", "look up", "look up", "wait"])
        let next = plan.ended(Name(account: 2, host: "good.example"), addresses, now: 1)
        #expect(next == Name(account: 7, host: "good.example"))
    }

    @Test func answersAreUsedForAWhile() {
        var plan = LookupPlan(threads: 2)
        let name = Name(account: 1, host: "a.example")
        #expect(ask(&plan, name.host) == "look up")
        #expect(plan.ended(name, addresses, now: 0) == nil)
        #expect(ask(&plan, name.host, now: 9 * second) == "1 known")
        #expect(ask(&plan, name.host, 2, now: 9 * second) == "look up", "accounts do not share answers")
        #expect(ask(&plan, name.host, now: 11 * second) == "look up")
        #expect(ask(&plan, name.host, now: 12 * second) == "1 known", "while the look-up lasts")
        #expect(ask(&plan, name.host, now: 700 * second) == "wait")
        #expect(plan.ended(name, nil, now: 700 * second) == nil)
        #expect(plan.formerAddresses(of: name, now: 500 * second)?.count == 1)
        #expect(plan.formerAddresses(of: name, now: 700 * second) == nil)
        #expect(ask(&plan, name.host, now: 500 * second) == "1 known, and look up", "the last one was slow")
    }

    @Test func aNameWithoutAnAddressIsForgotten() {
        var plan = LookupPlan()
        let name = Name(account: 1, host: "a.example")
        #expect(ask(&plan, name.host) == "look up")
        _ = plan.ended(name, addresses, now: 0)
        #expect(ask(&plan, name.host, now: 11 * second) == "look up")
        _ = plan.ended(name, [], now: 11 * second)
        #expect(ask(&plan, name.host, now: 12 * second) == "look up")
    }

    @Test func slowNamesHaveHalfOfTheShareOfTheirAccount() {
        var plan = LookupPlan(threads: 8)
        for number in 0..<6 {
            let name = Name(account: 1, host: "slow-\(number).example")
            #expect(ask(&plan, name.host) == "look up")
            _ = plan.ended(name, nil, now: 5 * second)
        }
        let slow = (0..<6).map { ask(&plan, "slow-\($0).example", now: 6 * second) }
        #expect(slow == ["look up", "look up", "wait", "wait", "wait", "wait"])
        #expect(ask(&plan, "good.example", now: 6 * second) == "look up")
        #expect(ask(&plan, "other.example", now: 6 * second) == "look up")
        // The place of a good name is not for the slow ones.
        #expect(plan.ended(Name(account: 1, host: "good.example"), addresses, now: 6 * second) == nil)
        plan.cancel(Name(account: 1, host: "slow-2.example"))
        let next = plan.ended(Name(account: 1, host: "slow-0.example"), nil, now: 9 * second)
        #expect(next == Name(account: 1, host: "slow-3.example"), "nobody waits for slow-2.example")
    }

    @Test func anAccountHasHalfOfTheAnswersThatOthersLeave() {
        var plan = LookupPlan(maximumAnswers: 4)
        for number in 0..<5 {
            let name = Name(account: 1, host: "\(number).example")
            #expect(ask(&plan, name.host) == "look up")
            _ = plan.ended(name, addresses, now: 0)
        }
        let known = (0..<5).map { ask(&plan, "\($0).example") }
        #expect(known == ["1 known", "1 known", "look up", "look up", "look up"])
    }

    /// Others need theirs while the name servers do not answer.
    @Test func anAccountWithManyNamesRemovesNoAnswersOfOthers() {
        var plan = LookupPlan(maximumAnswers: 8)
        let good = Name(account: 2, host: "good.example")
        #expect(ask(&plan, good.host, good.account) == "look up")
        _ = plan.ended(good, addresses, now: 0)
        for number in 0..<6 {
            let name = Name(account: 1, host: "\(number).example")
            #expect(ask(&plan, name.host, now: 20 * second) == "look up")
            _ = plan.ended(name, addresses, now: 20 * second)
        }
        #expect(plan.formerAddresses(of: good, now: 21 * second)?.count == 1)
    }

    /// Look-ups that last until the test lets them end.
    private final class HeldLookups: Sendable {
        private let begun = Mutex(Set<String>())
        private let gate = DispatchSemaphore(value: 0)
        var running: Set<String> { begun.withLock { $0 } }

        func lookUp(_ host: String) -> HostLookups.Answer {
            begun.withLock { _ = $0.insert(host) }
            if host != "good.example" {
                gate.wait()
                gate.signal()
            }
            return .failure(HostResolver.Failure(isTemporary: false, text: "no \(host)"))
        }

        func end() { gate.signal() }
    }

    @Test func aNameThatHangsDelaysNoOther() async throws {
        let held = HeldLookups()
        let lookups = HostLookups(plan: LookupPlan(threads: 4)) { held.lookUp($0) }
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let resolvers = (0..<4).map { _ in HostResolver(eventLoop: loop, account: 1, lookups: lookups) }
        let hanging = resolvers.enumerated().map { $1.initiateAAAAQuery(host: "\($0).example", port: 80) }
        try await Eventually.holds { held.running.count == 2 }
        let other = HostResolver(eventLoop: loop, account: 2, lookups: lookups)
        await #expect(throws: HostResolver.Failure.self) {
            _ = try await other.initiateAAAAQuery(host: "good.example", port: 80).get()
        }
        // Whoever gives up gets an answer at once, and its look-up is not made if it has not begun.
        resolvers[3].cancelQueries()
        await #expect(throws: HostResolver.Failure.self) { _ = try await hanging[3].get() }
        held.end()
        for future in hanging[..<3] {
            await #expect(throws: HostResolver.Failure.self) { _ = try await future.get() }
        }
        #expect(held.running == ["0.example", "1.example", "2.example", "good.example"])
    }

    @Test func aResolverGivesEachAddressItsPort() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        for host in ["::1", "127.0.0.1", "localhost"] {
            let resolver = HostResolver(eventLoop: loop)
            let v6 = try await resolver.initiateAAAAQuery(host: host, port: 81).get()
            let v4 = try await resolver.initiateAQuery(host: host, port: 81).get()
            #expect(!(v6 + v4).isEmpty)
            #expect((v6 + v4).allSatisfy { $0.port == 81 })
        }
    }
}
