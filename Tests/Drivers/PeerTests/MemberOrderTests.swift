import Authorization
import EventModel
import PeerProtocol
import Router
import Simulation
import Testing

/// An event of a remote cell keeps the bytes that its sender chose. Policies on its path must see the same values as rules.
@Suite struct MemberOrderTests {
    private let a = PeerScene.a
    private let b = PeerScene.b
    private let c = PeerScene.c

    private static let orders = [
        #"{"source":"payments","detail-type":"T",REST,"detail":{"n":"1"}}"#,
        #"{"detail":{"n":"1"},"source":"payments","detail-type":"T",REST}"#,
        #"{"detail":{"n":"1","source":"test"},REST,"d\u0065tail-type":"T","sourc\u0065":"p\u0061yments"}"#,
    ]

    private static let denying =
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"events:PutEvents","#
        + #""Resource":"*"},{"Effect":"Deny","Principal":"*","Action":"events:PutEvents","Resource":"*","#
        + #""Condition":{"StringEquals":{"events:source":"payments"}}}]}"#

    /// The sender lets an event go to b, whose rule forwards it to c.
    private func offer(_ order: String, _ scene: PeerScene) throws {
        var entry = try #require(scene.entry(1))
        let rest = #""id":"e1","account":"\#(a)","time":"2026-01-01T00:00:00Z","region":"us-east-1""#
        entry.envelope = Array(order.replacing("REST", with: rest).utf8)
        #expect(scene.offer([entry], to: 1, as: 0) == [.accepted])
        scene.run(.seconds(5))
        #expect(scene.numbers(b, on: 1) == ["1"], "b's own rule takes it")
    }

    @Test(arguments: orders) func theNextBusRefusesASourceWhereverItStands(order: String) throws {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b, c])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        scene.forward(b, on: 1, to: c)
        scene.collect(c, on: 1)
        scene.putPolicy(Self.denying, on: c, of: 1)
        try offer(order, scene)
        #expect(scene.numbers(c, on: 1).isEmpty)
        #expect(scene.book(c, on: 1).denied == 1)
        #expect(scene.numbers(b, on: 1, queue: "dlq") == ["1"])
    }

    @Test(arguments: orders) func aRulesRoleKeepsASourceInTheCellWhereverItStands(order: String) throws {
        let scene = PeerScene()
        scene.addCell([a])
        scene.addCell([b])
        scene.addCell([c])
        scene.collect(b, on: 1)
        scene.allow(a, on: b, of: 1)
        var role = PrincipalDeclaration(kind: .role, name: "out")
        role.trustPolicy =
            #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"sts:AssumeRole","#
            + #""Principal":{"Service":"events.amazonaws.com"}}]}"#
        role.policies = [Self.denying.replacing(#""Principal":"*","#, with: "")]
        var declared = AccountDeclaration(account: b)
        declared.principals = [role]
        let decider = scene.cell(1).router.decider
        decider.directory = IdentityDirectory([declared])
        scene.forward(b, on: 1, to: c, role: role.arn(in: b))
        scene.collect(c, on: 2)
        scene.allowEveryone(on: c, of: 2)
        try offer(order, scene)
        #expect(scene.numbers(c, on: 2).isEmpty)
        #expect(scene.numbers(b, on: 1, queue: "dlq") == ["1"])
    }
}
