import EventModel
import Gateway
import Membership
import MemoryPorts
import SansIO
import StorePorts
import TLS
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import Trust

private let (a, b) = ("111122223333", "444455556666")

/// An operator's commands, through the drivers that they call.
@Suite struct TrustOperationTests {
    private let port = OpenSSLCertificates()

    private func expect(_ part: String, at place: SourceLocation = #_sourceLocation, _ body: () throws -> some Any) {
        do {
            Issue.record("accepted: \(try body())", sourceLocation: place)
        } catch {
            #expect("\(error)".contains(part), "\(error)", sourceLocation: place)
        }
    }

    @Test func anEdgeThatIsInvitedAgainKeepsItsOrganizationOnlyWithItsAccounts() throws {
        let scene = try IssuerScene()
        try scene.joinEdge(scene.inviteEdge("shop", [a], organization: "o-a1"))
        try scene.revokeEdge("shop")
        try scene.lead()
        #expect(try scene.inviteEdge("shop", [b]).edge?.organization == nil)
        #expect(try scene.inviteEdge("shop", nil, organization: "").edge?.organization == nil)
        #expect(try scene.inviteEdge("shop", [b, a]).edge?.organization == "o-a1")
        let leaf = try scene.joinEdge(scene.inviteEdge("shop", nil)).leaf
        #expect(leaf.identity.dnsNames == ["\(a).account.example.com", "o-a1.organization.example.com"])
        #expect(scene.issuer?.entries.last?.organizations == ["o-a1"])
    }

    @Test func noEdgeGetsTheAccountOrTheNameOfACellThatIsDown() throws {
        let scene = try IssuerScene()
        try scene.join("east", "east-1")
        let early = try scene.inviteEdge("shop", [a])
        var claim = GrantRequest.Claim()
        (claim.accounts, claim.cell) = ([a], "east")
        #expect(try scene.result { scene.plane?.grants.claim(claim, completion: $0) } == [])
        scene.stop("east-1")
        try scene.lead()
        expect("granted to cell east") { try scene.inviteEdge("shop", [a]) }
        expect("granted to cell east") { try scene.joinEdge(early) }
        expect("a cell named east exists") { try scene.inviteEdge("east", [b]) }
        try scene.joinEdge(scene.inviteEdge("shop", [b]))
        expect("named shop exists") { try scene.send(.invite(scene.order("shop", "shop-1"))) }
    }

    @Test func theIssuingCellNamesTheHolderOfAnAccountAlsoWhileThatIsDown() throws {
        let scene = try IssuerScene()
        func holder(_ text: String) throws -> GrantHolder? {
            let account = try #require(AccountID(text))
            let all: [GrantHolder] = try scene.result {
                (done: @escaping (Result<[GrantHolder], JoinFailure>) -> Void) in
                scene.plane?.grants.holder(of: account) { found in done(found.map { one in one.map { [$0] } ?? [] }) }
            }
            return all.first
        }
        try scene.join("east", "east-1")
        var claim = GrantRequest.Claim()
        (claim.accounts, claim.cell) = ([a], "east")
        #expect(try scene.result { scene.plane?.grants.claim(claim, completion: $0) } == [])
        scene.stop("east-1")
        try scene.lead()
        #expect(try holder(a) == GrantHolder(cell: "east", isFormer: false))
        #expect(try holder(b) == nil)
        try scene.joinEdge(scene.inviteEdge("shop", [b]))
        #expect(try holder(b)?.cell == "shop")
    }

    @Test func aGatewayHasItsNameUntilTheGrantEnds() throws {
        let (scene, name) = (try IssuerScene(), GatewayProtocol.certificateName(trustDomain: IssuerScene.domain))
        func grant(_ cell: String, _ isGranted: Bool) throws -> [String] {
            try scene.result { scene.issuer?.setGateway(cell, isGranted: isGranted, completion: $0) }
        }
        try scene.join("west", "west-1")
        expect("no node of a cell north") { try grant("north", true) }
        #expect(try grant("west", true) == [] && scene["west-1"].peer.identity.dnsNames == [name])
        for isRestored in [false, true] {
            try scene.lead(restored: isRestored)
            scene.wait(101)
        }
        let former = try scene["west-1"].peer
        #expect(try former.identity.dnsNames == [name] && grant("west", false) == [])
        scene.wait(110)
        #expect(try scene.refusal(of: former) == .certificateRevoked && scene["west-1"].peer.identity.dnsNames == [])
    }

    @Test func theOnlyNodeIsRevokedOnlyWhenConfirmedAndReturnsWithItsAttributes() throws {
        let scene = try IssuerScene()
        scene.grants["east"] = [a]
        try scene.join("east", "east-1", hosts: ["10.0.0.2", "east.example.org"])
        expect("is the only node") {
            try scene.send(.revoke(cell: "east", node: "east-1", force: false, confirmed: nil))
        }
        #expect(try scene.refusal(of: scene["east-1"].peer) == nil)
        try scene.send(.revoke(cell: "east", node: "east-1", force: false, confirmed: true))
        expect("has not enrolled east/east-2") { try scene.send(.readmit(scene.order("east", "east-2"))) }
        let token = try #require(try scene.send(.readmit(scene.order("east", "east-1"))).token)
        let keys = try [port.makeKey(), port.makeKey()]
        func join(isInPlace: Bool) throws -> NodeCredentialSet {
            try scene.result {
                scene.joiner.enrollNode(
                    token: token,
                    peerKey: keys[0],
                    apiKey: keys[1],
                    host: nil,
                    isInPlace: isInPlace,
                    completion: $0
                )
            }.credentials
        }
        expect("for the machine that has") { try join(isInPlace: false) }
        let credentials = try join(isInPlace: true)
        let leaf = try X509Certificate.parse(credentials.peers.chain, name: "")[0]
        #expect(try scene.refusal(of: leaf) == nil && leaf.identity.dnsNames == IssuerScene.names([a]))
        #expect(
            try X509Certificate.parse(credentials.api ?? "", name: "")[0].hosts == ["east.example.org", "10.0.0.2"]
        )
    }

    @Test func aChangedAddressReachesTheCertificateAtOnce() throws {
        let scene = try IssuerScene()
        scene.wait(1)
        let outcome = try scene.send(.changeHosts(node: "hub-1", adding: ["10.9.9.9"], removing: ["first"]))
        #expect(try outcome.lagging == [] && scene["hub-1"].api.hosts == ["10.9.9.9"])
        expect("host names") { try scene.send(.changeHosts(node: nil, adding: [], removing: ["10.9.9.9"])) }
        expect("may have") {
            try scene.send(.changeHosts(node: nil, adding: ["gateway.role.example.com"], removing: []))
        }
    }

    @Test(arguments: [false, true]) func aKitRecoversItsOwnCellUntilItIsReplaced(isRestored: Bool) throws {
        let scene = try IssuerScene()
        scene.grants = ["east": [a], "west": [b]]
        try scene.join("east", "east-1", hosts: ["10.0.0.2", "east.example.org"])
        try scene.join("west", "west-1", hosts: ["10.0.0.3"])
        let (kit, next) = (try port.makeKey(), try port.makeKey())
        var order = RecoveryOrder(role: .node, cell: "east", node: "east-2", hosts: ["10.1.0.2"])
        order.credential = try scene.register([kit], by: "east-1").first
        order.formerCertificate = try scene["east-1"].peer.pem
        scene.stop("east-1")
        scene.grants["east"] = isRestored ? nil : [a]
        try scene.lead(restored: isRestored)
        scene.wait(1)

        var (foreign, posing) = (order, order)
        (foreign.cell, posing.hosts) = ("west", ["10.0.0.3"])
        expect("never registered") { try scene.recover(foreign, kit: kit) }
        expect("never registered") { try scene.recover(order, kit: next) }
        expect("belongs to cell west") { try scene.recover(posing, kit: kit) }
        try scene.recover(order, kit: kit)
        #expect(try scene["east-2"].peer.identity.dnsNames == IssuerScene.names([a]))
        #expect(try scene["east-2"].api.hosts == (isRestored ? [] : ["east.example.org"]) + ["10.1.0.2"])
        #expect(try scene.refusal(of: scene["east-1"].peer) == nil)
        #expect(try scene.send(.revokeOthers(keeping: []), from: "east-2").enrolled == ["east-1"])
        #expect(try scene.refusal(of: scene["east-1"].peer) == .certificateRevoked)

        _ = try scene.register([next], revoked: [kit], by: "east-2")
        order.node = "east-3"
        for isRestored in [false, true] {
            scene.wait(1)
            try scene.lead(restored: isRestored)
            expect("credential is revoked") { try scene.recover(order, kit: kit) }
        }
    }

    @Test func aRecoveredEdgeReplacesTheFormerOneWhenItFirstAsks() throws {
        let scene = try IssuerScene()
        let former = try scene.joinEdge(scene.inviteEdge("shop", [a], organization: "o-a1"))
        let kit = try port.makeKey()
        var order = RecoveryOrder(role: .edge, cell: "shop", node: "shop", hosts: [])
        order.credential = try scene.register([kit], as: former.leaf.identity).first
        let key = try port.makeKey()
        func recover(_ key: String) throws -> X509Certificate {
            let chain = try scene.result {
                scene.joiner.recover(
                    order,
                    key: kit,
                    peerKey: key,
                    apiKey: nil,
                    at: scene.registrar.addresses,
                    registrar: scene.registrar.cell,
                    completion: $0
                )
            }.peers.chain
            return try X509Certificate.parse(chain, name: "")[0]
        }
        let fresh = IssuerScene.Edge(key: key, leaf: try recover(key))
        #expect(try fresh.leaf.identity == former.leaf.identity && scene.renew(former) == 200)
        #expect(try [scene.renew(fresh), scene.renew(fresh), scene.renew(former)] == [503, 200, 422])
        #expect(
            try [former, fresh].map { try scene.refusal(of: $0.leaf, isEdge: true) } == [.certificateRevoked, nil]
        )

        try scene.revokeEdge("shop")
        scene.wait(10)
        try scene.lead(restored: true)
        try scene.joinEdge(scene.inviteEdge("shop", [a]))
        expect("credential is revoked") { try recover(port.makeKey()) }
    }

    @Test func aRevokedCredentialIsNotIssuedAgainWhenTheEdgeReturns() throws {
        let scene = try IssuerScene()
        let former = try scene.joinEdge(scene.inviteEdge("shop", [a]))
        try scene.joinEdge(scene.inviteEdge("till", [b]))
        let (kit, next) = (try port.makeKey(), try port.makeKey())
        _ = try scene.register([kit], as: former.leaf.identity)
        for name in ["shop", "shop", "till"] { try scene.revokeEdge(name) }
        #expect(scene.issuer?.registry.credentials.keys.sorted() == ["edge/shop"])
        scene.wait(10)
        try scene.lead()
        let again = try scene.joinEdge(scene.inviteEdge("shop", nil))
        #expect(try scene.register([kit, next], as: again.leaf.identity).map(\.isEmpty) == [true, false])
        let order = RecoveryOrder(role: .edge, cell: "shop", node: "shop", hosts: [])
        func recover(_ key: String) throws -> NodeCredentialSet {
            let peerKey = try port.makeKey()
            return try scene.result {
                scene.joiner.recover(
                    order,
                    key: key,
                    peerKey: peerKey,
                    apiKey: nil,
                    at: scene.registrar.addresses,
                    registrar: scene.registrar.cell,
                    completion: $0
                )
            }
        }
        expect("credential is revoked") { try recover(kit) }
        _ = try recover(next)
    }

    @Test func aRetirementThatOnlyTheListHasIsFinished() throws {
        let scene = try IssuerScene()
        scene.grants["east"] = [a]
        try scene.join("east", "east-1")
        let issuer = try #require(scene.issuer)
        let _: [String] = try scene.result { issuer.setGateway("east", isGranted: true, completion: $0) }
        #expect(issuer.registry.names(of: "east").count == 2)
        let east = CellIdentity(authority: IssuerScene.domain, cell: "east")
        issuer.refresh(.node, revoking: [CellRetirement.entry(for: east, now: issuer.now)])
        scene.wait(10)
        scene.grants = [:]
        try scene.lead()
        #expect(scene.issuer?.registry.names(of: "east") == [] && scene.issuer?.registry.nodes(of: "east") == [])
    }

    @Test func onlyAnAddressOfAnotherMachineIsLacking() {
        #expect(["127.0.0.1", "192.0.2.1"].map(AddressCheck.lacks) == [false, true])
    }

    @Test func aRetiredCellKeepsNothingAndItsNameIsNotGivenAgain() throws {
        let scene = try IssuerScene()
        scene.grants["east"] = [a]
        try scene.join("east", "east-1")
        let kit = try port.makeKey()
        _ = try scene.register([kit], by: "east-1")
        #expect(try scene.issuer?.consequences(ofRetiring: "east").joined().contains(a) == true)
        for _ in 1...2 {
            try scene.result { (done: @escaping (Result<Void, any Error>) -> Void) in
                scene.issuer?.retire("east") { done($0.map { .failure($0) } ?? .success(())) }
            }
        }
        #expect(try scene.refusal(of: scene["east-1"].peer) == .certificateRevoked)
        try scene.joinEdge(scene.inviteEdge("shop", [a]))
        expect("is retired") { try scene.send(.invite(scene.order("east", "east-9"))) }
        expect("cell east was retired, and cannot be recovered") {
            try scene.recover(RecoveryOrder(role: .node, cell: "east", node: "east-2", hosts: ["10.1.0.2"]), kit: kit)
        }
    }

    @Test func theOrdersAndRowsOfTheEarlierReleaseAreRead() throws {
        let order = InvitationOrder(json: Array(#"{"revoke": {"cell": "a", "node": "b", "force": true}}"#.utf8))
        guard case .revoke("a", "b", true, nil)? = order else { throw JoinFailure("\(String(describing: order))") }
        let scene = try IssuerScene()
        try scene.joinEdge(scene.inviteEdge("shop", [a]))
        let record = try #require(scene.issuer?.registry.edges["shop"])
        var row = try #require(try JSONValue(parsing: record.row).object)
        row["start"] = nil
        let released = [
            "anchors", "authority", "certificate", "dnsNames", "expires", "fingerprint", "issued", "key", "serials",
            "uri",
        ]
        #expect(row.members.map(\.key) == released)
        #expect(try Enrollee(edgeRow: JSONValue.object(row).bytes, certificates: port)?.row == record.row)
    }

    @Test(arguments: [
        ("2001:0DB8:0:0:1:0:0:1", "2001:db8::1:0:0:1"), ("1:0:2:3:4:5:6:7", "1:0:2:3:4:5:6:7"),
        ("0:0:0:0:0:0:0:0", "::"),
        ("::ffff:a00:7", "10.0.0.7"), ("1:0:0:2:0:0:0:0", "1:0:0:2::"), ("API.Example", "api.example"), ("", ""),
    ])
    func aHostHasOneSpelling(text: String, expected: String) { #expect(text.canonicalHost == expected) }
}
