import Accounting
import EventModel
import Foundation
import SansIO
import Yams

/// The configuration of a group's first cell on this machine, from which that of each further cell is derived.
package struct GroupTemplate {
    package let machine: GroupMachine
    private let root: Node

    /// A further cell gets none of these sections.
    private static let omitted: [String] = ["enrollment", "accounts", "offsite"]
    /// It has values of its own at these keys.
    private static let replaced: [[String]] = [
        ["cell", "name"], ["cell", "members"], ["cell", "preferredLeader"], ["node"], ["data"], ["identities"],
        ["group"],
        ["admin", "port"], ["peers", "port"], ["peers", "advertisePort"], ["peers", "certificate"], ["peers", "key"],
        ["peers", "roots"], ["peers", "revocationLists"], ["peers", "enrolledBy"], ["gossip", "port"],
        ["gossip", "advertisePort"], ["gossip", "keyRing"], ["gossip", "seeds"], ["gateway", "enabled"],
        ["relay", "enabled"], ["audit", "file"], ["encryption", "previousRootKeys"],
    ]

    /// `text` is the configuration of the first cell.
    package init(_ text: String, on machine: GroupMachine) throws {
        self.machine = machine
        root = try ConfigurationFile.root(of: text, file: machine.first.configuration)
        guard root["enrollment"]?["nodes"] != nil, root["cell"]?["members"] != nil, root["gossip"] != nil,
            root["peers"]?["enrolledBy"] != nil
        else {
            throw JoinFailure(
                "\(machine.first.configuration) is not for the cell of `busbar init`, and only that one can be the first of a group"
            )
        }
    }

    package func ports(of cell: String) throws -> GroupPorts {
        try GroupPorts(of: cell, first: machine.name, firstPeerPort: root["peers"]?["port"]?.wholeNumber ?? 0)
    }

    /// Refuses more cells than the memory of the machine can hold.
    package func requireMemory(for count: Int) throws {
        let megabytes: Int = root["memoryMegabytes"]?.wholeNumber ?? NodeConfiguration.machineMemory.totalBytes >> 20
        let least: Int = GroupSettings.leastMemoryBytes >> 20
        guard megabytes / count < least else { return }
        throw JoinFailure(
            "\(count) cells need at least \(least) MB each, and this machine has \(megabytes) MB for them"
        )
    }

    /// Refuses new cells whose files or ports are in use. For the first cell, that is only the port that it gets in a group.
    package func requireRoom(for cells: [String]) throws {
        let host: String = root["peers"]?["host"]?.string ?? "127.0.0.1"
        let listeners: [Node] = root["listeners"]?.sequence.map(Array.init) ?? []
        let sections: [Node] = ["admin", "monitoring", "webhooks", "enrollment"].compactMap { root[$0] }
        let taken: [Int] = (listeners + sections).compactMap { $0["port"]?.wholeNumber }
        for cell in cells {
            let block: GroupPorts = try ports(of: cell)
            var needed: [UInt16] = [block.api]
            if cell != machine.name {
                try requireNoFiles(in: machine.layout(of: cell))
                needed += [block.peers, block.admin] + (root["monitoring"] == nil ? [] : [block.monitoring])
            }
            let clash: UInt16? =
                needed.first { taken.contains(Int($0)) }
                ?? (cell != machine.name && root["gossip"]?["port"]?.wholeNumber == Int(block.gossip)
                    ? block.gossip : nil)
            if let clash { throw JoinFailure("cell \(cell) needs port \(clash), which \(machine.name) has already") }
            let problems: [String] = AddressCheck.takenPorts(of: needed.map { .init(host: host, port: Int($0)) })
            if let problem = problems.first { throw JoinFailure("cell \(cell) \(problem)") }
        }
    }

    private func requireNoFiles(in layout: JoinLayout) throws {
        try layout.checkUnused()
        guard let file = ["root.key", "node.key"].map(layout.beside).first(where: RecoveryKit.exists) else { return }
        throw JoinFailure("\(file) exists; move the files of that former cell away")
    }

    /// The first node of a further cell, at the address of this machine. `issuers` are the enrollment listeners of the first cell.
    package func founding(_ cell: String, node: String, host: String, issuers: [String], cells: [String]) throws
        -> CellFounding
    {
        let block: GroupPorts = try ports(of: cell)
        let layout: JoinLayout = try machine.layout(of: cell)
        var founding: CellFounding = CellFounding(
            configuration: layout.configuration,
            data: layout.data,
            cell: cell,
            node: node,
            trustDomain: root["trustDomain"]?.string ?? "",
            address: NodeEndpoint(host: host, port: block.peers),
            ipAddress: root["gossip"]?["advertiseHost"]?.string ?? host,
            issuer: (machine.name, issuers)
        )
        founding.gossip.port = block.gossip
        founding.admin.port = block.admin
        founding.group = GroupSettings(cells: cells, port: Int(block.api))
        return founding
    }

    /// The configuration of a further cell: that of the first one, with the names, files and ports of `node`.
    package func configuration(of node: CellFounding) throws -> String {
        let own: Node = try ConfigurationFile.root(of: node.configuration, file: node.layout.configuration)
        let first: JoinLayout = machine.first
        var result: Node = Self.moving(
            [
                first.inData("api.pem"): node.inData("api.pem"), first.beside("api.key"): node.beside("api.key"),
                first.beside("admin.token"): node.beside("admin.token"),
            ],
            in: root,
            from: FileFolder(of: first.configuration)
        )
        for section in Self.omitted { result.mapping?[section] = nil }
        for keys in Self.replaced {
            let value: Node? = keys.reduce(Optional(own)) { $0?[$1] }
            Self.set(keys[...], to: value, in: &result)
        }
        // A key in Vault or KMS serves all cells.
        if root["encryption"]?["rootKey"]?["vault"] == nil, root["encryption"]?["rootKey"]?["awsKms"] == nil {
            result["encryption"] = own["encryption"]
        }
        if root["monitoring"] != nil {
            result["monitoring"]?["port"] = Node(String(try ports(of: node.cell).monitoring))
        }
        return try Yams.serialize(node: result, width: -1, allowUnicode: true)
    }

    /// Gives a further cell the variables that the systemd unit of the first one has.
    package func copyVariables(to layout: JoinLayout) throws {
        let file: String = machine.first.beside("env")
        guard RecoveryKit.exists(file) else { return }
        try layout.write(TextFile.read(file).utf8, to: layout.beside("env"))
    }

    private static func set(_ keys: ArraySlice<String>, to value: Node?, in node: inout Node) {
        guard let key = keys.first, var mapping = node.mapping else { return }
        if keys.count == 1 {
            mapping[key] = value
        } else if mapping[key] != nil || value != nil {
            var inner: Node = mapping[key] ?? Node([(Node, Node)]())
            set(keys.dropFirst(), to: value, in: &inner)
            mapping[key] = inner
        }
        node = .mapping(mapping)
    }

    /// A copy without anchors, in which some files have other paths.
    private static func moving(_ paths: [String: String], in node: Node, from folder: FileFolder) -> Node {
        if let mapping = node.mapping {
            return Node(
                mapping.map { (moving([:], in: $0.key, from: folder), moving(paths, in: $0.value, from: folder)) }
            )
        }
        if let sequence = node.sequence { return Node(sequence.map { moving(paths, in: $0, from: folder) }) }
        guard let scalar = node.scalar else { return node }
        return paths[folder.path(scalar.string)].map(RecoveryKit.quoted) ?? Node(scalar.string, .implicit, scalar.style)
    }
}
