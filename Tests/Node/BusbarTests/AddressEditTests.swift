import Consensus
import Foundation
import SansIO
import TestSupport
import Testing

@testable import NodeSettings
@testable import Replication

@Suite struct AddressEditTests {
    private func edit(_ text: String, to host: String, ip: String? = nil, others: [MemberMove] = []) throws
        -> AddressEdit
    {
        let node = try ConfigurationFile.read(text, file: "/nowhere/hub.yaml", environment: [:]).configuration
        return try AddressEdit(text, of: node, host: host, ipAddress: ip ?? host, others: others)
    }

    private func founded(at host: String, ip: String) -> String {
        var node = CellFounding(
            configuration: "/nowhere/hub.yaml",
            data: "/nowhere/data",
            cell: "hub",
            node: "hub-1",
            trustDomain: "example.com",
            address: NodeEndpoint(host: host, port: 7401),
            ipAddress: ip,
            issuer: ("hub", ["\(NodeEndpoint(host: host, port: 7410))"])
        )
        node.enrollment = (7410, nil)
        return node.configuration
    }

    @Test(arguments: [
        ["10.0.0.1", "10.0.0.1", "10.0.0.10", "10.0.0.10"], ["10.0.0.1", "10.0.0.1", "2001:db8::7", "2001:db8::7"],
        ["10.0.0.1", "10.0.0.1", "hub.example.com", "10.0.0.2"],
        ["a.example.com", "10.0.0.1", "a.example.com", "10.0.0.2"],
        ["127.0.0.1", "127.0.0.1", "10.0.0.2", "10.0.0.2"],
    ])
    func theResultIsWhatInitWouldHaveWritten(hosts: [String]) throws {
        let changed = try edit(founded(at: hosts[0], ip: hosts[1]), to: hosts[2], ip: hosts[3])
        #expect(changed.text == founded(at: hosts[2], ip: hosts[3]))
        #expect(changed.former == [hosts[1]])
    }

    @Test func commentsAliasesAndOtherAddressesStay() throws {
        func text(_ own: String, _ member: String, _ other: String) -> String {
            """
            cell:  # é 10.0.0.1
              name: west
              members: {west-1: \(member), west-2: '\(other):7401', west-3: 10.0.0.11:7401}\r
            node: west-1
            data: /nowhere
            trustDomain: example.com
            listeners: [{host: &own \(own), port: 80}, {host: 127.0.0.1, port: 81}]
            peers: {host: *own, port: 7401, certificate: a.pem, key: a.key, roots: r.pem}
            """
        }
        let others = [MemberMove(name: "west-2", host: "10.1.0.2", former: "10.0.0.2")]
        let changed = try edit(text("10.0.0.1", "10.0.0.1:7401", "10.0.0.2"), to: "10.1.0.1", others: others)
        #expect(changed.text == text(#""10.1.0.1""#, #""10.1.0.1:7401""#, "10.1.0.2"))
        #expect(changed.keptListeners == ["127.0.0.1"])
        let local = try edit(text("127.0.0.2", "127.0.0.2:7401", "127.0.0.3"), to: "127.0.0.4")
        #expect(local.text == text(#""127.0.0.4""#, #""127.0.0.4:7401""#, "127.0.0.3"))
    }

    @Test func aNodeThatNobodyDialsHasNoAddress() {
        #expect(throws: JoinFailure.self) { try edit("data: /nowhere\n", to: "10.0.0.2") }
    }

    @Test func aPendingChangeAppliesOnlyToTheChangedConfiguration() throws {
        let folder = try TemporaryFolders.make("busbar-address").path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        try PendingAddress(host: "10.0.0.2", ipAddress: "10.0.0.2", former: [], others: []).write(in: folder)
        for (host, isLoaded) in [("10.0.0.1", false), ("10.0.0.2", true)] {
            var node = try ConfigurationFile.read(
                founded(at: host, ip: host),
                file: "/nowhere/hub.yaml",
                environment: [:]
            ).configuration
            node.dataDirectory = folder
            #expect(try PendingAddress.take(for: node) == (isLoaded ? [MemberMove(name: "hub-1", host: host)] : []))
            #expect(try PendingAddress.read(in: folder)?.isLoaded == isLoaded)
        }
    }

    @Test func aMoveEndsWhenTheLogHasItOrALaterOne() {
        func member(at host: String) -> CellMember {
            CellMember(id: 2, name: "b", endpoint: NodeEndpoint(host: host, port: 1))
        }
        for recorded in ["new", "later"] {
            var moves = MemberMoves()
            moves.note(MemberMove(name: "b", host: "new", former: "old"))
            moves.settle(with: [member(at: "old")])
            #expect(moves.relocate(member(at: "old")) == member(at: "new"))
            #expect(moves.relocate(member(at: recorded)) == member(at: recorded))
            moves.settle(with: [member(at: recorded)])
            #expect(moves.isEmpty)
        }
        var greeting = CellGreeting(name: "b", id: 2)
        greeting.movedTo = "new"
        #expect(CellGreeting(greeting.encoded) == greeting)
    }
}
