import Assembly
import Authorization
import EventModel
import MemoryNode
import MemoryPorts
import SansIO
import Testing

@testable import HTTPTargets
@testable import Router
@testable import RouterTestSupport

/// Deliveries under the setting `networks`, with a table in place of name servers and sockets.
@Suite struct NetworkDeliveryTests {
    private final class Network: PermittedClients {
        var addresses = ["erp.test": "10.20.0.5", "auth.test": "10.30.0.5", "hooks.test": "93.184.216.34"]
        var arrived: [String] = []
        var numbers: [UInt64] = []
        var closed: [AccountID] = []
        private let clock: any ClockPort

        init(clock: any ClockPort) { self.clock = clock }

        func client(under permit: NetworkPermit) -> any HTTPClientPort {
            numbers.append(permit.number)
            return client { permit.allows($0) }
        }

        func client(_ isAllowed: @escaping (String) -> Bool) -> ScriptedHTTPClient {
            ScriptedHTTPClient(clock: clock) { [self] request in
                guard isAllowed(addresses[request.host] ?? "") else {
                    return .failure(HTTPClientFailure(.addressNotAllowed, "not allowed"))
                }
                arrived.append(request.host)
                return .response(HTTPResponse(status: 200, body: Array(#"{"access_token":"t"}"#.utf8)))
            }
        }

        func closeConnections(of accounts: [AccountID]) { closed += accounts }

        func withdrawWaiting(of caller: HTTPCaller) {}
    }

    private let bench = EndpointScene { _ in .silence }
    private let network: Network
    private let a = RouterScene.a
    private let b = RouterScene.b
    private var access: NetworkAccess { bench.scene.parts.networks }

    init() {
        let network = Network(clock: bench.scene.shard)
        self.network = network
        bench.scene.use {
            $0.clients = TargetClients(network.client { AddressGuard().allows($0) })
            $0.clients?.permitted = network
        }
        bench.scene.router.sealer = EndpointScene.Sealer()
    }

    private func route(to url: String) {
        bench.connect(url: url)
        bench.putRule()
    }

    /// The reason of the dead letter; nil if the event has arrived.
    private func deliver() -> String? {
        let before = network.arrived.count
        bench.scene.put("shop")
        let letters = bench.deadLetters()
        #expect(letters.count + network.arrived.count - before == 1)
        return letters.first?.message
    }

    @Test func aGrantHoldsOnlyForItsAccountAndUntilItIsWithdrawn() {
        route(to: "https://erp.test/in")
        access.rules = [NetworkRule("b", to: "\(b)", networks: ["10.20.0.0/16"])]
        #expect(deliver()?.contains("may not have") == true && network.numbers.isEmpty)
        access.rules.append(NetworkRule("a", to: "\(a)", networks: ["10.20.0.0/16"]))
        #expect(deliver() == nil && deliver() == nil && Set(network.numbers).count == 1)
        let server = ChosenServer(host: "erp.test", port: 443, usesTLS: true)
        #expect(access.permit(to: server, for: b).number != network.numbers.first)
        network.addresses["erp.test"] = "10.21.0.5"
        #expect(deliver()?.contains("may not have") == true)
        network.addresses["erp.test"] = "10.20.0.5"
        access.rules.removeFirst()
        #expect(deliver() == nil && Set(network.numbers).count == 1)
        access.rules = []
        #expect(deliver()?.contains("may not have") == true)
        #expect(network.closed == [b, a, b, a])
    }

    @Test func aGrantFollowsTheOrganizationOfAnAccount() {
        route(to: "https://erp.test/in")
        access.rules = [NetworkRule("shop", to: "o-shop/r-1", networks: ["10.20.0.0/16"])]
        for (organization, arrives) in [("o-shop", true), ("o-shop", true), ("o-other", false)] {
            bench.scene.declare([], organization: organization)
            access.accountsChanged()
            #expect((deliver() == nil) == arrives)
        }
        #expect(network.closed == [a, a])
    }

    @Test(arguments: [[], ["10.20.0.0/16"]]) func aLimitIsNamedInTheDeadLetter(networks: [String]) {
        route(to: "https://hooks.test/in")
        access.rules = [NetworkRule("shop", to: "*", networks: networks, hosts: ["other.test"])]
        #expect(deliver()?.contains("which the operator has limited (networks.shop)") == true)
        // Without networks, the name is not even resolved.
        #expect(network.numbers.isEmpty == networks.isEmpty)
        access.rules.append(NetworkRule("more", to: "\(a)", hosts: ["hooks.test"]))
        #expect(deliver() == nil)
    }

    @Test func aCallThatWaitsForTheRateSeesTheWithdrawal() {
        access.rules = [NetworkRule("a", to: "\(a)", networks: ["10.20.0.0/16"])]
        bench.connect(url: "https://erp.test/in", rate: 1)
        bench.putRule()
        for _ in 0..<5 { bench.scene.put("shop") }
        let before = network.arrived.count
        access.rules = []
        bench.scene.shard.advance(by: .seconds(60))
        #expect(before < 5 && network.arrived.count == before && bench.deadLetters().count == 5 - before)
    }

    @Test func aTokenEndsWithTheGrantOfItsServerAndEventsWaitForTheNext() {
        let parameters = #"""
            {"OAuthParameters": {"ClientParameters": {"ClientID": "me", "ClientSecret": "s"}, "HttpMethod": "POST",
                "AuthorizationEndpoint": "https://auth.test/token"}}
            """#
        let grant = NetworkRule("a", to: "\(a)", networks: ["10.30.0.0/16"])
        bench.connect(parameters, .oauth, url: "https://hooks.test/in")
        bench.putRule()
        bench.scene.shard.advance(by: .seconds(600))
        #expect(bench.endpoints.connection(EndpointScene.connection)?.state == .authorizing)
        access.rules = [grant]
        bench.scene.shard.advance(by: .seconds(2))
        #expect(deliver() == nil && network.arrived == ["auth.test", "hooks.test"])
        access.rules = [NetworkRule("a", to: "\(a)", hosts: ["hooks.test"])]
        bench.scene.put("shop")
        #expect(network.arrived.count == 2 && bench.deadLetters().isEmpty)
        access.rules = [grant]
        bench.scene.shard.advance(by: .seconds(600))
        #expect(network.arrived.dropFirst(2) == ["auth.test", "hooks.test"])
    }
}
