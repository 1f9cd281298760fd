import AccessPolicy
import Assembly
import Authorization
import EventModel
import HTTPTargets
import PeerProtocol
import Router
import ServiceKit
import Simulation
import Testing

@testable import AccountMigration

/// The receiver of a move must have the grants that the account uses, and its limits.
@Suite struct NetworkMoveTests {
    private final class Sealer: SecretSealer {
        func seal(_ secret: String, of owner: String) -> String? { secret }
        func open(_ sealed: String, of owner: String) -> String? { sealed }
    }

    private let scene = AccountMoveScene()

    /// Only the sender knows that the account is in the organization.
    init() throws {
        for index in 0...1 { scene.peers.cell(index).router.sealer = Sealer() }
        var declaration = AccountDeclaration(account: scene.a)
        declaration.organizationID = "o-shop"
        scene.peers.cell(0).router.decider.directory = IdentityDirectory([declaration])
        var change = Endpoints.ConnectionChange()
        change.authorization = .oauth
        let parameters = #"""
            {"OAuthParameters": {"ClientParameters": {"ClientID": "me", "ClientSecret": "s"}, "HttpMethod": "POST",
                "AuthorizationEndpoint": "https://auth.example.com/token"}}
            """#
        change.parameters = try JSONValue(parsing: parameters).object
        let key = ResourceKey(.connection, region: "us-east-1", account: scene.a, name: "c")
        scene.peers.cell(0).parts.outbound.endpoints.createConnection(key, change) { _ in }
        scene.peers.run(.seconds(1))
    }

    private func rule(
        to: String = "o-shop",
        _ network: String? = nil,
        ports: String = "1-65535",
        hosts: [String]? = nil,
        authorities: [String] = []
    ) -> NetworkRule {
        var rule = NetworkRule(name: "r", accounts: [to].compactMap { Grantee($0) })
        rule.networks = [network ?? ""].compactMap(AddressGuard.network)
        rule.ports = [ports].compactMap { PortRange($0) }
        rule.publicHosts = hosts?.compactMap { PublicHost($0) }
        rule.authorities = authorities
        return rule
    }

    private func check(_ here: NetworkRule?, _ there: NetworkRule?) throws -> MoveFindings {
        scene.peers.cell(0).parts.networks.rules = here.map { [$0] } ?? []
        scene.peers.cell(1).parts.networks.rules = there.map { [$0] } ?? []
        var findings: MoveFindings?
        scene.peers.cell(0).parts.moves.check(scene.a, to: "c1") { findings = $0 }
        scene.peers.run(.seconds(2))
        return try #require(findings)
    }

    @Test func theGrantsInUseMustBeThere() throws {
        let grant = rule("10.20.0.0/16", ports: "443")
        let gap = "`networks` does not grant 10.20.0.0/16 on port 443 to the account, as networks.r does"
        for other in [nil, rule(to: "o-other", "10.0.0.0/8"), rule("10.20.1.0/24"), rule("10.0.0.0/8", ports: "80")] {
            #expect(try check(grant, other).gaps == [gap])
        }
        #expect(try check(grant, rule("10.0.0.0/8")) == MoveFindings())
        #expect(try check(rule("10.20.0.0/16", ports: "1883"), nil) == MoveFindings())
        #expect(try check(rule(authorities: ["a"]), rule(authorities: ["b"])).gaps.joined().contains("the same CAs"))
        #expect(try check(rule(authorities: ["a"]), rule(authorities: ["b", "a"])) == MoveFindings())
    }

    @Test func noMoveWidensALimit() throws {
        let limit = rule(ports: "443", hosts: ["*.example.com"])
        for other in [nil, rule(hosts: ["*.example.com"]), rule(ports: "443", hosts: ["*.com"])] {
            #expect(try check(limit, other).obstacles.count == 1)
        }
        try scene.peers.cell(0).parts.moves.move(scene.a, to: "c1", force: true)
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [0])
        #expect(try check(limit, rule(ports: "443", hosts: ["auth.example.com"])) == MoveFindings())
        try scene.begin()
        scene.peers.run(.seconds(30))
        #expect(scene.hosts == [1])
    }

    @Test func aLimitOfTheReceiverMustAllowTheHostsInUse() throws {
        #expect(try check(nil, rule(hosts: [])).gaps.joined().contains("lack auth.example.com"))
    }
}
