import Delivery
import Logging
import MemoryPorts
import Router
import SansIO
import Synchronization
import Testing

@testable import NodeRuntime

@Suite struct RouterLogTests {
    /// Keeps the lines of warnings and errors.
    private final class Lines: Sendable {
        let texts = Mutex<[String]>([])

        var all: [String] { texts.withLock { $0 } }
    }

    private struct Handler: LogHandler {
        let lines: Lines
        var logLevel = Logger.Level.info
        var metadata: Logger.Metadata = [:]

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { metadata[key] }
            set { metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            let target = (event.metadata?["target"] ?? event.metadata?["account"])?.description ?? ""
            let failure = (event.metadata?["failure"] ?? event.metadata?["operation"])?.description ?? ""
            lines.texts.withLock { $0.append("\(event.level) \(target) \(failure)") }
        }
    }

    private func failure(_ target: String, code: String = "CROSS_ACCOUNT_INGESTION_FAILED") -> RouterNotice {
        let failure = DeliveryFailure(code: code, message: "No cell is known.", isRetryable: true)
        return .attemptFailed(target: target, rule: "r", failure: failure, willRetry: true)
    }

    @Test(arguments: [
        ("example.com responded with status 400: CARD", "The response with status 400"),
        ("HTTP.502: example.com responded with status 502: CARD", "The response with status 502"),
        ("CARD (Service: AmazonSNS; Status Code: 403; Error Code: CARD)", "The response with status 403"),
        ("ValueError: CARD", "The text of ERROR_FROM_TARGET"),
        ("Publishing to mqtt://b failed: not authorized (CARD).", "The text of ERROR_FROM_TARGET"),
    ])
    func theTextOfAResponseIsNotLogged(text: String, shown: String) {
        let lines = Lines()
        let logger = Logger(label: "test") { _ in Handler(lines: lines, logLevel: .trace) }
        let failure = DeliveryFailure(code: "ERROR_FROM_TARGET", message: text, isRetryable: true)
        RouterLog.write(.attemptFailed(target: "t", rule: "r", failure: failure, willRetry: true), to: logger)
        RouterLog.write(.dropped(target: "t", rule: "r", event: 1, failure: failure, reason: ""), to: logger)
        #expect(lines.all.count == 2 && lines.all.allSatisfy { $0.contains(shown) && !$0.contains("CARD") })
    }

    private func log() -> (RouterLog, VirtualShard, Lines) {
        let lines = Lines()
        let shard = VirtualShard()
        return (RouterLog(log: Logger(label: "test") { _ in Handler(lines: lines) }, clock: shard), shard, lines)
    }

    private static let warning = "warning a No cell is known."

    @Test func longTurnsNameTheirAccountAndOperationTenTimesAtMost() {
        let (log, shard, lines) = log()
        for milliseconds: Int64 in [49] + Array(repeating: 50, count: 20) {
            shard.turns.run(for: WorkOwner(accountNumber: 111_122_223_333), as: "PutRule") {
                shard.stopwatch.spend(milliseconds: milliseconds)
            }
        }
        withExtendedLifetime(log) {}
        #expect(lines.all == Array(repeating: "notice 111122223333 PutRule", count: 10) && shard.turns.longTurns == 20)
    }

    @Test func aTargetWhoseAccountNobodyHostsIsWarnedOfOnceAnHour() {
        let (log, shard, lines) = log()
        for _ in 1...12 {
            log.write(failure("a"))
            log.write(failure("b", code: "TIMEOUT"))
            shard.advance(by: .seconds(10))
        }
        #expect(lines.all.isEmpty, "it may pass")
        for _ in 1...12 {
            log.write(failure("a"))
            shard.advance(by: .seconds(290))
        }
        #expect(lines.all == [Self.warning])
        for _ in 1...2 {
            shard.advance(by: .seconds(290))
            log.write(failure("a"))
        }
        #expect(lines.all == [Self.warning, Self.warning])
    }

    @Test func whatPassesIsNotWarnedOf() {
        let (log, shard, lines) = log()
        for _ in 1...5 {
            for _ in 1...3 {
                log.write(failure("a"))
                shard.advance(by: .seconds(30))
            }
            shard.advance(by: .seconds(600))
        }
        #expect(lines.all.isEmpty, "a cell that restarts now and then")
    }

    @Test func ofManySuchTargetsTenAreToldAtATime() {
        let (log, shard, lines) = log()
        for number in 1...25 { log.write(failure("t\(number)")) }
        shard.advance(by: .seconds(120))
        for _ in 1...3 { for number in 1...25 { log.write(failure("t\(number)")) } }
        #expect(lines.all.count == 10)
        for _ in 1...3 {
            shard.advance(by: .seconds(10))
            for number in 1...25 { log.write(failure("t\(number)")) }
        }
        #expect(Set(lines.all).count == 25 && lines.all.count == 25, "each once, whatever was held back")
    }

    @Test func lostTargetsTakeNoMoreRoomThanTheyMay() {
        let (log, shard, lines) = log()
        for number in 1...1_000 { log.write(failure("t\(number)")) }
        log.write(failure("a"))
        shard.advance(by: .seconds(120))
        log.write(failure("a"))
        #expect(lines.all.isEmpty, "there is no room for it")
        shard.advance(by: .seconds(600))
        log.write(failure("a"))
        shard.advance(by: .seconds(120))
        log.write(failure("a"))
        #expect(lines.all == [Self.warning], "the others have recovered")
    }
}
