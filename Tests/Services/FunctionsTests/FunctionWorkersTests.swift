import Delivery
import EventModel
import MemoryPorts
import Router
import SansIO
import Testing

@testable import Functions
@testable import RouterTestSupport

/// Workers and invocations on a virtual shard.
@Suite struct FunctionWorkersTests {
    private let shard = VirtualShard()
    private let workers: FunctionWorkers
    private let log = Log()
    private let function = FunctionAddress(region: "us-east-1", account: RouterScene.a, name: "f")

    /// What workers got, and what became of invocations.
    private final class Log {
        var lines: [String] = []
        var paused: Set<AccountID> = []

        func take() -> [String] {
            defer { lines = [] }
            return lines
        }
    }

    init() {
        var settings = WorkerSettings()
        settings.accountBytes = 16 << 10
        settings.totalBytes = 32 << 10
        settings.workersPerAccount = 3
        workers = FunctionWorkers(
            clock: shard,
            settings: settings,
            catalog: RouterScene().router.catalog,
            roleID: { _ in nil }
        ) { [log] in log.paused.contains($0) }
    }

    private func invoke(_ id: String, _ function: FunctionAddress? = nil, bytes: Int = 1) -> InvocationRefusal? {
        let payload = [UInt8](repeating: 0x31, count: bytes)
        let reference = FunctionReference(function ?? self.function)
        let invocation = Invocation(reference, requestID: id, payload: payload[...])
        return workers.invoke(invocation, under: nil) { [log] outcome in
            switch outcome {
            case .succeeded: log.lines.append("\(id) succeeded")
            case .failed(let error): log.lines.append("\(id) failed \(String(decoding: error, as: UTF8.self))")
            case .lost: log.lines.append("\(id) lost")
            case .returned(let refusal): log.lines.append("\(id) \(refusal)")
            }
        }
    }

    @discardableResult
    private func ask(_ worker: String, _ function: FunctionAddress? = nil, timeout: Int = 30) -> WorkerToken? {
        let function = function ?? self.function
        let request = WorkerRequest(function, worker: worker, timeout: .seconds(timeout), wait: .seconds(20))
        return workers.next(request) { [log] in log.lines.append("\(worker) gets \($0?.requestID ?? "nothing")") }
    }

    private func report(_ id: String, by worker: String, error: String? = nil) -> Bool {
        let outcome = error.map { InvocationOutcome.failed(Array($0.utf8)) } ?? .succeeded([])
        return workers.report(outcome, of: id, by: worker, function: function)
    }

    @Test func workersShareTheInvocations() {
        #expect(invoke("1") == .noWorker)
        ask("a")
        ask("b")
        #expect(workers.summary(of: function).idle == 2)
        for id in ["1", "2", "3"] { #expect(invoke(id) == nil) }
        #expect(log.take() == ["a gets 1", "b gets 2"])
        #expect(report("2", by: "b"))
        ask("b")
        #expect(log.take() == ["2 succeeded", "b gets 3"])
        #expect(report("1", by: "a", error: "no"))
        #expect(!report("1", by: "a", error: "no"))
        #expect(log.take() == ["1 failed no"])
        #expect(workers.summary(of: function).running == 1)
    }

    @Test func onlyTheLatestFailuresAreKept() {
        let error = #"{"errorType":"E","errorMessage":"\#(String(repeating: "é", count: 900))"}"#
        for number in 0..<30 {
            ask("a")
            #expect(invoke("\(number)") == nil && report("\(number)", by: "a", error: number == 29 ? nil : error))
        }
        let kept = workers.failures.of(function)
        #expect(kept.map(\.requestID) == (9..<29).reversed().map { "\($0)" })
        let errors = kept.map { $0.error.exposed(for: .comparison) }
        #expect(errors.allSatisfy { $0.hasPrefix("E: é") && $0.utf8.count < 1_030 })
        for number in 0..<95 {
            let other = FunctionAddress(region: "us-east-1", account: RouterScene.a, name: "g\(number)")
            ask("a", other)
            #expect(invoke("1", other) == nil)
            workers.leave(other, worker: "a")
        }
        #expect(workers.failures.of(function).count == 5)
    }

    @Test func anInvocationReturnsAfterItsDeadline() {
        ask("a", timeout: 30)
        #expect(invoke("1") == nil)
        shard.advance(by: .seconds(34))
        #expect(log.take() == ["a gets 1"])
        shard.advance(by: .seconds(2))
        #expect(log.take() == ["1 lost"])
        #expect(!report("1", by: "a", error: "late"))
        // The function does not count as served for ever.
        shard.advance(by: .seconds(11))
        #expect(invoke("2") == .noWorker)
    }

    /// A worker may have got an invocation before the node was restarted, or report after its time limit.
    @Test func anUnexpectedSuccessCountsForTheNextAttempt() {
        #expect(report("1", by: "a"))
        ask("b")
        #expect(invoke("1") == nil)
        shard.run()
        #expect(log.take() == ["1 succeeded"])
        // It also counts for the attempt that another worker makes, and for one that waits.
        #expect(invoke("2") == nil && invoke("3") == nil)
        #expect(log.take() == ["b gets 2"])
        #expect(report("3", by: "a") && report("2", by: "a"))
        #expect(log.take() == ["2 succeeded"])
        #expect(report("2", by: "b"))
        ask("b")
        shard.run()
        #expect(log.take() == ["3 succeeded"])
        shard.advance(by: .seconds(901))
        ask("b")
        #expect(invoke("1") == nil)
        #expect(log.take() == ["b gets nothing", "b gets 1"])
        #expect(!report(String(repeating: "x", count: 1_000), by: "a"))
    }

    @Test func aMissingWorkerIsToldOnceADay() {
        #expect(workers.noteMissing(function) && !workers.noteMissing(function))
        shard.advance(by: .seconds(86_401))
        #expect(workers.noteMissing(function))
        ask("a")
        #expect(workers.noteMissing(function))
    }

    @Test func keysAreForgottenByAgeAndNumber() {
        var keys = RecentKeys<Int>(lifetime: .seconds(10), limit: 3)
        let start = shard.now
        func insert(_ key: Int, _ seconds: Int) -> Bool { keys.insert(key, now: start + .seconds(seconds)) }
        func known(_ seconds: Int) -> [Int] { (1...5).filter { keys.contains($0, now: start + .seconds(seconds)) } }
        for key in 1...5 { #expect(insert(key, key)) }
        #expect(known(5) == [3, 4, 5])
        #expect(!insert(5, 6))
        keys.remove(4)
        #expect(insert(4, 7))
        #expect(keys.count == 3 && known(15) == [4])
        keys.trim(now: start + .seconds(15))
        #expect(keys.count == 1)
        for _ in 0..<1_000 {
            keys.remove(4)
            #expect(insert(4, 16))
        }
        #expect(keys.count == 1 && known(25) == [4])
    }

    @Test func aWorkerThatAsksAgainHasLostWhatItRan() {
        ask("a")
        #expect(invoke("1") == nil)
        ask("a")
        #expect(log.take() == ["a gets 1", "1 lost"])
        // The earlier of two requests of one worker is answered without an invocation.
        ask("a")
        #expect(log.take() == ["a gets nothing"])
        #expect(workers.summary(of: function).idle == 1)
        workers.leave(function, worker: "a")
        #expect(log.take() == ["a gets nothing"])
        #expect(!workers.summary(of: function).isServedNow)
    }

    @Test func aRequestEnds() {
        ask("a")
        shard.advance(by: .seconds(19))
        #expect(log.lines.isEmpty)
        shard.advance(by: .seconds(2))
        #expect(log.take() == ["a gets nothing"])
        let token = ask("a")
        #expect(token != nil)
        if let token { workers.cancel(token) }
        // The invocation waits for a worker to come back, but not for long.
        #expect(invoke("1") == nil)
        #expect(log.lines.isEmpty)
        shard.advance(by: .seconds(12))
        #expect(log.take() == ["1 noWorker"])
    }

    @Test func aBusyWorkerIsNotWaitedForWithoutEnd() {
        ask("a", timeout: 900)
        #expect(invoke("1") == nil)
        #expect(invoke("2") == nil)
        shard.advance(by: .seconds(59))
        #expect(log.take() == ["a gets 1"])
        shard.advance(by: .seconds(2))
        #expect(log.take() == ["2 noRoom"])
        log.paused = [RouterScene.a]
        shard.advance(by: .seconds(1))
        #expect(log.take() == ["1 moving"])
    }

    @Test func aHangingFunctionLeavesRoomForOthers() {
        let other = FunctionAddress(region: "us-east-1", account: RouterScene.a, name: "g")
        let foreign = FunctionAddress(region: "us-east-1", account: RouterScene.b, name: "f")
        for function in [function, other, foreign] {
            ask("a", function, timeout: 900)
            #expect(invoke("first", function) == nil)
        }
        // Of 16 KB, the first function gets half, and the second half of the rest.
        let taken = [function, other, foreign].map { function in
            (0..<100).prefix { invoke("\($0)", function, bytes: 1_024) == nil }.count
        }
        #expect(taken == [7, 3, 6])
        #expect(invoke("large", bytes: 100_000) == .noRoom)
    }

    @Test func anAccountHasALimitOfWorkers() {
        for worker in ["a", "b", "c"] { #expect(ask(worker) != nil) }
        #expect(ask("d") == nil)
        // A worker that asks again takes no further place.
        #expect(ask("a") != nil)
        workers.leave(function, worker: "b")
        #expect(ask("d") != nil)
    }
}

extension WorkerSummary {
    fileprivate var isServedNow: Bool { idle + running > 0 }
}
