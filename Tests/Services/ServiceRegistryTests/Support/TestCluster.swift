import EventModel
import Foundation
import MemoryPorts
import SansIO
import Synchronization
import Testing

/// Nodes with real stores and virtual clocks, all on the thread of the test.
final class TestCluster {
    /// Carries completions from the threads of the stores.
    final class Inbox: Sendable {
        private let work = Mutex<[@Sendable () -> Void]>([])
        private let count = DispatchSemaphore(value: 0)

        func post(_ action: @escaping @Sendable () -> Void) {
            work.withLock { $0.append(action) }
            count.signal()
        }

        func runNext() throws {
            try #require(count.wait(timeout: .now() + 120) == .success, "a store hangs")
            work.withLock { $0.removeFirst() }()
        }
    }

    let inbox = Inbox()
    let accounts = ["111122223333", "444455556666", "777788889999"].compactMap { AccountID($0) }
    var nodes: [TestNode] = []
    /// Each cell then has its own store key.
    var isEncrypted = false
    private(set) var now = VirtualShard().now
    private let root = FileManager.default.temporaryDirectory.appending(path: "busbar-services-\(UUID())")

    static func run(_ body: (TestCluster) throws -> Void) throws {
        let cluster = TestCluster()
        try FileManager.default.createDirectory(at: cluster.root, withIntermediateDirectories: true)
        let result = Result { try body(cluster) }
        for node in cluster.running { try node.stop() }
        try FileManager.default.removeItem(at: cluster.root)
        try result.get()
    }

    var running: [TestNode] { nodes.filter(\.isRunning) }

    func newPath() -> String { root.appending(path: UUID().uuidString).path }

    /// The result of an operation that needs no time to pass.
    func wait<Value>(_ operation: (@escaping (Value) -> Void) -> Void) throws -> Value {
        var result: Value?
        operation { result = $0 }
        while true {
            for node in running { node.clock.run() }
            if let result { return result }
            try inbox.runNext()
        }
    }

    /// Lets time pass, and then waits for a durable write to each store, so that the clocks cannot outrun a slow disk.
    func advance(by duration: Duration = .milliseconds(100)) throws {
        now = now + duration
        for node in running { node.clock.advance(by: duration) }
        for node in running { try node.write(nil, at: "test/barrier") }
    }

    func advance(until isDone: () throws -> Bool, sourceLocation: SourceLocation = #_sourceLocation) throws {
        for _ in 0..<3_000 {
            if try isDone() { return }
            try advance()
        }
        try #require(try isDone(), sourceLocation: sourceLocation)
    }
}
