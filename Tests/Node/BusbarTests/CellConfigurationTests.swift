import Foundation
import Replication
import SansIO
import Testing

@testable import NodeSettings

@Suite struct CellConfigurationTests {
    private static let files = TestNodeFiles.shared
    private static let members = "{dev-1: 10.0.0.1:7401, dev-2: 10.0.0.2:7401, dev-3: \"[2001:db8::3]:7401\"}"

    private static let file = """
        cell:
          name: dev
          members: \(members)
        node: dev-1
        data: /d
        listeners: [{port: 0}]
        admin: {port: 0}
        accounts:
          - id: "444455556666"
            keys: [{id: AKIAEXAMPLE, secret: 0123456789abcdef0123}]
        trustDomain: busbar.local
        peers:
          host: 10.0.0.1
          port: 7401
          certificate: \(files.path("node.pem"))
          key: \(files.path("node.key"))
          roots: \(files.path("ca.pem"))

        """

    private static func read(_ text: String) throws -> ConfigurationFile.Reading {
        try ConfigurationFile.read(text, file: "f", environment: [:])
    }

    @Test func theNameAloneIsALoneNode() throws {
        let text = Self.file.replacing("cell:\n  name: dev\n  members: \(Self.members)", with: "cell: dev")
        let configuration = try ConfigurationFile.parse(text, file: "f", environment: [:])
        #expect(configuration.cell == "dev")
        #expect(configuration.cellMembers == nil)
        #expect(try Self.read("data: /d").configuration.cell == "main")
    }

    @Test func theMembersAreRead() throws {
        let configuration = try ConfigurationFile.parse(Self.file, file: "f", environment: [:])
        #expect(configuration.cell == "dev")
        #expect(configuration.cellMembers?.members.map(\.name) == ["dev-1", "dev-2", "dev-3"])
        #expect(configuration.cellMembers?.members.last?.endpoint == NodeEndpoint(host: "2001:db8::3", port: 7_401))
        #expect(configuration.warnings.isEmpty && configuration.obstacles.isEmpty)
        #expect(configuration.cellMembers?.logBytes == 1 << 30)
        let long = Self.file.replacing("  name: dev\n", with: "  name: dev\n  logMegabytes: 20000\n")
        #expect(try Self.read(long).configuration.cellMembers?.logBytes == 20_000 << 20)
    }

    @Test(arguments: [
        (
            members, "{dev-2: 10.0.0.2:7401, dev-3: 10.0.0.3:7401}",
            "line 3: cell.members do not name this node, which is called dev-1"
        ),
        (members, "{}", "line 3: cell.members are missing"),
        (members, "", "line 3: cell.members has no value: write one, or remove the key"),
        ("  members: \(members)\n", "", "line 2: cell.members are missing: without them, write only the name"),
        (
            members, "{dev-1: 'a:1', b: 'b:1', c: 'c:1', d: 'd:1', e: 'e:1', f: 'f:1'}",
            "line 3: cell.members name 6 nodes: a cell has at most 5"
        ),
        (members, "[10.0.0.1:7401]", "line 3: cell.members must map names to addresses, without dashes: {west-1: "),
        (members, "\n    - dev-1: 10.0.0.1:7401", "line 4: cell.members must map names to addresses, without dashes"),
        (members, "dev-1", "line 3: cell.members must be a mapping like {name: west, members: {"),
        ("10.0.0.2:7401", "10.0.0.1:7401", "line 3: cell.members.dev-2 has the address of dev-1, 10.0.0.1:7401"),
        ("10.0.0.2:7401", "10.0.0.2", "line 3: cell.members.dev-2 has no port: write 10.0.0.2:7401"),
        ("10.0.0.2:7401", "10.0.0.2:x", "line 3: cell.members.dev-2 must be like 192.0.2.7:7443"),
        ("10.0.0.2:7401", "0.0.0.0:7401", "line 3: cell.members.dev-2 must be an address that other nodes can reach"),
        ("10.0.0.2:7401", "", "line 3: cell.members.dev-2 has no address"),
        ("dev-2:", "dev/2:", "line 3: cell.members.dev/2 is no name of a node"),
        ("  name: dev\n", "", "cell.name is missing"),
        ("  name: dev\n", "  name: dev\n  node: dev-1\n", "cell.node is not a known key"),
        ("node: dev-1\n", "node: dev-1\nrole: edge\n", "cell.members are several, and an edge is always one node"),
        ("trustDomain: busbar.local\n", "", "trustDomain is missing: peers need it"),
    ])
    func mistakesAreSaidWithTheirLine(part: String, replacement: String, complaint: String) throws {
        let found = try Self.read(Self.file.replacing(part, with: replacement)).problems.map(\.description)
        #expect(found.contains { $0.contains(complaint) }, "\(found)")
    }

    @Test func membersNeedAPeerListener() throws {
        let alone = Self.file.components(separatedBy: "trustDomain")[0]
        #expect(
            try Self.read(alone).problems.map(\.description) == [
                "line 3: cell.members need peers and trustDomain: the nodes of a cell talk over their peer listeners, "
                    + "with certificates"
            ]
        )
        let list = try Self.read(
            alone.replacing("cell:\n  name: dev\n  members: \(Self.members)", with: "cell: [dev-1]")
        )
        #expect(list.problems.first?.description.hasPrefix("line 1: cell must be a name, or for several nodes") == true)
    }

    @Test(arguments: [
        (
            "host: 10.0.0.1\n", "host: 10.0.0.9\n",
            "10.0.0.1:7401, but the peer listener of this node is at 10.0.0.9:7401"
        ),
        ("  port: 7401", "  port: 7402", "but the peer listener of this node is at 10.0.0.1:7402"),
        ("host: 10.0.0.1\n", "host: 127.0.0.1\n", "but the peer listener of this node is at 127.0.0.1:7401"),
        ("host: 10.0.0.1\n", "host: 0.0.0.0\n  advertiseHost: 10.0.0.1\n", nil),
        ("host: 10.0.0.1\n", "host: 0.0.0.0\n", nil),
        ("host: 10.0.0.1\n", "host: 192.168.0.1\n  advertiseHost: 10.0.0.1\n", nil),
        ("host: 10.0.0.1\n", "host: dev-1.example.com\n", nil),
        (", dev-3: \"[2001:db8::3]:7401\"", "", "line 3: cell.members are two, which cannot lose one"),
        ("{dev-1", "{dev-4: 10.0.0.4:7401, dev-1", "line 3: cell.members are four, which can lose one, as three can"),
    ])
    func whatIsSeldomMeantIsWarnedOf(part: String, replacement: String, warning: String?) throws {
        let reading = try Self.read(Self.file.replacing(part, with: replacement))
        #expect(reading.problems.isEmpty)
        let warnings = reading.configuration.warnings
        #expect(warnings.count == (warning == nil ? 0 : 1), "\(warnings)")
        #expect(warning.map { warnings.first?.contains($0) == true } ?? true, "\(warnings)")
    }

    /// A reload names these places as changes that need a restart, for it applies none of them.
    @Test func aChangedCellIsAChangeOfSettings() throws {
        let former = try Self.read(Self.file).configuration.settings
        let moved = try Self.read(Self.file.replacing("10.0.0.2", with: "10.0.0.7")).configuration.settings
        #expect(former.changes(to: moved) == ["cell.members.dev-2"])
        let renamed = try Self.read(Self.file.replacing("name: dev\n", with: "name: shop\n")).configuration.settings
        #expect(former.changes(to: renamed) == ["cell.name"])
    }
}
