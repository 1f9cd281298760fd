import Cluster
import EventModel
import Foundation
import Membership
import MemoryPorts
import NodeCluster
import SansIO
import StorePorts
import TLS
import Testing

@testable import NodeSettings
@testable import Trust

@Suite struct SuccessionTests {
    private let second = Incarnation(epoch: 1, id: .max - 1)
    private let hub = FactScene.hub

    private func at(_ host: String) -> NodeEndpoint { FactScene.at(host) }

    private func altered(_ succession: CellSuccession, _ field: String, to value: Any?) throws -> CellSuccession {
        var object = try #require(JSONSerialization.jsonObject(with: Data(succession.bytes)) as? [String: Any])
        object[field] = value
        let bytes = Array(try JSONSerialization.data(withJSONObject: object))
        return try #require(CellSuccession(bytes: bytes))
    }

    @Test func onlyTheCellItselfCanSupersedeIt() throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "old")
        scene.run(1)
        let before = try scene["old"].rows
        let incarnation = Incarnation(epoch: 1, id: 5)
        let genuine = try scene.succession(of: "hub-1", incarnation, at: ["new"])
        let changes: [(String, Any?)] = [
            ("signature", nil), ("chain", nil), ("chain", "text"), ("addresses", ["elsewhere:1"]),
            ("standby", ["elsewhere:1"]), ("time", genuine.time + 1), ("incarnation", ["epoch": 2, "id": 5]),
            ("addresses", ["a b"]), ("cell", "example.com/west"), ("cell", "hub"),
        ]
        var refused = try changes.map { try altered(genuine, $0, to: $1) }
        refused.append(try altered(scene.succession(of: "west-1", incarnation), "cell", to: "\(hub)"))
        refused.append(try FactScene().succession(of: "hub-1", incarnation))
        refused.append(try scene.succession(of: "hub-1", Incarnation(epoch: .max, id: 0)))
        for succession in refused {
            #expect(try scene.offer(succession, to: "old") != nil)
            #expect(try scene["old"].rows == before && scene.superseded.isEmpty)
        }
        #expect(try scene.post(Array("{".utf8), to: scene["old"]).response?.status == 400)
        #expect(try scene.offer(genuine, to: "old") == nil && scene.superseded == ["old": incarnation])
        scene.superseded = [:]
        try scene.start("hub-1", at: "old")
        #expect(scene.superseded == ["old": incarnation])
    }

    /// The signature is valid, and so is the certificate.
    @Test func aNodeCannotSignForAnotherCell() throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "old")
        let own = try scene.succession(of: "west-1", Incarnation(epoch: 1, id: 5))
        let signer = try scene.trust(of: "west-1")
        func signed(for cell: String) throws -> CellSuccession {
            let text = "busbar succession 1\n\(cell)\n\(own.incarnation)\n\(own.time)\n\n"
            let signature = Data(try signer.sign(Array(text.utf8)).bytes).base64EncodedString()
            return try altered(altered(own, "cell", to: cell), "signature", to: signature)
        }
        #expect(
            try scene.offer(signed(for: "\(hub)"), to: "old")?.contains("not signed by a node of that cell") == true
        )
        #expect(try scene.offer(signed(for: own.cell), to: "old") == nil && scene.superseded.isEmpty)
    }

    @Test func aRevokedOrExpiredCertificateMakesNone() throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "hub")
        let (west, east) = (try scene.succession(of: "west-1", second), try scene.succession(of: "east-1", second))
        let name = NameRevocation(uri: FactScene.node("west-1", at: "").identity.uri, cutoff: scene.shard.now)
        try scene.sign([#require(EdgeSerial(name.serial))], at: "hub")
        #expect(try scene.offer(west, to: "hub")?.contains("revoked") == true)
        scene.skip(.seconds(3_000))
        #expect(try scene.offer(east, to: "hub")?.contains("expired") == true)
        #expect(try scene["hub"].rows.others.isEmpty)
    }

    @Test func aCellIsFoundAtItsStandbyAddressOnlyOnceItIsPromoted() throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "old")
        try scene.start("west-1", at: "west")
        try scene["old"].keeper.standby = ["standby"]
        try scene["old"].neighbours.configured = [FactScene.node("west-1", at: "west")]
        scene.run(2)
        // The site is lost, and the other cell restarts meanwhile.
        scene.stop("old")
        try scene.start("west-1", at: "west").neighbours.configured = [FactScene.node("hub-1", at: "old")]
        try scene.restore("old", at: "standby")
        try scene.start("hub-1", at: "standby").keeper.standby = ["standby"]
        scene.run(12)
        #expect(try scene.dialled.contains("standby") && scene["west"].homes.isEmpty)
        try scene.start("hub-1", at: "standby", promotedTo: second)
        scene.run(6)
        #expect(try scene["west"].homes[hub]?.endpoint == at("standby"))
        #expect(try scene["west"].trust.incarnations.others == ["spiffe://example.com/cell/hub/node/": second])
        try scene.start("hub-1", at: "old")
        scene.run(6)
        #expect(try scene.superseded == ["old": second] && scene["west"].homes[hub]?.endpoint == at("standby"))
    }

    @Test(arguments: [["a", "b"], ["b", "a"]])
    func ofTwoPromotionsTheHigherOneSurvives(order: [String]) throws {
        let scene = try FactScene()
        let higher = Incarnation(epoch: 1, id: .max)
        try scene.start("west-1", at: "west")
        try scene.start("east-1", at: "east")
        try scene["west"].neighbours.peers = [FactScene.peer("east-1", at: "east")]
        for host in order {
            try scene.start("hub-1", at: host, promotedTo: host == "a" ? second : higher)
            try scene[host].neighbours.configured = [FactScene.node("west-1", at: "west")]
            scene.run(3)
        }
        scene.run(31)
        #expect(try scene.superseded == ["a": higher] && scene["west"].homes[hub]?.endpoint == at("b"))
        #expect(try scene["east"].rows.others["\(hub)"]?.incarnation == higher)
    }

    @Test func aSuccessionIsSignedAnewOnlyWhenOthersCouldNotVerifyIt() throws {
        let scene = try FactScene()
        try scene.start("hub-1", at: "new", promotedTo: second)
        try scene.start("west-1", at: "west")
        let site = try scene["new"]
        let first = try #require(site.rows.own)
        site.members.append(FactScene.node("hub-2", at: "0.0.0.0"))
        scene.run(200)
        try scene.issue("hub-1")
        _ = site.trust.store.reload()
        scene.run(50)
        #expect(site.rows.own == first)
        site.keeper.stop()
        scene.run(150)
        #expect(try scene.offer(first, to: "west") != nil)
        try scene.start("hub-1", at: "new")
        scene.run(1)
        let renewed = try #require(scene["new"].rows.own)
        #expect(try renewed.incarnation == second && scene.offer(renewed, to: "west") == nil)
        #expect(scene.dialled.isEmpty && scene.superseded.isEmpty)
    }

    @Test func aSuccessionIsInForceWhileTheStoreFails() throws {
        let scene = try FactScene()
        try scene.start("west-1", at: "west")
        let west = try scene["west"]
        west.store.faults.isFailing = true
        #expect(try scene.offer(scene.succession(of: "hub-1", second), to: "west") == nil)
        #expect(west.keeper.successions.isUnsaved && west.trust.incarnations.others.count == 1)
        west.store.faults.isFailing = false
        scene.run(6)
        try scene.start("west-1", at: "west")
        #expect(try scene["west"].rows.others["\(hub)"]?.incarnation == second)
    }

    @Test func configuredAddressesStayIfOneOfThemLeadsToThePromotedCell() throws {
        let node = try #require(NodeIdentity(authority: hub.authority, cell: "hub", node: "hub-1"))
        let cell = NodeConfiguration.Cell(
            name: "hub",
            accounts: [],
            nodes: ["a", "b"].map { .init(identity: node, endpoint: at($0)) }
        )
        var promoted = PromotedCells()
        promoted.cellsOfSeeds = [at("a"): hub, at("b"): hub]
        for (home, expected) in [("b", ["a", "b"]), ("c", ["c"])] {
            promoted.homes[hub] = PeerNode(identity: node, endpoint: at(home))
            #expect(promoted.relocate([cell])[0].nodes.map(\.endpoint.host) == expected)
            #expect(promoted.relocate(seeds: ["a", "b", "other"].map(at)).map(\.host) == expected + ["other"])
        }
    }

    @Test func aSuccessionThatOthersWouldRefuseStaysInForceAndIsNotPassedOn() throws {
        let scene = try FactScene()
        let west = try scene.start("west-1", at: "west")
        #expect(try scene.offer(scene.succession(of: "hub-1", second), to: "west") == nil)
        scene.run(610)
        let east = try scene.start("east-1", at: "east")
        west.neighbours.configured = [FactScene.node("east-1", at: "east")]
        east.neighbours.configured = [FactScene.node("west-1", at: "west")]
        east.keeper.standby = []
        scene.run(5)
        #expect(scene.dialled.contains("west") && east.keeper.successions.refusal == nil && east.rows.others.isEmpty)
        #expect(west.trust.incarnations.others.count == 1)
    }

    @Test func theEncodingIsTheReleasedOne() throws {
        let text =
            #"{"addresses":["a:1"],"cell":"d/c","chain":"x\n","incarnation":{"epoch":1,"id":18446744073709551615},"#
            + #""signature":"/+8=","standby":[],"time":5}"#
        #expect(CellSuccession(bytes: Array(text.utf8))?.bytes == Array(text.utf8))
    }
}
