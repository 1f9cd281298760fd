import EventModel
import Foundation
import Replication
import SansIO
import Yams

/// Gives a node another host in the text of its configuration. Ports, comments and layout stay.
package struct AddressEdit {
    private struct Replacement {
        let scalar: Node.Scalar
        let value: String
    }

    /// The new text.
    package let text: String
    /// The hosts that the node had, and does not have any more.
    package let former: [String]
    /// The hosts of `listeners` that stay, and that do not include the new address.
    package let keptListeners: [String]

    private static let wildcards: [String] = ["0.0.0.0", "::"]

    /// `node` is what `text` says. `ipAddress` is that of `host`.
    package init(_ text: String, of node: NodeConfiguration, host: String, ipAddress: String, others: [MemberMove])
        throws
    {
        guard let root = try YAMLText.compose(text), let present = node.ownHost?.canonicalHost,
            node.cluster?.uplink == nil
        else {
            throw JoinFailure(
                "nobody dials this node, so it has no address. On an edge, change uplink.seeds and reload"
            )
        }
        guard !Self.wildcards.contains(present) else {
            throw JoinFailure("this node advertises no address; set peers.advertiseHost, and restart it")
        }
        // Gossip needs the IP address of a name.
        let resolved: [String?] =
            present.isAddress ? [] : [root["gossip"]?["advertiseHost"]?.string, root["peers"]?["host"]?.string]
        let own: [String] =
            [present]
            + resolved.compactMap { $0?.canonicalHost }.filter { $0.isAddress && !Self.wildcards.contains($0) }
        var changes: [Replacement] = Self.hosts(in: root, from: own, to: host, ipAddress: ipAddress)
        func move(_ place: Node?, from hosts: [String]?, to host: String, port: Int? = nil) {
            guard let scalar = place?.scalar, let endpoint = NodeEndpoint(text: scalar.string),
                hosts?.contains(endpoint.host.canonicalHost) ?? true, port ?? Int(endpoint.port) == Int(endpoint.port)
            else { return }
            changes.append(Replacement(scalar: scalar, value: "\(NodeEndpoint(host: host, port: endpoint.port))"))
        }
        for member in [MemberMove(name: node.node, host: host)] + others {
            let hosts: [String] = member.former.map { [$0.canonicalHost] } ?? own
            move(root["cell"]?["members"]?[member.name], from: nil, to: member.host)
            move(root["enrollment"]?["addresses"]?[member.name], from: hosts, to: member.host)
            // The other cells of a group move with the machine.
            for list in [root["peers"]?["enrolledBy"]?["addresses"], root["gossip"]?["seeds"]] where node.group != nil {
                for address in list?.sequence.map(Array.init) ?? [] { move(address, from: hosts, to: member.host) }
            }
            guard root["enrollment"]?["nodes"] != nil, let port = Int(root["enrollment"]?["port"]?.scalar?.string ?? "")
            else { continue }
            for address in root["peers"]?["enrolledBy"]?["addresses"]?.sequence.map(Array.init) ?? [] {
                move(address, from: hosts, to: member.host, port: port)
            }
        }
        self.text = try Self.apply(changes, to: text)
        former = Set(own).subtracting([host, ipAddress]).sorted()
        let listeners: [Node] = try YAMLText.compose(self.text)?["listeners"]?.sequence.map(Array.init) ?? []
        keptListeners = Set(listeners.compactMap { $0["host"]?.string?.canonicalHost })
            .subtracting(Self.wildcards + [host, ipAddress]).sorted()
    }

    /// What the node advertises, and what it listens on.
    private static func hosts(in root: Node, from own: [String], to host: String, ipAddress: String) -> [Replacement] {
        var changes: [Replacement] = []
        func replace(_ place: Node?, with value: String, keepsLoopback: Bool = false) {
            guard let scalar = place?.scalar else { return }
            if scalar.string == "0.0.0.0", ipAddress.contains(":") {
                changes.append(Replacement(scalar: scalar, value: "::"))
            } else if own.contains(scalar.string.canonicalHost), !(keepsLoopback && HostCheck.isLoopback(scalar.string))
            {
                changes.append(Replacement(scalar: scalar, value: value))
            }
        }
        let advertised: Node? = root["peers"]?["advertiseHost"]
        replace(advertised, with: host)
        replace(root["peers"]?["host"], with: advertised == nil ? host : ipAddress)
        replace(root["gossip"]?["advertiseHost"], with: ipAddress)
        replace(root["gossip"]?["host"], with: ipAddress)
        replace(root["enrollment"]?["host"], with: ipAddress)
        let listeners: [Node] = root["listeners"]?.sequence.map(Array.init) ?? []
        // The change must not open a local listener to the network.
        let staysLocal: Bool = HostCheck.isLoopback(ipAddress)
        for listener in listeners { replace(listener["host"], with: ipAddress, keepsLoopback: !staysLocal) }
        for listener in ["admin", "monitoring", "webhooks"].compactMap({ root[$0] }) {
            replace(listener["host"], with: ipAddress, keepsLoopback: true)
        }
        return changes
    }

    private static func apply(_ changes: [Replacement], to text: String) throws -> String {
        var scalars: [Unicode.Scalar] = Array(text.unicodeScalars)
        let lineStarts: [Int] = [0] + scalars.indices.filter { YAMLLine.lineEnds.contains(scalars[$0]) }.map { $0 + 1 }
        // By offset. An alias leads to the place of its anchor.
        var places: [Int: Replacement] = [:]
        for change in changes where change.value != change.scalar.string {
            let line: Int = change.scalar.mark?.line ?? 0
            let unusual: JoinFailure = JoinFailure(
                "line \(line) cannot be changed; write \(change.value) there by hand"
            )
            guard lineStarts.indices.contains(line - 1), let column = change.scalar.mark?.column else { throw unusual }
            let rest: ArraySlice<Unicode.Scalar> = scalars.dropFirst(lineStarts[line - 1] + column - 1).prefix {
                $0 != "\n"
            }
            guard
                let start = rest.indices.first(where: { rest[$0...].starts(with: change.scalar.string.unicodeScalars) })
            else {
                throw unusual
            }
            if places[start] == nil { places[start] = change }
        }
        for (start, change) in places.sorted(by: { $0.key > $1.key }) {
            let value: String = change.scalar.style == .plain ? JSONValue.string(change.value).text : change.value
            scalars.replaceSubrange(
                start..<start + change.scalar.string.unicodeScalars.count,
                with: value.unicodeScalars
            )
        }
        return String(String.UnicodeScalarView(scalars))
    }

    /// Throws if the new text has a mistake that the `present` one lacks, or names a listener that this machine cannot have.
    package func check(against present: ConfigurationFile.Reading, file: String, environment: [String: String]) throws {
        let reading: ConfigurationFile.Reading = try ConfigurationFile.read(text, file: file, environment: environment)
        let known: [String] = present.problems.map(\.description)
        let problems: [String] =
            reading.problems.map(\.description).filter { !known.contains($0) } + AddressCheck.problems(of: reading)
        guard problems.isEmpty else {
            throw ConfigurationFile.Invalid(file: "With this address, \(file)", problems: problems)
        }
    }

    /// Replaces the file, and keeps its owner and its permissions.
    package func write(to file: String) throws {
        let path: String = URL(fileURLWithPath: file).resolvingSymlinksInPath().path
        try DurableFile.write(Array(text.utf8), to: path, like: path)
    }
}
