import Foundation
import Testing

extension LightNodeTests {
    /// The process itself: memory, signals, a second one on the same data.
    @Suite struct ProcessTests {
        /// Resident kilobytes of a process.
        private static func residentKilobytes(_ pid: Int32) throws -> Int {
            let status = try String(contentsOfFile: "/proc/\(pid)/status", encoding: .utf8)
            let line = try #require(status.split(separator: "\n").first { $0.hasPrefix("VmRSS:") })
            return try #require(
                line.split(whereSeparator: { $0 == " " || $0 == "\t" }).dropFirst().first.flatMap { Int($0) }
            )
        }

        /// A release build must stay below 80 MB; these tests mostly run a debug build.
        @Test func idleNodeIsSmall() async throws {
            try await withNode(certificates: true) { node in
                let kilobytes = try Self.residentKilobytes(node.process.identifier)
                print("idle memory: \(kilobytes / 1024) MB")
                #expect(kilobytes < 150 * 1024)
            }
        }

        /// Without the options, a node would keep the memory of a flood.
        @Test func memoryComesFromJemalloc() throws {
            let environment = ["MALLOC_CONF": "confirm_conf:true"]
            let result = try ChildProcess(try Tools.busbar(), ["--version"], environment: environment).wait(within: 30)
            #expect(result.errors.contains("Set conf value: background_thread:true"), "\(result.transcript)")
        }

        /// OpenSSL's exit handler frees its locks, so a thread that still uses it would crash the stopping process.
        @Test(arguments: zip([["version"], ["serve", "--config", "/nonexistent"]], [Int32(0), 1]))
        func noExitHandlerRuns(arguments: [String], status: Int32) throws {
            let environment = ["LD_DEBUG": "libs"]
            let result = try ChildProcess(try Tools.busbar(), arguments, environment: environment).wait(within: 60)
            #expect(result.status == status)
            #expect(result.errors.contains("calling init") && !result.errors.contains("calling fini"))
        }

        /// Also when the signal comes as soon as the node has announced itself.
        @Test(arguments: [SIGTERM, SIGINT])
        func stopsGracefully(signal: Int32) async throws {
            try await withNode { node in
                node.process.signal(signal)
                let result = try node.process.wait(within: 15)
                #expect(result.status == 0 && result.errors.contains("stopped"), "\(result.transcript)")
            }
        }

        @Test func twoNodesDoNotShareAStore() async throws {
            try await withNode { node in
                let second = try ChildProcess(
                    try Tools.busbar(),
                    ["dev", "--data", node.data.path, "--port", "0"],
                    directory: node.directory
                )
                let result = try second.wait(within: 30)
                #expect(result.status != 0, "\(result.transcript)")
                #expect(node.process.isRunning)
            }
        }

        @Test func patternCommandTellsWhetherAnEventMatches() async throws {
            try await withNode { node in
                let pattern = node.directory.appendingPathComponent("pattern")
                let event = node.directory.appendingPathComponent("event")
                try #"{"source": ["shop"]}"#.write(to: pattern, atomically: true, encoding: .utf8)
                for (source, status, word) in [("shop", Int32(0), "match\n"), ("other", 1, "no match\n")] {
                    try #"{"source": "\#(source)"}"#.write(to: event, atomically: true, encoding: .utf8)
                    let arguments = ["pattern", "test", "--pattern", pattern.path, "--event", event.path]
                    let result = try ChildProcess(try Tools.busbar(), arguments).wait(within: 30)
                    #expect(result.status == status && result.output == word, "\(result.transcript)")
                }
                let strict = ["pattern", "test", "--strict", "--pattern", pattern.path, "--event", event.path]
                let refused = try ChildProcess(try Tools.busbar(), strict).wait(within: 30)
                let missing = "The event has no id, account, time, region, detail-type."
                #expect(refused.status == 64 && refused.errors.contains(missing), "\(refused.transcript)")
            }
        }
    }
}
