import AccessPolicy
import Assembly
import Authorization
import EventModel
import Explain
import MemoryNode
import MemoryPorts
import NodeCluster
import Router
import Testing

@testable import AdminAPI
@testable import NodeSupport

@Suite struct BusMapTests {
    /// Account 4444 is here, 7777 in the cell `partner`, and nobody knows where 9999 is.
    private final class Links: AccountLinks {
        /// How often all accounts were asked for.
        private(set) var lists = 0

        func link(to account: AccountID) -> AccountLink {
            switch account.description.first {
            case "4", "1": .local
            case "7": .remote(cell: "partner", nodes: ["p1 10.0.1.1:7443 alive"])
            default: .unknown
            }
        }

        var knownAccounts: [AccountID] {
            lists += 1
            return ["111122223333", "444455556666", "777788889999"].compactMap { AccountID($0) }
        }
    }

    private let links = Links()
    private let parts: AssembledNode
    private var router: EventRouter { parts.router }
    private let shard = VirtualShard()

    init() throws {
        let store = MemoryStore { [shard] in shard.post($0) }
        let accounts = ["111122223333", "444455556666"].compactMap { AccountID($0) }
        let environment = MemoryEnvironment(clock: shard, store: store, seed: 1)
        parts = AssembledNode(hosting: Set(accounts), AssemblySettings(), in: environment)
        parts.start { _ in }
        shard.run()
    }

    private func bus(_ name: String, _ account: String = "444455556666") throws -> BusAddress {
        BusAddress(region: "us-east-1", account: try #require(AccountID(account)), name: name)
    }

    private func create(_ address: BusAddress, policy: String? = nil) {
        var bus = Bus(created: shard.now)
        bus.policy = policy
        router.catalog.createBus(bus, at: address) { _ in }
        shard.run()
    }

    private func route(_ rule: String, from address: BusAddress, to arn: String) {
        var value = Rule(name: rule, createdBy: address.account)
        value.pattern = #"{"source": ["shop"]}"#
        router.catalog.putRule(value, on: address) { _ in }
        shard.run()
        let definition: JSONObject = ["Id": "t", "Arn": .string(arn)]
        router.putTargets([(id: "t", arn: arn, definition: definition)], rule: rule, on: address) { _ in }
        shard.run()
    }

    private func map(_ filter: BusMapFilter = BusMapFilter()) -> BusMap {
        var map = BusMap(links: links, filter: filter)
        BusMapSurvey(router, parts.explainer, links: links, providers: [], filter: filter).run { map = $0 }
        shard.run()
        return map
    }

    @Test func aGuardrailOfTheSenderDeniesARouteFromOrToAnotherCell() throws {
        final class NoPlaces: AccountPlaces {
            func place(of account: AccountID) -> AccountPlace { .outside }
        }
        let orders = try bus("orders")
        create(orders, policy: policy([try statement("all", #"{"AWS":"777788889999"}"#)]))
        route("out", from: orders, to: try bus("default", "777788889999").arn)
        func verdicts() -> [BusMap.Verdict] { map().places.flatMap { $0.from + $0.to }.map(\.verdict) }
        #expect(verdicts() == [.allowed, .decidedByRemoteCell])
        let document = #"{"Statement":{"Effect":"Deny","Action":"events:PutEvents","Resource":"*"}}"#
        let accounts = [orders.account, try bus("default", "777788889999").account]
        for (account, expected) in zip(
            accounts,
            [[BusMap.Verdict.allowed, .denied], [.denied, .decidedByRemoteCell]]
        ) {
            let guardrail = Guardrail(name: "g", attachments: [.account(account)], document: document)
            router.decider.enforce(GuardrailSet([guardrail]), places: NoPlaces())
            #expect(verdicts() == expected)
        }
    }

    private func statement(_ sid: String, _ principal: String, more: String = "") throws -> String {
        #"{"Sid":"\#(sid)","Effect":"Allow","Principal":\#(principal),"Action":"events:PutEvents","#
            + #""Resource":"\#(try bus("orders").arn)"\#(more)}"#
    }

    private func policy(_ statements: [String]) -> String {
        #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#
    }

    @Test func namedAccountsAreShownWithTheirStatementAndLink() throws {
        let condition = #","Condition":{"StringEquals":{"events:source":"shop"}}"#
        let text = policy([
            try statement("near", #"{"AWS":"111122223333"}"#),
            try statement("far", #"{"AWS":"777788889999"}"#, more: condition),
            try statement("lost", #"{"AWS":"999900001111"}"#),
        ])
        create(try bus("orders"), policy: text)
        let lines = map().lines
        #expect(
            lines == [
                "bus arn:aws:events:us-east-1:444455556666:event-bus/orders",
                " ├─── from 111122223333",
                " │    allowed by statement 1 (\"near\")",
                " │    in this cell",
                " ├─── from 777788889999",
                " │    allowed by statement 2 (\"far\"), if:",
                " │      condition StringEquals on events:source wants \"shop\", the key is absent",
                " │    cell partner: p1 10.0.1.1:7443 alive",
                " └─── from 999900001111",
                "      allowed by statement 3 (\"lost\")",
                "      no known cell hosts it",
                "",
            ]
        )
    }

    @Test func everyoneMeansEveryKnownAccountButThoseThatAreDenied() throws {
        let deny =
            #"{"Sid":"no","Effect":"Deny","Principal":{"AWS":"777788889999"},"Action":"events:*","#
            + #""Resource":"\#(try bus("orders").arn)"}"#
        create(try bus("orders"), policy: policy([try statement("all", #""*""#), deny]))
        let from = try #require(map().places.first).from
        #expect(from.map(\.account.description) == ["111122223333", "777788889999"])
        #expect(from.map(\.verdict) == [.allowed, .denied])
        #expect(from.last?.statement == "statement 2 (\"no\")")
    }

    /// A large node knows many accounts, and draws the map on its only event loop.
    @Test func allAccountsAreListedOnceForHoweverManyBuses() throws {
        create(try bus("quiet"))
        #expect(map().places.isEmpty && links.lists == 0)
        for name in ["orders", "returns", "stock"] {
            let arn = try bus(name).arn
            let everyone = #"{"Effect":"Allow","Principal":"*","Action":"events:PutEvents","Resource":"\#(arn)"}"#
            create(try bus(name), policy: policy([everyone]))
        }
        #expect(map().places.map(\.from.count) == [2, 2, 2])
        #expect(links.lists == 1)
    }

    @Test func rulesToOtherBusesAreShown() throws {
        create(try bus("orders"), policy: policy([try statement("near", #"{"AWS":"111122223333"}"#)]))
        let source = try bus("default", "111122223333")
        route("local", from: source, to: try bus("orders").arn)
        route("remote", from: source, to: try bus("in", "777788889999").arn)
        let place = try #require(map().places.first { $0.bus == source })
        #expect(place.to.map(\.rule) == ["local", "remote"])
        #expect(place.to.map(\.verdict) == [.allowed, .decidedByRemoteCell])
        #expect(place.to.map(\.link.text) == ["in this cell", "cell partner: p1 10.0.1.1:7443 alive"])
        #expect(map().json.text.contains(#""verdict":"decidedThere""#))
    }

    /// The store keeps the buses of an account that was removed from the configuration.
    @Test func nobodyReachesTheBusOfARemovedAccount() throws {
        let address = try bus("orders")
        create(address, policy: policy([try statement("near", #"{"AWS":"111122223333"}"#)]))
        router.host(Set([try #require(AccountID("111122223333"))]))
        let place = try #require(map().places.first)
        #expect(!place.isHosted && place.from.isEmpty)
        #expect(map().lines[1].contains("does not host the account any more"))
        #expect(!map().json.text.contains("allowed"))
    }

    @Test func aPartOfTheMapIsShown() throws {
        create(try bus("orders"), policy: policy([try statement("near", #"{"AWS":["111122223333","777788889999"]}"#)]))
        let source = try bus("default", "111122223333")
        route("local", from: source, to: try bus("orders").arn)
        route("remote", from: source, to: try bus("in", "777788889999").arn)
        let partner = AccountID("777788889999")
        let ofPartner = map(BusMapFilter(account: partner))
        #expect(ofPartner.places.flatMap(\.from).map(\.account) == [partner])
        #expect(ofPartner.places.flatMap(\.to).map(\.rule) == ["remote"])
        #expect(map(BusMapFilter(cell: "partner")).places == ofPartner.places)
        let orders = map(BusMapFilter(bus: "orders"))
        #expect(orders.places.map(\.from.count) == [0, 2] && orders.places.flatMap(\.to).map(\.rule) == ["local"])
        #expect(map(BusMapFilter(bus: try bus("orders").arn)).places == orders.places)
        let nothing = map(BusMapFilter(bus: "none", cell: "partner"))
        #expect(nothing.lines.count == 1 && nothing.lines[0].hasPrefix("Nothing here matches bus none, cell partner:"))
    }

    @Test func anAccountOfAnotherCellIsSaidToBeThere() throws {
        let lines = map(BusMapFilter(account: AccountID("777788889999"))).lines
        #expect(lines.count == 2)
        let place = "Cell partner (p1 10.0.1.1:7443 alive) hosts account 777788889999."
        #expect(lines.last?.hasPrefix(place) == true, "\(lines)")
    }

    @Test func aFilterGoesThroughAQuery() throws {
        let filter = BusMapFilter(account: AccountID("111122223333"), bus: "a/b c", cell: "west", isFull: true)
        #expect(filter.query == "?account=111122223333&bus=a%2Fb%20c&cell=west&full=true")
        let read = try BusMapFilter(query: filter.query.dropFirst())
        #expect(read == filter)
        #expect(BusMapFilter().query.isEmpty)
        #expect(throws: AdminRefusal.self) { try BusMapFilter(query: "account=12") }
    }

    @Test func aLargeMapIsATableUnlessAllOfItIsWanted() throws {
        for number in 0..<40 {
            let arn = try bus("b\(number)").arn
            let one =
                #"{"Effect":"Allow","Principal":{"AWS":"111122223333"},"Action":"events:PutEvents","#
                + #""Resource":"\#(arn)"}"#
            create(try bus("b\(number)"), policy: policy([one]))
        }
        let lines = map().lines
        #expect(lines.count == 43 && lines[0].hasPrefix("BUS") && lines[1].contains("1 account "))
        #expect(lines.last?.hasPrefix("40 buses. ") == true)
        #expect(map(BusMapFilter(isFull: true)).lines.count == 200)
    }

    @Test func accountsWithTheSameAnswerAreDrawnTogether() throws {
        let accounts = (0..<20).map { #""9999000011\#($0 + 10)""# }.joined(separator: ",")
        create(try bus("orders"), policy: policy([try statement("many", #"{"AWS":[\#(accounts)]}"#)]))
        let lines = map().lines
        #expect(lines.count == 5)
        #expect(lines[1].hasPrefix(" └─── from 20 accounts: 999900001110 ") && lines[1].hasSuffix(" and 12 more"))
    }

    @Test func aBusThatNobodyReachesIsNotDrawn() throws {
        create(try bus("quiet"))
        #expect(map().lines == ["No bus here has a policy or a rule that leads to another bus."])
    }
}
