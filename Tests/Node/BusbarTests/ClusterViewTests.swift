import EventModel
import Logging
import SansIO
import Testing

@testable import Cluster
@testable import Membership
@testable import NodeCluster
@testable import NodeSupport
@testable import busbar

@Suite struct ClusterViewTests {
    private func member(_ node: String, accounts: [String]) throws -> Member {
        let identity = try #require(NodeIdentity(authority: "busbar.local", cell: "west", node: node))
        let digest = Digest128(high: 1, low: 2)
        return Member(
            identity: identity,
            key: NodeKey(digest),
            state: .suspect,
            incarnation: 7,
            certificate: CertificateFingerprint(digest),
            notAfter: Timestamp(milliseconds: 1_800_000_000_000),
            description: NodeDescription(
                gossip: NodeEndpoint(host: "10.0.0.1", port: 7_946),
                peer: NodeEndpoint(host: "10.0.0.1", port: 7_443),
                accounts: accounts.compactMap { AccountID($0) }
            ),
            since: Timestamp(milliseconds: 1_700_000_000_000)
        )
    }

    @Test func membersAreATableWithAlignedColumns() throws {
        let members = [
            try member("w1", accounts: ["111122223333", "444455556666"]), try member("west-2", accounts: []),
        ]
        let view: JSONObject = ["members": .array(members.map { .object($0.view.json) })]
        #expect(
            try ClusterCommand.Members.table(.init(json: view)) == [
                "NODE                                STATE    SINCE                 PEERS          ACCOUNTS",
                "busbar.local/cell/west/node/w1      suspect  2023-11-14T22:13:20Z  10.0.0.1:7443  "
                    + "111122223333 444455556666",
                "busbar.local/cell/west/node/west-2  suspect  2023-11-14T22:13:20Z  10.0.0.1:7443  -",
                "2 members",
            ]
        )
        let alone = try ClusterCommand.Members.table(.init(json: ["members": .array([]), "role": "core"]))
        #expect(alone == ["This node takes no part in gossip: its configuration has no `gossip`."])
        let edge = try ClusterCommand.Members.table(.init(json: ["members": .array([]), "role": "edge"]))
        #expect(edge.count == 1 && edge[0].contains("ask a node that it dials"))
    }

    @Test func silentEdgesWrongClocksAndUnknownKeysAreShown() throws {
        var first = try member("w1", accounts: []).view.json
        first["clockAheadSeconds"] = .number("-0.1")
        first["isClockWrong"] = false
        var second = try member("w2", accounts: []).view.json
        second["clockAheadSeconds"] = .number("12.3")
        second["isClockWrong"] = true
        let edge: JSONObject = [
            "node": "spiffe://busbar.local/cell/shop/node/s1", "state": "attached", "silentSeconds": 12,
            "waitingEvents": 4_031, "sponsors": .array(["spiffe://busbar.local/cell/west/node/w1"]),
        ]
        let source: JSONObject = [
            "address": "10.0.0.9:7946", "node": "spiffe://busbar.local/cell/old/node/o1", "key": "12ab34cd",
        ]
        let view: JSONObject = [
            "members": .array([.object(first), .object(second)]), "edges": .array([.object(edge)]),
            "unknownKeys": .array([.object(source)]),
        ]
        let rows = try ClusterCommand.Members.table(.init(json: view)).map {
            $0.split(separator: "  ").map(String.init)
        }
        #expect(rows[0].map { $0.trimmingPrefix(" ") }[3] == "CLOCK")
        #expect(rows[1].contains { $0.hasSuffix("-0.1 s") })
        #expect(rows[2].contains { $0.hasSuffix("+12.3 s, wrong") })
        #expect(rows[3].contains { $0.hasSuffix("attached, silent for 12 s, 4,031 events wait") })
        let unread = try ClusterCommand.Members.unknownKeys(.init(json: view))
        #expect(unread.count == 1 && unread[0].contains("10.0.0.9:7946 (busbar.local/cell/old/node/o1) cannot be read"))
        #expect([0, 999, 1_000, 1_234_567].map(ClusterCommand.Members.grouped) == ["0", "999", "1,000", "1,234,567"])
    }

    /// A suspicion changes what is known of a node, and not where its accounts are.
    @Test func aNodeThatIsOnlySuspectedHostsNothingAnew() throws {
        let log = ClusterLog(log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let west = try member("w1", accounts: ["111122223333"])
        log.write(.suspected(west, by: west.identity), now: west.since)
        log.write(.directory(DirectoryChange(described: west.description.accounts)), now: west.since)
        #expect(log.events(after: 0).json["events"]?.array?.count == 1)
    }

    /// Only for such a node is the wait between attempts to connect cut short.
    @Test func aNodeThatIsBusierOrSuspectedIsNotOneThatIsBack() throws {
        let member = try member("w1", accounts: ["111122223333"])
        #expect(MembershipEvent.joined(member).returned == member)
        #expect(MembershipEvent.recovered(member).returned == member)
        #expect(MembershipEvent.suspected(member, by: member.identity).returned == nil)
        #expect(MembershipEvent.directory(DirectoryChange(hosted: member.description.accounts)).returned == nil)
    }

    @Test func anEdgeTellsWhetherItsUplinksAreUp() throws {
        let seeds = ["c1", "c2"].map { PeerAddress(endpoint: NodeEndpoint(host: $0, port: 7_443), uri: nil) }
        let identity = try member("w1", accounts: []).identity
        let states = [
            UplinkKeeper.Status(address: seeds[0], peer: identity, isUp: true),
            UplinkKeeper.Status(address: seeds[1], peer: nil, isUp: false),
        ]
        let accounts = [try #require(AccountID("111122223333")), try #require(AccountID("444455556666"))]
        let dialled = states.map { JSONValue.object($0.view(hosting: $0.isUp ? accounts : []).json) }
        let view: JSONObject = ["dialled": .array(dialled)]
        #expect(
            try ClusterCommand.Members.uplinks(.init(json: view)) == [
                "Uplink to c1:7443: up, busbar.local/cell/west/node/w1, hosts 2 accounts",
                "Uplink to c2:7443: down",
            ]
        )
        #expect(try ClusterCommand.Members.uplinks(.init(json: [:])).isEmpty)
    }

    @Test func ofManyAccountsTheFirstAreShownAndTheNumberOfAll() throws {
        let all = (0..<200).map { "\(100_000_000_000 + $0)" }
        let west = try member("w1", accounts: all)
        #expect(west.view.json["accounts"]?.array?.count == 64)
        #expect(west.view.json["accountCount"]?.integer == 200)
        let row = try ClusterCommand.Members.table(.init(json: ["members": .array([.object(west.view.json)])]))[1]
        #expect(row.hasSuffix("100000000063 and 136 more"))
        let accounts = all.compactMap { AccountID($0) }
        let change = DirectoryChange(hosted: accounts, withdrawn: [accounts[0]])
        #expect(
            MembershipEvent.directory(change).text
                == "hosted anew: accounts 100000000000 100000000001 100000000002 100000000003 and 196 more; "
                + "hosted no more: account 100000000000"
        )
    }

    @Test func eventsAreNumberedAndTheOldestGoFirst() throws {
        let log = ClusterLog(log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let west = try member("w1", accounts: [])
        for _ in 1...3 { log.write(.joined(west), now: west.since) }
        let answer = log.events(after: 1).json
        #expect(answer["last"]?.integer == 3)
        let events = (answer["events"]?.array ?? []).compactMap(\.object)
        #expect(events.map { $0["number"]?.integer } == [2, 3])
        #expect(events.first?["text"]?.string == "\(west.identity) joined from 10.0.0.1:7443")
        for _ in 1...(2 * ClusterLog.maximumEntries) { log.write(.died(west), now: west.since) }
        let kept = log.events(after: 0).json["events"]?.array ?? []
        #expect(kept.count <= ClusterLog.maximumEntries)
        #expect(kept.last?.object?["number"]?.integer == 2 * ClusterLog.maximumEntries + 3)
    }

    @Test func everyAlarmSaysWhatAndWhom() throws {
        let node = try member("w1", accounts: []).identity
        let place = NodeEndpoint(host: "10.0.0.9", port: 1)
        let print = CertificateFingerprint(Digest128(high: 0, low: 1))
        let account = try #require(AccountID("111122223333"))
        let cell = CellIdentity(of: node)
        let alarms: [MembershipAlarm] = [
            .nameContested(node, held: print, contender: print, at: place),
            .nameReplaced(node, previous: print, now: print), .duplicateSelf(at: place),
            .accountOutsideScope(node, account), .accountContested(account, owner: cell, other: cell),
            .suspicionFlood(node), .tooManyMembers(limit: 3), .clockBehind(node, by: .seconds(90_000), nodes: 1),
            .clockBehind(node, by: .seconds(90_000), nodes: 4), .attachmentFlood(node), .tooManyAccounts(limit: 5),
            .accountListTooLong(node, accounts: 20_000), .accountListMissing(node, accounts: 700),
            .ownClockAhead(by: .seconds(108_000)), .unknownKey(0x12AB_34CD, at: place, of: node),
            .clockWrong(node, lead: .seconds(12), isOwn: false, isCertain: true),
            .clockWrong(node, lead: .milliseconds(-12_340), isOwn: true, isCertain: true),
            .clockWrong(node, lead: .seconds(12), isOwn: false, isCertain: false),
        ]
        let texts = alarms.map(\.text)
        #expect(Set(texts).count == alarms.count)
        #expect(texts[0].contains("\(node)") && texts[0].contains("10.0.0.9:1"))
        #expect(texts[3].contains("111122223333"))
        #expect(texts[7].contains("25 h ahead") && texts[7].contains("one of the clocks"))
        #expect(texts[8].contains("this node's own clock"))
        #expect(texts[14].contains("datagrams from 10.0.0.9:1 (\(node)) cannot be read"))
        #expect(texts[14].contains("key 12ab34cd"))
        #expect(texts[15] == "the clock of \(node) is 12.0 s ahead of the majority's clocks; correct it")
        #expect(texts[16] == "this node's own clock is 12.3 s behind the majority's clocks; correct it")
        #expect(texts[17].contains("12.0 s ahead of this node's clock; one of them is wrong"))
    }
}
