import Assembly
import EventModel
import MemoryPorts
import PeerProtocol
import Router
import ServiceKit
import Simulation
import StorePorts
import Testing

@testable import AccountMigration

/// Moves between cells of different versions.
@Suite struct MoveFormatTests {
    private struct Row: ResourceRecord {
        static let kind = ResourceKey.Kind("later-row")
        static let restoration = Restoration.goesBack
        static let pluralName = "later rows"
        let minimumLogFormat: UInt8

        init(format: UInt8) { minimumLogFormat = format }
        init?(_ object: JSONObject) { self.init(format: UInt8(object["format"]?.integer ?? 0)) }
        var object: JSONObject { ["format": .integer(minimumLogFormat)] }
    }

    private let scene = AccountMoveScene()
    private var tables: [ResourceTable<Row>] = []

    init() {
        tables = (0...1).map { index in
            let router = scene.peers.cell(index).router
            let table = ResourceTable<Row>(router.resourceStorage, quota: 1)
            router.durableServices.add(table)
            return table
        }
    }

    private var key: ResourceKey { tables[0].key("r", of: scene.a, region: "us-east-1") }

    private func put(format: UInt8) {
        tables[0].put(key) { (_: Row?) throws(ResourceError) in
            Row(format: format)
        } completion: { (_: Result<Row, ResourceError>) in
        }
        scene.peers.run(.seconds(1))
    }

    private func move() throws -> String {
        try scene.begin()
        scene.peers.run(.seconds(30))
        return try #require(scene.status?.text)
    }

    @Test func onlyAnAccountWithLaterRowsWaitsForTheUpgradeOfAllMembers() throws {
        scene.peers.machines[1].store.faults.commonFormat = StoreMark.oldestMemberFormat
        put(format: StoreMark.newestFormat)
        var findings: MoveFindings?
        scene.peers.cell(0).parts.moves.check(scene.a, to: "c1") { findings = $0 }
        scene.peers.run(.seconds(2))
        #expect(findings?.obstacles.joined().contains("Upgrade all its members first") == true)
        #expect(try move().contains("Upgrade all its members first") && scene.hosts == [0])
        put(format: 0)
        #expect(try move().contains("has moved") && tables[1][key]?.minimumLogFormat == 0)
    }

    @Test(arguments: [StoreMark.newestFormat, StoreMark.newestFormat + 1])
    func aCellTakesTheFormatsThatItReads(format: UInt8) throws {
        put(format: format)
        _ = try move()
        #expect(scene.hosts == [format > StoreMark.newestFormat ? 0 : 1])
    }

    @Test func theFeaturesThatTheLastReleaseNamesAreAccepted() {
        var offer = scene.peers.cell(0).parts.moves.offer(for: scene.a)
        for name in ["quoted-paths", "networks", "remote-targets"] { offer.services[name] = 1 }
        var refusals: [String?] = []
        for _ in 0...1 {
            scene.peers.cell(1).parts.moves.refusal(of: offer, for: scene.a) { refusals.append($0) }
            offer.services["unknown"] = 1
            scene.peers.run(.seconds(1))
        }
        #expect(refusals.map { $0?.contains("lacks the service unknown") } == [nil, true])
    }

    @Test(arguments: [("missing-periods", "a release before 0.5.0"), ("store-format", "Upgrade all its members")])
    func theRefusalOfAnEarlierVersionNamesTheStep(service: String, step: String) {
        let refusal = "the cell lacks the service \(service), which the account uses. Upgrade it first"
        #expect(AccountMoves.explained(refusal).contains(step))
    }
}
