import ArgumentParser
import Backups
import Enrollment
import Foundation
import Offsite
import SansIO
import Testing

@testable import NodeSettings
@testable import busbar

@Suite final class GroupRecoveryTests {
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent("busbar-group-\(UUID().uuidString)").path

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true) }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func firstKit() throws -> RecoveryKit {
        var node = CellFounding(
            configuration: folder + "/etc/hub.yaml",
            data: folder + "/lib/hub",
            cell: "hub",
            node: "hub-1",
            trustDomain: "busbar.internal",
            address: NodeEndpoint(host: "127.0.0.1", port: 7401),
            ipAddress: "127.0.0.1",
            issuer: ("hub", ["127.0.0.1:7410"])
        )
        node.enrollment = (7410, nil)
        var kit = try FirstKit.make(for: node, hosts: ["127.0.0.1"], now: .system)
        kit.secret = try KitSecret.make()
        return kit
    }

    @Test(arguments: [["s3://backups/hub/", "s3://backups/hub/cells/hub-b"], ["/mnt/x/../day/", "/mnt/day.hub-b"]])
    func aFurtherCellHasAPlaceOfItsOwn(texts: [String]) throws {
        let places = try GroupPlaces(texts[0], first: "hub")
        #expect(places.place(of: "hub") == places.root && places.place(of: "hub-b") == texts[1])
        #expect(places.namedCell == nil)
        #expect(try GroupPlaces(texts[1], first: "hub").namedCell == "hub-b")
        #expect(try GroupPlaces(texts[1], first: "hub-b").namedCell == nil, "the kit of that cell alone")
    }

    @Test func aCellThatTheEscrowLacksIsFoundByItsBackup() throws {
        let places = try GroupPlaces("file://" + folder, first: "hub")
        #expect(throws: BucketFailure.self, "not mounted") { try places.prepare(for: "hub-c") }
        try DurableFile.write("", to: "\(folder)/\(DirectoryBucket.marker)")
        try places.prepare(for: "hub-c")
        try DirectoryBucket(path: folder + "/cells/hub-c").put("keys/1", [1])
        let bucket = DirectoryBucket(path: folder)
        #expect(try places.cells(beyond: ["hub", "hub-b"], in: bucket) == ["hub", "hub-b", "hub-c"])
        #expect(try places.cells(beyond: [], in: bucket) == ["hub", "hub-c"], "a removal leaves a gap")
        #expect(try places.cells(beyond: [], in: MemoryBucket(pageSize: 20)) == ["hub"])
    }

    @Test func aFurtherCellGoesBesideTheFirst() throws {
        let kit = try firstKit()
        let further = try kit.forCell("hub-b")
        #expect(further.configuration.path == folder + "/etc/hub-b.yaml" && further.data == folder + "/lib/hub-b")
        #expect(further.secret == kit.secret && further.authority == nil)
        #expect(throws: RecoveryKit.Failure.self) { try kit.forCell("../passwd") }
    }

    @Test func theFilesOfAMachineThatMissedANewCellJoinTheGroup() throws {
        var files = try firstKit()
        let former = files
        try files.setGroup(["hub"])
        #expect(files == former)
        try files.setGroup(["hub", "hub-b"])
        try files.addSeed(NodeEndpoint(host: "10.1.0.1", port: 7401))
        let node = try files.reading().configuration
        #expect(node.group == GroupSettings(cells: ["hub", "hub-b"], port: 7403))
        #expect(node.cluster?.gossip?.seeds == [NodeEndpoint(host: "10.1.0.1", port: 7401)])
        try files.setGroup(["hub"], without: ["hub-b"])
        #expect(try files.groupCells() == ["hub"])
    }

    @Test func onlyTheSealingKeyOpensAHandover() throws {
        let kit = try firstKit()
        var bucket = BucketSettings(url: try BucketURL("s3://backups/hub"))
        bucket.credentials = .init(id: "id", secret: "the secret")
        let handover = try BackupHandover(
            kits: [#require(kit.secret).recipient],
            offsite: OffsiteSettings(bucket: bucket)
        )
        let file = kit.configuration.path
        let sealed = try kit.withFiles { try handover.sealed(for: file) }
        #expect(try kit.withFiles { try BackupHandover(opening: sealed, with: file) } == handover)
        #expect(handover.offsite?.secretAccessKey == "the secret" && handover.offsite?.retentionDays == 7)
        let other = try firstKit()
        #expect(throws: (any Error).self) { try other.withFiles { try BackupHandover(opening: sealed, with: file) } }
    }

    @Test(arguments: [["a b"], ["hub-b="], ["hub", "hub"], ["hub-b=/a/directory"]])
    func aBadChoiceOfCellsIsRefused(cells: [String]) throws {
        let line = ["s3://backups/hub", "--kit", "hub.kit"]
        _ = try RecoverCommand.parse(line + ["--cell", "hub", "--cell", "hub-b=s3://other/b"])
        #expect(throws: (any Error).self) { try RecoverCommand.parse(line + cells.flatMap { ["--cell", $0] }) }
    }
}
