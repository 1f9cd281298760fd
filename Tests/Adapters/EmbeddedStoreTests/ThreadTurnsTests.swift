import Foundation
import Testing

@testable import EmbeddedStore

@Suite struct ThreadTurnsTests {
    /// How long the calling thread runs at a time. Linux tells it since version 6.12.
    private static func turn() -> String? {
        let text = try? String(contentsOfFile: "/proc/thread-self/sched", encoding: .utf8)
        let line = text?.split(separator: "\n").first { $0.hasPrefix("se.slice") }
        return line.map { String($0) }
    }

    /// The shard starts the thread that compresses archives, and calls must not wait for that one.
    @Test func threadsThatAThreadWithShortTurnsStartsHaveTheUsualOnes() throws {
        let turns = Monitor<[String?]>([])
        let thread = try WorkerThread(name: "shard") {
            let usual = Self.turn()
            ThreadTurns.set(areShort: true)
            let other = try? WorkerThread(name: "archive") {
                let own = Self.turn()
                turns.withLock { $0 = [usual, own] }
            }
            other?.join()
        }
        thread.join()
        let found = turns.withLock { $0 }
        #expect(found.count == 2 && found.first == found.last)
    }
}
