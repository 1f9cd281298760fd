import EventModel
import Foundation
import SansIO
import StorePorts
import TestSupport
import Testing

@testable import Enrollment
@testable import NodeSettings
@testable import Trust

@Suite struct JoinTests {
    private let now = Timestamp(milliseconds: 1_000_000)

    private func token(seed: UInt64 = 1) throws -> JoinToken {
        var random = SeededGenerator(seed: seed)
        let issuer = try #require(NodeIdentity(authority: "example.com", cell: "west", node: "west-1"))
        return JoinToken(
            cellOf: issuer,
            members: ["west-1": "[2001:db8::1]:7401"],
            roots: ["ab"],
            expires: now + .seconds(60),
            using: &random
        )
    }

    private func issue(_ token: JoinToken, in invitations: inout Invitations, at time: Timestamp? = nil) throws
        -> [ConfigurationChange]
    {
        let invitation = Invitation(
            tokenDigest: JoinToken.digest(try token.text()),
            expires: token.expires,
            issuers: [1, 2]
        )
        return try invitations.add(invitation, id: token.id, now: time ?? now)
    }

    private func read(_ changes: [ConfigurationChange], members: [UInt64]) -> Invitations {
        Invitations(
            changes.map { ConfigurationEntry(key: $0.key, value: $0.value ?? [], revision: 1) },
            members: members
        )
    }

    private func refusal<Value>(_ body: () throws -> Value) -> String {
        do { return "accepted: \(type(of: try body()))" } catch { return "\(error)" }
    }

    @Test func anEdgeServesPlainHTTPBeyondLoopbackOnlyOnRequest() throws {
        let edge = EdgeInvitation(name: "shop", accounts: [], organization: nil, seeds: ["hub:7401"])
        let layout = JoinLayout(enrolledAt: "/etc/busbar/shop.yaml", data: nil)
        func read(_ options: EdgeInstaller.Options) throws -> FileNode {
            let text = try EdgeInstaller.configuration(token(), edge, layout, options)
            return try ConfigurationFile.read(text, file: layout.configuration, environment: [:]).tree
        }
        let open = NodeEndpoint(host: "0.0.0.0", port: 8080)
        for (api, admin, option) in [(open, nil, "--listen"), (nil, open, "--admin-listen")] {
            var options = EdgeInstaller.Options(api: api, admin: admin, proxy: nil, isManaged: true)
            let listener = { try api == nil ? read(options)["admin"] : read(options)["listeners"]?.list?.first }
            let failure = try #require(throws: JoinFailure.self) { try listener() }
            #expect(failure.description.hasPrefix(option) && failure.description.contains("--plain-http"))
            options.allowsPlainHTTP = true
            #expect(try listener()?["plainHTTP"]?.text == "true")
            (options.allowsPlainHTTP, options.tls) = (false, ("/api.pem", "/api.key"))
            #expect(try listener()?["tls"]?["key"]?.text == "/api.key" && listener()?["plainHTTP"] == nil)
        }
    }

    @Test func aWrappedTokenIsRead() throws {
        let text = try token().text()
        let wrapped = " \(text.prefix(70))\r\n\(text.dropFirst(70))\n"
        #expect(try JoinToken(text: wrapped) == token())
        #expect(JoinToken.digest(wrapped) == JoinToken.digest(text))
    }

    @Test func laterVersionsAndKindsAskForAnUpgrade() throws {
        var edge = try token()
        edge.kind = "witness"
        for text in [try edge.text(), "busbar2.anything"] {
            #expect(refusal { try JoinToken(text: text) }.contains("upgrade"))
        }
    }

    @Test func noMutatedTokenIsAccepted() throws {
        var (invitations, random) = (read([], members: []), SeededGenerator(seed: 36))
        _ = try issue(token(), in: &invitations)
        let original = Array(try token().text().utf8.dropLast(9))
        for _ in 0..<1_000 {
            var bytes = original
            let index = Int.random(in: bytes.indices, using: &random)
            switch Int.random(in: 0..<3, using: &random) {
            case 0: bytes.removeSubrange(index...)
            case 1: bytes.insert(.random(in: 33...255, using: &random), at: index)
            default: bytes[index] ^= .random(in: 1...255, using: &random)
            }
            // With a matching checksum, so that the payload reaches the parser.
            let body = String(decoding: bytes, as: UTF8.self)
            let request = JoinRequest(token: "\(body).\(JoinToken.digest(body).prefix(8))", claim: "c")
            #expect(throws: JoinFailure.self) { try invitations.check(request, from: "west-4", now: now) }
        }
    }

    @Test func onlyTheSameMachineRepeatsAJoinAndOnlyUntilItIsAdded() throws {
        var first = read([], members: [])
        _ = try issue(token(), in: &first)
        let request = JoinRequest(token: try token().text(), claim: "mine")
        var next = read(try first.redeem(request, from: "west-4", at: "h:1", now: now), members: [2, 3])
        for leader in [first, next] {
            #expect(refusal { try leader.check(request, from: "west-4", now: now) }.hasPrefix("accepted"))
            #expect(refusal { try leader.check(request, from: "west-4", now: now + .seconds(60)) }.contains("expired"))
            #expect(refusal { try leader.check(request, from: "west-5", now: now) }.contains("already used"))
            let copy = JoinRequest(token: request.token, claim: "other")
            #expect(refusal { try leader.check(copy, from: "west-4", now: now) }.contains("already used"))
            #expect([3_659, 3_660].map { leader.pending(now: now + .seconds($0)).count } == [1, 0])
        }
        let last = read(next.close(for: "west-4"), members: [2])
        #expect(last.pending(now: now).isEmpty)
        #expect(refusal { try last.check(request, from: "west-4", now: now) }.contains("already used"))
    }

    @Test func aRestoredCellKnowsNoEarlierToken() throws {
        var original = read([], members: [])
        let restored = read(try issue(token(), in: &original), members: [7])
        let request = JoinRequest(token: try token().text(), claim: "c")
        #expect(refusal { try restored.check(request, from: "west-4", now: now) }.contains("restored"))
    }

    @Test func invitationsAreLimitedAndExpiredOnesAreDeleted() throws {
        var invitations = read([], members: [])
        for seed in UInt64(1)...100 { _ = try issue(token(seed: seed), in: &invitations) }
        #expect(refusal { try issue(token(seed: 101), in: &invitations) }.contains("100 invitations"))
        let changes = try issue(token(seed: 101), in: &invitations, at: now + .seconds(60))
        #expect(changes.count { $0.value == nil } == 100)
    }

    /// A leader with relative paths, an alias, a variable, and two files of the same name.
    private func bundle(adding extra: String = "") throws -> JoinBundle {
        let (folder, shared) = (try TemporaryFolders.make("busbar-join").path, TestNodeFiles.shared.path("cluster"))
        try DurableFile.write(String(repeating: "v", count: 32), to: "\(folder)/admin.token")
        let text = """
            cell: {name: central, members: {central-1: 10.0.0.1:7401, central-2: 10.0.0.2:7401}}
            node: central-1
            data: data
            trustDomain: busbar.local
            listeners: [{host: &own 10.0.0.1, port: 443, plainHTTP: true}]
            admin:
              host: 127.0.0.1
              port: 9090
              users:
                - {name: "no", role: viewer, tokenFile: admin.token}
                - {name: ann, role: operator, tokenFile: \(shared)/admin.token}
            peers: {host: *own, port: 7401, certificate: \(shared)/central-1.pem, key: \(shared)/central-1.key, roots: \(shared)/ca.pem}
            gossip: {host: 0.0.0.0, port: 7402, advertiseHost: *own, keyRing: \(shared)/central/gossip.keys}
            identities: {file: data/identities.json, sealingKeyEnvironment: SEAL}
            \(extra)
            """
        try DurableFile.write(text, to: "\(folder)/central.yaml")
        var bundle = try JoinBundle(file: "\(folder)/central.yaml", environment: ["SEAL": "07\n", "OTHER": "x"])
        (bundle.members, bundle.callerHost) = (
            ["central-1": "10.0.0.1:7401", "new": "new.example.com:7500"], "10.0.0.4"
        )
        return bundle
    }

    private let layout = JoinLayout(configuration: "/c/n.yaml", data: "/d", certificate: nil, key: nil, roots: nil)

    @Test func thePlanHasThisMachinesPathsAndAddressesAndNoPrivateKey() throws {
        let bundle = try bundle()
        #expect(bundle.files.count == 3)
        let plan = try JoinPlan(bundle, node: "new", layout: layout)
        #expect(plan.files.map(\.path) == ["/c/admin.token", "/c/2-admin.token", "/d/gossip.keys", "/c/n.env"])
        #expect(plan.files.last?.content == Data("SEAL=\"07\"\n".utf8))
        let values = FileSettings(FileNode(try #require(try YAMLText.compose(plan.configuration)))).values
        let expected = [
            "node": "new", "data": "/d", "listeners[0].host": "new.example.com", "admin.host": "127.0.0.1",
            "admin.users[0].name": "no", "admin.users[1].tokenFile": "/c/2-admin.token", "peers.port": "7500",
            "peers.key": "/c/node.key", "gossip.host": "0.0.0.0", "gossip.advertiseHost": "10.0.0.4",
            "identities.file": "/d/identities.json", "cell.members.new": "new.example.com:7500",
        ]
        for (key, value) in expected { #expect(values[key] == [value], "\(key)") }
    }

    @Test func aRootKeyIsCopiedUnderItsOwnNameButNoVaultToken() throws {
        let shared = TestNodeFiles.shared.path("cluster")
        let vault = "{vault: {url: 'https://v.test', key: k, tokenFile: \(shared)/shop.secret}}"
        let bundle = try bundle(
            adding: "encryption: {rootKey: {file: \(shared)/root.key}, previousRootKeys: [\(vault)]}"
        )
        #expect(bundle.files.count == 4)
        let plan = try JoinPlan(bundle, node: "new", layout: layout)
        #expect(plan.files.contains { $0.path == "/c/n.root.key" && !$0.mayReplace })
    }

    @Test func theLeaderCannotChooseADirectory() throws {
        var bundle = try bundle()
        for path in ["/elsewhere/a", bundle.data + "/../../b", "/elsewhere/node.key"] {
            bundle.paths.append(NamedPath(key: "audit.tls.key", text: path, path: path))
            bundle.files[path] = Data()
        }
        let paths = try JoinPlan(bundle, node: "new", layout: layout).files.map(\.path)
        #expect(paths.suffix(4) == ["/c/a", "/d/b", "/c/2-node.key", "/c/n.env"])
    }
}
