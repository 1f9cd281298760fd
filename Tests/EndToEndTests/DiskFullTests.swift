import Foundation
import TestSupport
import Testing

extension DurabilityTests {
    /// A node whose disk fills up.
    @Suite struct DiskFullTests {
        /// A small filesystem in memory. Mounting needs root, and some containers refuse it even then.
        struct SmallDisk {
            let path: URL

            init() throws {
                path = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-disk-\(UUID().uuidString)")
                try FileManager.default.createDirectory(at: path, withIntermediateDirectories: true)
                let result = try Subprocess.run(["mount", "-t", "tmpfs", "-o", "size=320m", "busbar-test", path.path])
                try #require(result.status == 0, "\(result.output)")
            }

            func unmount() {
                if let umount = Tools.onPath("umount") {
                    _ = try? ChildProcess(URL(fileURLWithPath: umount), [path.path]).wait(within: 20)
                }
                try? FileManager.default.removeItem(at: path)
            }
        }

        @Test(.needsMounts) func refusesWhileFullAndGoesOnAfterwards() async throws {
            try await onThread {
                let disk = try SmallDisk()
                defer { disk.unmount() }
                let node = try NodeFixture(directory: disk.path.appendingPathComponent("node"))
                defer { node.discard() }
                let filler = disk.path.appendingPathComponent("filler").path
                let result = try node.run("disk_full.py", [filler])
                expectSuccess(result)
                print("full disk: \(result.output)")
            }
        }
    }
}
