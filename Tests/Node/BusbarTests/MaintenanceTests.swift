import Assembly
import Authorization
import EventModel
import Foundation
import MemoryNode
import MemoryPorts
import NodeSettings
import Router
import TestSupport
import Testing

@testable import AdminAPI
@testable import busbar

/// What `busbar backup`, `busbar restore` and `busbar drain` rest on.
@Suite struct MaintenanceTests {
    /// The other files that a configuration names may be missing on a new machine.
    @Test func aConfigurationNamesTheDataDirectory() throws {
        let folder = try TemporaryFolders.make("busbar-restore")
        let file = folder.appendingPathComponent("node.yaml")
        try "cell: main\ndata: /var/lib/busbar/main\nidentities: {file: /none}\n"
            .write(to: file, atomically: true, encoding: .utf8)
        #expect(try RestoreCommand.dataDirectory(in: file.path) == "/var/lib/busbar/main")
        try "cell: main\n".write(to: file, atomically: true, encoding: .utf8)
        #expect(throws: BackupCommand.Failure.self) { try RestoreCommand.dataDirectory(in: file.path) }
    }

    @Test func onlyAnIdentityFileInTheDataDirectoryBelongsToABackup() throws {
        let folder = try TemporaryFolders.make("busbar-others")
        let data = folder.appendingPathComponent("data")
        try FileManager.default.createDirectory(at: data, withIntermediateDirectories: true)
        var configuration = NodeConfiguration()
        configuration.dataDirectory = data.path
        #expect(BackupEndpoint.others(configuration) == [])
        configuration.identities = .init(file: data.path + "/a/identities.json", sealingKeyFile: data.path + "/key")
        #expect(BackupEndpoint.others(configuration) == [], "a node needs no identity file")
        try FileManager.default.createDirectory(atPath: data.path + "/a", withIntermediateDirectories: true)
        try "{}".write(toFile: data.path + "/a/identities.json", atomically: true, encoding: .utf8)
        #expect(BackupEndpoint.others(configuration) == ["a/identities.json"])
        configuration.identities?.file = folder.path + "/identities.json"
        #expect(BackupEndpoint.others(configuration) == [])
    }

    @Test func aDrainingNodeTellsWhatIsLeft() throws {
        let shard = VirtualShard()
        let account = try #require(AccountID("111122223333"))
        let environment = MemoryEnvironment(clock: shard, store: MemoryStore { shard.post($0) }, seed: 1)
        let parts = AssembledNode(hosting: [account], AssemblySettings(), in: environment)
        let router = parts.router
        parts.start { _ in }
        shard.run()
        let lines = { (messages: [AccountID: UInt64]) in DrainEndpoint.view(router, messages).lines }
        #expect(lines([:]) == ["The node is not draining: it takes new events and messages."])
        router.isDraining = true
        #expect(lines([:]) == ["Nothing waits for delivery. The node may stop."])
        #expect(
            lines([account: 1]) == [
                "1 message in the queues of account 111122223333",
                "Nothing waits for delivery. The node may stop. The messages stay on its disk until consumers take them.",
            ]
        )
        #expect(DrainEndpoint.view(router, [:]).done)
    }
}
