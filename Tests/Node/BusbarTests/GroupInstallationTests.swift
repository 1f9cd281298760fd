import Accounting
import ArgumentParser
import Enrollment
import EventModel
import Foundation
import MemoryPorts
import Replication
import SansIO
import TestSupport
import Testing

@testable import CellMember
@testable import NodeSettings
@testable import Trust
@testable import busbar

@Suite final class GroupInstallationTests {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-group-\(UUID().uuidString)").path
    var file: String { folder + "/etc/hub.yaml" }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func command(cells: Int) throws -> InitCommand {
        try InitCommand.parse([
            "--address", "127.0.0.1", "--cells", "\(cells)", "--config", file, "--data", folder + "/data",
        ])
    }

    /// What `init` does, apart from trying the ports.
    @discardableResult private func install(cells: Int) throws -> RecoveryKit {
        let node = try command(cells: cells).founding()
        let fresh = try FirstKit.make(for: node, hosts: ["127.0.0.1"], now: .system)
        let kit = try UnfinishedInit(fresh, kitFile: folder + "/hub.kit") {}.kit
        _ = try kit.install(founds: true)
        guard let machine = try command(cells: cells).machine() else { return kit }
        try command(cells: cells).installFurtherCells(
            beside: node,
            kit: kit,
            GroupTemplate(node.configuration, on: machine)
        )
        return kit
    }

    private func load(_ cell: String, adding text: String = "") throws -> NodeConfiguration {
        let path = "\(folder)/etc/\(cell).yaml"
        return try ConfigurationFile.parse(TextFile.read(path) + text, file: path, environment: [:])
    }

    private func failure(_ work: () throws -> some Any) -> String {
        do { _ = try work() } catch { return "\(error)" }
        return "no failure"
    }

    @Test func eachCellGetsItsPartOfTheMachineAndTheSameKit() throws {
        let kit = try install(cells: 3)
        let group = try #require(try CellGroup.local(environment: [:], folder: folder + "/etc"))
        #expect(group.cells.map(\.name) == ["hub", "hub-b", "hub-c"] && group.missing.isEmpty)
        #expect(try CellGroup.local(environment: ["BUSBAR_CONFIG": group.cells[2].file], folder: "/none") == group)
        var ports: [Int] = []
        for (slot, cell) in group.cells.enumerated() {
            let node = try load(cell.name, adding: "memoryMegabytes: 3000\n")
            #expect(node.node == "hub-1" && node.dataDirectory == "\(folder)/data/\(cell.name)")
            #expect(node.memory.totalBytes == 1_000 << 20 && node.cellMembers?.leaderSlot == slot)
            #expect(
                node.listeners.map(\.port) == [443, 7_403 + 10 * slot]
                    && node.listeners.map(\.isShared) == [true, false]
            )
            #expect(node.gateway != nil && node.warnings.isEmpty, "\(node.warnings)")
            #expect((node.cluster?.enrollment != nil) == (slot == 0))
            #expect(KitRecord.recipient(beside: cell.file) == KitRecord(kit).recipient)
            ports += node.allListeners.filter { !$0.isShared }.map(\.port)
        }
        #expect(Set(ports).count == ports.count)
        for secret in ["root.key", "admin.token", "identities.key", "node.key"] {
            #expect(try Set(group.names.map { try TextFile.read("\(folder)/etc/\($0).\(secret)") }).count == 3)
        }
    }

    @Test func anInterruptedInitIsCompleted() throws {
        try install(cells: 3)
        let kept = try TextFile.read(folder + "/etc/hub-b.root.key")
        for name in ["etc/hub-c.yaml", "etc/hub-c.api.key"] {
            try FileManager.default.removeItem(atPath: "\(folder)/\(name)")
        }
        #expect(try CellGroup.around(file)?.missing == ["hub-c"])
        #expect(failure { try install(cells: 4) }.contains("had other options"))
        try install(cells: 3)
        #expect(try load("hub-c").cell == "hub-c")
        #expect(try TextFile.read(folder + "/etc/hub-b.root.key") == kept)
    }

    @Test func aCellBecomesTheFirstOfAGroupAndKeepsItsFile() throws {
        try install(cells: 1)
        let former = try TextFile.read(file) + "# the operator's own\nmaximumHops: 4"
        try DurableFile.write(former, to: file)
        #expect(try CellGroup.around(file) == nil)
        #expect(failure { try GroupMachine(name: "hub", file: file, data: nil).layout(of: "hub-b") }.contains("--data"))
        let machine = try GroupMachine(name: "hub", file: file, data: folder + "/more")
        #expect(try machine.layout(of: "hub-b").data == folder + "/more/hub-b")
        for cells in [["hub"], ["hub", "hub-b", "hub-d"], ["hub", "hub-d"]] {
            #expect(try machine.list(cells).count == 1)
            #expect(try machine.list(cells).isEmpty)
            #expect(try TextFile.read(file) == former + "\n" + GroupSettings(cells: cells, port: 7_403).line)
        }
        // As `join` writes it.
        try DurableFile.write("group:\n  cells:\n  - \"hub\"\n  port: 8000\n" + former, to: file)
        _ = try machine.list(["hub", "hub-b"])
        #expect(try TextFile.read(file) == GroupSettings(cells: ["hub", "hub-b"], port: 8_000).line + former + "\n")
    }

    @Test func aFileFromBeforeTheGrowthKeepsTheCells() throws {
        try install(cells: 1)
        let before = try TextFile.read(file)
        let machine = try GroupMachine(name: "hub", file: file, data: folder)
        func node() throws -> NodeConfiguration {
            try ConfigurationFile.read(TextFile.read(file), file: file, environment: [:]).configuration
        }
        _ = try machine.list(["hub", "hub-b", "hub-c"])
        let grown = try node().group
        try DurableFile.write(before, to: file)
        #expect(try node().group == grown && node().listeners[0].isShared)
        #expect(try CellGroup.around(file)?.names == ["hub", "hub-b", "hub-c"])
        _ = try machine.list(["hub", "hub-b"])
        #expect(try node().group?.cells == ["hub", "hub-b"], "a command can remove a cell")
    }

    @Test func aGroupIsFoundInAFileWithWindowsLineEnds() throws {
        try install(cells: 1)
        try DurableFile.write("cell: hub\r\ngroup: {cells: [hub, hub-b], port: 7403}\r\n", to: file)
        #expect(try CellGroup.around(file)?.names == ["hub", "hub-b"])
    }

    @Test func anInterruptedGrowthLeavesACellThatAnotherMachineHasFounded() throws {
        try install(cells: 1)
        let machine = try GroupMachine(name: "hub", file: file, data: nil)
        let registry = [("hub-b", "hub-1", false), ("hub-c", "hub-2", false), ("hub-d", "hub-2", true)].map {
            RegistryEntry(
                name: $0.0,
                role: .cell,
                isGateway: true,
                accounts: [],
                organizations: [],
                labels: [:],
                nodes: [.init(name: $0.1, hosts: [], isRevoked: $0.2, expires: 0)],
                recoveryCredentials: 0
            )
        }
        for entry in registry { try machine.noteFounding(entry.name) }
        try GroupFounder.abandonCells(ofOthersIn: registry, on: machine, node: "hub-1")
        #expect(registry.map(\.name).filter(machine.isFounding) == ["hub-b", "hub-d"])
    }

    @Test func aFurtherCellInheritsWhatIsNotACellsOwn() throws {
        let node = try command(cells: 2).founding()
        let more = """
            monitoring: {port: 9100}
            log: {format: json}
            audit: {file: /var/log/audit.jsonl, files: 3}
            offsite: {url: "file:///backups"}
            accounts: [{id: "111122223333"}]

            """
        let template = try GroupTemplate(node.configuration + more, on: #require(try command(cells: 2).machine()))
        let further = try template.founding(
            "hub-b",
            node: "hub-1",
            host: "127.0.0.1",
            issuers: ["a:1"],
            cells: ["hub", "hub-b"]
        )
        let text = try template.configuration(of: further)
        let values = try ConfigurationFile.read(text, file: file, environment: [:]).configuration.settings.values
        #expect(["monitoring.port", "log.format", "audit.files"].map { values[$0] } == [["7415"], ["json"], ["3"]])
        for absent in ["offsite", "accounts", "enrollment", "audit.jsonl", "/hub.", "/hub/"] {
            #expect(!text.contains(absent))
        }
    }

    @Test(arguments: ["0", "17", "-1", "many", "2.5"]) func aBadNumberOfCellsIsRefused(count: String) {
        #expect(failure { try InitCommand.parse(["--address", "10.0.0.1", "--cells=\(count)"]) }.contains("cells"))
        #expect(failure { try GrowCommand.parse(["--cells=\(count)"]) }.contains("cells"))
    }

    @Test func cellsThatDoNotFitAreRefused() throws {
        let text = try command(cells: 2).founding().configuration
        let machine = try #require(try command(cells: 2).machine())
        let small = try GroupTemplate(text + "memoryMegabytes: 500\nmonitoring: {port: 7413}\n", on: machine)
        try small.requireMemory(for: 3)
        #expect(failure { try small.requireMemory(for: 4) }.contains("128 MB each"))
        #expect(failure { try small.requireRoom(for: ["hub-b"]) }.contains("needs port 7413"))
        #expect(failure { try GroupPorts(of: "hub-c", first: "hub", firstPeerPort: 65_520) }.contains("65536"))
        #expect(failure { try GroupTemplate("cell: west\n", on: machine) }.contains("busbar init"))
    }

    @Test(arguments: [
        "{cells: [hub-b], port: 7403}", "{cells: [hub, hub], port: 7403}", "{cells: [hub, ../x], port: 7403}",
        "{cells: [hub]}", "{cells: [hub], port: 8080}", "{cells: [hub], port: 7403, size: 2}", "3",
    ])
    func aBadSectionIsAMistake(section: String) throws {
        let base =
            "cell: hub\ndata: /data\nlisteners: [{port: 8080}]\nadmin: {port: 9090}\nidentities: {file: /data/i.json}\n"
        let reading = try ConfigurationFile.read(base + "group: \(section)\n", file: file, environment: [:])
        #expect(reading.problems.contains { $0.path.isWithin("group") })
    }

    @Test func aMemberLeavesTheSharedPortsOnlyWithoutALeaderOrWhenRevoked() {
        let shard = VirtualShard()
        var hasLeader = false
        var isWithdrawn = false
        var isRevoked = false
        SharedPortWatch(clock: shard, hasLeader: { hasLeader }, isRevoked: { isRevoked }) { isWithdrawn = $0 }.start()
        for (leader, seconds, expected) in [
            (false, 4, false), (true, 1, false), (false, 4, false), (false, 3, true), (true, 1, false),
        ] {
            hasLeader = leader
            shard.advance(by: .seconds(seconds))
            #expect(isWithdrawn == expected)
        }
        isRevoked = true
        shard.advance(by: .seconds(1))
        #expect(isWithdrawn)
    }

    @Test func theTokenOfAGroupIsShortAndDetectsEveryCopyingError() throws {
        let roots = try #require(try install(cells: 1).authority?.certificate)
        let cells = ["hub"] + GroupNames.further(than: "hub").prefix(7)
        var random = SeededGenerator(seed: 78)
        let texts = try cells.map { cell in
            let own = try #require(NodeIdentity(authority: "busbar.internal", cell: cell, node: "hub-1"))
            var token = JoinToken(
                cellOf: own,
                members: ["hub-1": "10.0.0.1:7401"],
                roots: [],
                expires: .init(milliseconds: 1),
                using: &random
            )
            token.kind = JoinToken.nodeKind
            token.node = NodeInvitation(
                name: "hub-2",
                trustDomain: "busbar.internal",
                issuer: "hub",
                addresses: ["hub-1": "10.0.0.1:7410"],
                roots: roots,
                hosts: []
            )
            return try token.text()
        }
        let text = try GroupToken(node: "hub-2", cells: cells, tokens: texts).text()
        #expect(try GroupToken(text: " \(text)\n").parts.map(\.text) == texts)
        #expect(text.count < 4_000)
        #expect(failure { try JoinToken(text: text) }.contains("upgrade Busbar"))
        let line = TokenArguments(["join", String(text.prefix(80)), String(text.dropFirst(80)), "extra"])
        #expect(line.arguments == ["join", text, "extra"] && line.hiding("bad \(text)") == "bad TOKEN")
        for cut in stride(from: 12, to: text.count, by: 97) {
            for damaged in [String(text.prefix(cut)), String(text.prefix(cut) + text.dropFirst(cut + 1))] {
                #expect(failure { try GroupToken(text: damaged) }.contains("incomplete or was altered"))
            }
        }
        #expect(throws: JoinFailure.self) { try GroupToken(node: "hub-2", cells: cells + ["../x"], tokens: texts) }
    }
}
