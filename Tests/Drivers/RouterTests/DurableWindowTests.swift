import MemoryPorts
import PeerProtocol
import SansIO
import Testing

@testable import Deduplication
@testable import Router

/// The rows that keep delivery ids over a restart.
@Suite("DurableWindowTests")
struct DurableWindowTests {
    /// Completions of the store that have not run yet.
    private final class Turns {
        private var actions: [() -> Void] = []

        func add(_ action: @escaping () -> Void) { actions.append(action) }

        func runOne() {
            if !actions.isEmpty { actions.removeFirst()() }
        }

        func run() {
            while !actions.isEmpty { runOne() }
        }
    }

    private let turns = Turns()
    private let clock = VirtualShard(now: Timestamp(milliseconds: 0))

    private func makeWindow(_ store: MemoryStore) -> DurableWindow {
        var settings = DuplicateWindow.Settings()
        settings.rows = 2
        let window = DurableWindow(store: store, clock: clock, settings: settings)
        window.load(isNeeded: true) { _ in }
        turns.run()
        return window
    }

    /// Makes ids durable that need this number of words; a row holds 4,096.
    private func take(_ words: Int, _ window: DurableWindow, _ store: MemoryStore) throws {
        var ids = WindowRecord()
        let sender = DuplicateWindow.Sender(cell: "example/a", origin: 1)
        for word in 0..<words { ids.add(DeliveryID(event: UInt64(word) << 6, target: 1), from: sender, on: "bus") }
        let record = try #require(window.record(ids))
        store.append([record], settling: []) { result in
            if case .success(let sequences) = result { window.appended(sequences[0], record, ids) }
        }
        turns.run()
    }

    private func advance(to seconds: Int64) {
        clock.advance(by: .milliseconds(seconds * 1000 - clock.now.milliseconds))
    }

    /// Rows beyond the limit are removed while the store already removes them because of their age.
    @Test func rowsThatAreTrimmedWhileTheyArePrunedEndNothing() throws {
        let store = MemoryStore { [turns] in turns.add($0) }
        let window = makeWindow(store)
        try take(4097, window, store)
        // After two seconds two rows replace the record. Rows are pruned every 150 seconds when they are 600 seconds old.
        for time: Int64 in [2, 150, 300, 450, 600] {
            advance(to: time)
            turns.run()
        }
        #expect(window.rows == 2)
        advance(to: 747)
        try take(4097, window, store)
        advance(to: 749)
        turns.runOne()
        // Two more rows are about to be written when the first two are removed.
        advance(to: 750)
        turns.run()
        #expect(window.earlyRows == 2)
        for time: Int64 in [900, 1050, 1200, 1349] {
            advance(to: time)
            turns.run()
        }
        for _ in 0..<3 { try take(1, window, store) }
        for time: Int64 in [1350, 1351] {
            advance(to: time)
            turns.run()
        }
        #expect(makeWindow(store).rows == 1)
    }
}
