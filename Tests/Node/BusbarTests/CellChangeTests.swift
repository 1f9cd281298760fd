import NIOPosix
import SansIO
import Testing
import Transport

@testable import AdminAPI
@testable import NodeRuntime
@testable import NodeSettings
@testable import Replication

/// What a reload makes of a lone node, and of the last member of a cell.
@Suite("CellChangeTests")
struct CellChangeTests {
    private static let cell = "{name: dev, members: {dev-1: 10.0.0.1:7401, dev-2: 10.0.0.2:7401, dev-3: 10.0.0.3:7401}}"

    private func read(_ cell: String, data: String = "/d", port: Int = 0) throws -> ConfigurationFile.Reading {
        let files = TestNodeFiles.shared
        let text = """
            cell: \(cell)
            node: dev-1
            data: \(data)
            listeners: [{port: \(port)}]
            admin: {port: 0}
            accounts: [{id: "444455556666", keys: [{id: AKIAEXAMPLE, secret: 0123456789abcdef0123}]}]
            trustDomain: busbar.local
            peers:
              port: 0
              certificate: \(files.path("node.pem"))
              key: \(files.path("node.key"))
              roots: \(files.path("ca.pem"))
            """
        return try ConfigurationFile.read(text, file: "f", environment: [:])
    }

    @Test func membersThatComeOrGoChangeTheNode() throws {
        let (lone, member) = (try read("dev"), try read(Self.cell))
        #expect(lone.problems.isEmpty && member.problems.isEmpty, "\(lone.problems + member.problems)")
        let joins = try #require(CellChange(from: lone.configuration, to: member))
        #expect("\(joins)" == "this node becomes a member of the cell dev, with dev-2, dev-3")
        #expect(joins.refusal("no") == "this node stays alone: no")
        let leaves = try #require(CellChange(from: member.configuration, to: lone))
        #expect("\(leaves)" == "this node becomes a single node")
        #expect(leaves.refusal("no") == "this node stays a member of its cell: no")
    }

    @Test func otherChangesDoNot() throws {
        let (lone, member) = (try read("dev").configuration, try read(Self.cell).configuration)
        let (renamed, moved) = (try read("shop"), try read(Self.cell.replacing("10.0.0.2", with: "10.0.0.9")))
        #expect(CellChange(from: lone, to: renamed) == nil)
        #expect(CellChange(from: member, to: moved) == nil)
        // A mistake does not take the members away.
        let mistaken = try read("{name: dev, members: {dev-1: here}}")
        #expect(CellChange(from: member, to: mistaken) == nil)
    }

    @Test func theNodeWouldStartWithItsData() async throws {
        let lone = try read("dev").configuration
        func obstacle(_ reading: ConfigurationFile.Reading, ports: Set<Int> = []) -> String? {
            let change = CellChange.member(of: "dev", with: ["dev-2", "dev-3"])
            return change.obstacle(in: reading, after: lone, ports: ports, environment: [:])
        }
        let (good, other) = (try read(Self.cell), try read(Self.cell, data: "/e"))
        #expect(obstacle(good) == nil)
        #expect(obstacle(other) == "the data of this node is in /d, which `data` must name")
        let server = try await HTTPServer.start(
            group: MultiThreadedEventLoopGroup.singleton,
            host: "127.0.0.1",
            port: 0,
            tls: nil
        ) { _ in NoPeers() }
        let reading = try read(Self.cell, port: server.port)
        #expect(obstacle(reading)?.hasPrefix("cannot listen on 127.0.0.1:\(server.port): ") == true)
        #expect(obstacle(reading, ports: [server.port]) == nil, "it is the node's own")
        await server.shutdown(within: .zero)
    }

    @Test func theOthersMustWaitWithoutData() {
        let cell = CellSettings(
            members: ["a", "b", "c"].map { .init(name: $0, endpoint: NodeEndpoint(host: "\($0).example", port: 7401)) }
        )
        func greeting(_ name: String) -> CellGreeting {
            var greeting = CellGreeting(name: name, id: 7)
            greeting.configured = cell.configured
            return greeting
        }
        func obstacle(_ greetings: [CellGreeting]) -> String? { CellChange.obstacle(greetings, "a", in: cell) }
        #expect(obstacle([greeting("b"), greeting("c")]) == nil)
        #expect(obstacle([greeting("c")]) == "no response from b")
        var other = greeting("b")
        other.hasStore = true
        #expect(obstacle([other, greeting("c")])?.hasPrefix("several nodes have data of their own: a, b.") == true)
        other = greeting("b")
        other.members = [7]
        let text = "b has a cell already, whose data would replace those of this node"
        #expect(obstacle([other, greeting("c")]) == text)
    }

    @Test func onlyTheLastMemberLeaves() {
        #expect(CellChange.obstacle(.active(1)) == nil)
        let text = "the cell still has west-2, west-3: first run `busbar cell remove` for each of them"
        #expect(CellChange.obstacle(.active(3)) == text)
    }
}
