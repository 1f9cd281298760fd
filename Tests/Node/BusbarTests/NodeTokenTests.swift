import EventModel
import Foundation
import Replication
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import CellMember
@testable import Enrollment
@testable import NodeSettings
@testable import Trust
@testable import busbar

@Suite struct NodeTokenTests {
    private var tokens = TokenTable([], members: [])
    private var random = SeededGenerator(seed: 62)
    private var issuer: TokenTable.Context
    private var stored: [String: [UInt8]] = [:]

    init() throws {
        issuer = TokenTable.Context(
            identity: try #require(NodeIdentity(authority: "busbar.internal", cell: "hub", node: "hub-1")),
            ids: [1],
            addresses: ["hub-1": "10.0.0.1:7410"],
            roots: [],
            nodes: [
                .init(cell: "hub", node: "hub-1", hosts: ["10.0.0.1", "hub.example.com"]),
                .init(cell: "east", node: "east-1", hosts: ["east.example.com"]),
            ],
            now: Timestamp(milliseconds: 1_000_000)
        )
    }

    private mutating func invite(
        _ cell: String,
        _ node: String,
        from caller: String = "hub",
        isFirst: Bool = false,
        address: String? = nil,
        hosts: [String] = []
    ) throws -> String {
        let members = isFirst ? [:] : ["\(cell)-1": "10.0.0.1:7500"]
        let order = InvitationOrder.Invite(
            cell: cell,
            node: node,
            members: members,
            address: address,
            hosts: hosts,
            seconds: 60,
            invitedBy: nil
        )
        let made = try tokens.invite(order, from: caller, issuer, using: &random)
        failOver(after: made.changes)
        return made.token
    }

    /// Each step has another leader, which knows only what was stored.
    private mutating func failOver(after changes: [ConfigurationChange]) {
        for change in changes { stored[change.key] = change.value }
        let entries = stored.map { ConfigurationEntry(key: $0, value: $1, revision: 1) }
        tokens = TokenTable(entries, members: issuer.ids)
    }

    /// The names that the node gets, or the refusal.
    private mutating func use(_ token: String, key: String = "k", host: String? = nil) -> String {
        outcome {
            let request = NodeEnrollmentRequest(token: token, peer: "", api: "", host: host)
            let admitted = try $0.tokens.admit(request, key: key, callerHost: "10.0.0.9", $0.issuer)
            $0.failOver(after: try $0.tokens.spend(token, key: key, admitted, now: $0.issuer.now))
            return "\(admitted.cell)/\(admitted.node) \(admitted.hosts.joined(separator: " "))"
        }
    }

    private mutating func revoke(_ key: String, from caller: String) throws -> InvitationOrder.Outcome {
        let revoked = tokens.revoke(key, from: caller, issuer)
        failOver(after: revoked.changes)
        return revoked.outcome
    }

    private mutating func outcome(_ body: (inout Self) throws -> String) -> String {
        do { return try body(&self) } catch { return "\(error)" }
    }

    private func expect(_ text: String, has part: String, at place: SourceLocation = #_sourceLocation) {
        #expect(text.contains(part), sourceLocation: place)
    }

    @Test(arguments: ["east", "hub"]) mutating func aRevokedNodeLeavesNoTokenThatItCouldKnow(cell: String) throws {
        let (own, other) = (try invite("east", "east-2", from: "east"), try invite("hub", "hub-2"))
        failOver(after: tokens.revokeUnused(knownTo: cell, issuer))
        #expect(use(own).contains("revoked"))
        #expect(use(other).contains("revoked") == (cell == "hub"))
    }

    @Test mutating func aTokenServesOneKeyUntilItExpires() throws {
        let token = try invite("hub", "hub-2", hosts: ["hub.example.com"])
        let results = [use(token), use(token.replacing("y", with: "y\r\n")), use(token, key: "other")]
        #expect(results.prefix(2).allSatisfy { $0 == "hub/hub-2 10.0.0.9 hub.example.com" })
        expect(results[2], has: "already used by hub/hub-2")
        issuer.now = issuer.now + .seconds(60)
        expect(use(token), has: "has expired")
    }

    @Test mutating func theNodeChoosesNoName() throws {
        let text = try invite("east", "east-2", from: "east", address: "two.example.com")
        expect(use(text, host: "hub.example.com"), has: "neither in the token")
        for change in [
            { (token: inout JoinToken) in token.cell = "hub" }, { $0.node?.name = "east-1" },
            { $0.node?.hosts = ["hub.example.com"] },
            { $0.node?.address = "hub.example.com" }, { $0.members = [:] },
        ] {
            var token = try JoinToken(text: text)
            change(&token)
            expect(use(try token.text()), has: "was altered")
        }
        expect(use(text), has: "east/east-2 two.example.com")
    }

    @Test mutating func aCellActsOnlyForItself() throws {
        expect(outcome { try $0.invite("hub", "hub-2", from: "east") }, has: "only the issuing cell")
        expect(outcome { try $0.invite("north", "north-1", from: "east", isFirst: true) }, has: "only the issuing cell")
        expect(
            outcome { try $0.invite("east", "east-2", from: "east", hosts: ["hub.example.com"]) },
            has: "belongs to cell hub"
        )
        expect(
            outcome { try $0.invite("east", "east-2", from: "east", address: "10.0.0.1") },
            has: "belongs to cell hub"
        )
        expect(outcome { try $0.invite("east", "east-2", from: "east", hosts: ["*.example.com"]) }, has: "host names")
        expect(outcome { try $0.invite("east", "../x", from: "east") }, has: "a name has")
        let token = try invite("hub", "hub-2")
        for key in [try JoinToken(text: token).id, "hub-2", "hub/hub-2"] {
            let revoked = try revoke(key, from: "east").revoked
            #expect(revoked.isEmpty)
        }
        expect(use(token), has: "hub/hub-2 ")
    }

    @Test(arguments: [
        ("API.example.com", "api.example.com"), ("2001:db8::1", "2001:0DB8:0:0::01"), ("10.0.0.7", "::ffff:a00:7"),
    ])
    mutating func noSpellingGivesACellTheHostOfAnother(held: String, wanted: String) throws {
        issuer.nodes.append(.init(cell: "north", node: "north-1", hosts: [held]))
        expect(outcome { try $0.invite("east", "east-2", from: "east", hosts: [wanted]) }, has: "belongs to cell north")
        issuer.nodes.append(.init(cell: "east", node: "east-3", hosts: [held]))
        expect(use(try invite("east", "east-2", from: "east", hosts: [wanted])), has: "east/east-2 ")
    }

    @Test mutating func onlyTheCellsOfTheGroupShareTheirHosts() throws {
        expect(
            outcome { try $0.invite("hub-b", "hub-1", from: "hub-b", address: "10.0.0.1") },
            has: "belongs to cell hub"
        )
        issuer.group = ["hub-b", "hub-c"]
        issuer.nodes.append(.init(cell: "hub-c", node: "hub-2", hosts: ["10.0.0.9"]))
        expect(
            use(try invite("hub-b", "hub-2", from: "hub-b", hosts: ["hub.example.com"])),
            has: "hub-b/hub-2 10.0.0.9"
        )
        expect(
            outcome { try $0.invite("hub-b", "hub-3", from: "hub-b", hosts: ["east.example.com"]) },
            has: "to cell east"
        )
        expect(outcome { try $0.invite("east", "east-2", from: "east", address: "10.0.0.9") }, has: "to cell hub-c")
    }

    @Test mutating func openTokensAndTheCallersAddressCountAsHostsToo() throws {
        let early = try invite("east", "east-2", from: "east", hosts: ["new.example.com"])
        _ = try invite("hub", "hub-2", hosts: ["new.example.com"])
        expect(
            outcome { try $0.invite("east", "east-3", from: "east", address: "new.example.com") },
            has: "belongs to cell hub"
        )
        expect(use(early), has: "belongs to cell hub")
        issuer.nodes.append(.init(cell: "hub", node: "hub-3", hosts: ["10.0.0.9"]))
        expect(use(try invite("east", "east-3", from: "east")), has: "10.0.0.9 belongs to cell hub")
        expect(
            use(try invite("east", "east-3", from: "east", address: "own.example.com")),
            has: "east-3 own.example.com"
        )
        expect(use(try invite("north", "north-1", isFirst: true)), has: "north-1 10.0.0.9")
    }

    @Test(arguments: ["ID", "east-1", "east/east-1"]) mutating func aRevocationAlsoEndsAnUnfinishedJoin(key: String)
        throws
    {
        let token = try invite("east", "east-1", from: "east")
        let id = try JoinToken(text: token).id
        expect(use(token), has: "east/east-1 ")
        for caller in ["east", "hub"] {
            let outcome = try revoke(key == "ID" ? id : key, from: caller)
            #expect(outcome.revoked == [id] && outcome.enrolled == ["east/east-1"])
        }
        expect(use(token), has: "was revoked")
    }

    @Test mutating func aLaterTokenReplacesAnEarlierOneAndARestoreEndsAll() throws {
        let (spare, other, latest) = (
            try invite("hub", "hub-2"), try invite("hub", "hub-3"), try invite("hub", "hub-2")
        )
        expect(use(spare), has: "was revoked")
        expect(use(latest), has: "hub/hub-2 ")
        issuer.ids = [2]
        failOver(after: [])
        expect(use(other), has: "restored")
    }

    @Test mutating func aCellHasOneFirstNode() throws {
        expect(outcome { try $0.invite("east", "east-9", isFirst: true) }, has: "cell east exists")
        expect(outcome { try $0.invite("hub", "hub-9", isFirst: true) }, has: "name of the issuing cell")
        let (earlier, later) = (try invite("north", "a", isFirst: true), try invite("north", "b", isFirst: true))
        expect(use(earlier), has: "was revoked")
        expect(use(later), has: "north/b ")
        issuer.nodes.append(.init(cell: "north", node: "b", hosts: []))
        expect(use(later), has: "north/b ")
        issuer.nodes.append(.init(cell: "north", node: "c", hosts: []))
        expect(use(later), has: "cell north exists")
    }

    @Test mutating func aTokenInPiecesIsOneArgumentAndNoErrorShowsIt() throws {
        let token = try invite("hub", "hub-2")
        let pieces = stride(from: 0, to: token.count, by: 61).map { String(token.dropFirst($0).prefix(61)) }
        #expect(
            TokenArguments(["join"] + pieces + ["extra", "--start"]).arguments == ["join", token, "extra", "--start"]
        )
        let broken = TokenArguments(["jion", pieces[0], "-" + pieces[2], "--start"])
        #expect(broken.arguments.count == 3)
        #expect(broken.hiding("unexpected '\(broken.arguments[1])'") == "unexpected 'TOKEN'")
        #expect(TokenArguments(["--token=" + token]).hiding("unknown --token=\(token)") == "unknown --token=TOKEN")
        #expect(TokenArguments(["busbar1.yaml", "a"]).arguments == ["busbar1.yaml", "a"])
    }

    @Test mutating func anInterruptedJoinKeepsItsKeysAndAnotherTokenGetsNewOnes() throws {
        let folder = try TemporaryFolders.make("busbar-node-keys").path
        let layout = JoinLayout(enrolledAt: folder + "/etc/hub.yaml", data: folder + "/data")
        let (one, two) = (try JoinToken(text: invite("hub", "hub-2")), try JoinToken(text: invite("hub", "hub-2")))
        let keys = try NodeInstaller(one, layout: layout).keys
        try NodeInstaller(one, layout: layout).abandon()
        #expect(try NodeInstaller(one, layout: layout).keys == keys && keys.peer != keys.api)
        #expect(try NodeInstaller(two, layout: layout).keys.peer != keys.peer)
        try DurableFile.write(NodeInstaller.heading(for: two), to: layout.configuration)
        #expect([one, two].map { NodeInstaller.isComplete($0, layout: layout) } == [false, true])
        NodeInstaller.cleanUp(layout)
        #expect(try FileManager.default.contentsOfDirectory(atPath: layout.folder) == ["hub.yaml"])
    }

    @Test func recordedMembersStandInForTheFileUntilItIsEdited() throws {
        let data = try TemporaryFolders.make("busbar-members").path
        let all = (1...3).map {
            CellSettings.Member(name: "hub-\($0)", endpoint: NodeEndpoint(host: "10.0.0.\($0)", port: 7401))
        }
        let (alone, edited) = (CellSettings(members: [all[0]]), CellSettings(members: [all[0], all[2]]))
        try KnownMembers(all, configured: alone).save(in: data)
        #expect(try KnownMembers.applied(to: alone, in: data).members == all)
        #expect(try KnownMembers.applied(to: edited, in: data) == edited)
        try DurableFile.write("{", to: data + "/members.json")
        #expect(throws: (any Error).self) { try KnownMembers.applied(to: alone, in: data) }
        try KnownMembers.remove(in: data)
        #expect(try KnownMembers.applied(to: alone, in: data) == alone)
    }
}
