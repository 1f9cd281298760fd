import Foundation
import SansIO
import Yams

/// One kit serves all cells of a group. It has the files of the first cell, and the others have theirs in their escrows.
extension RecoveryKit {
    /// The cells of the group as these files list them; empty without a group.
    package func groupCells() throws -> [String] { try reading().configuration.group?.cells ?? [] }

    /// This kit for a further cell, whose place is beside the first one's. It recovers only with an escrow.
    package func forCell(_ name: String) throws -> RecoveryKit {
        guard NodeInvitation.isName(name), name != cell else { throw Failure("'\(name)' names no further cell") }
        var kit: RecoveryKit = self
        kit.cell = name
        kit.authority = nil
        kit.rotated = nil
        kit.configuration.path = "\(layout.folder)/\(name).yaml"
        kit.data = URL(fileURLWithPath: data).deletingLastPathComponent().appendingPathComponent(name).path
        // They may have the login to Vault or KMS.
        for index in files.indices where files[index].path == Self.variablesFile(beside: configuration.path) {
            kit.files[index].path = Self.variablesFile(beside: kit.configuration.path)
        }
        // A recovery keeps these places if the kit has them, and two cells must not share them.
        try kit.editConfiguration { root in
            root.mapping?["secrets"] = nil
            root["audit"]?.mapping?["file"] = nil
        }
        return kit
    }

    /// Makes the configuration list all cells. The machine that wrote the escrow may have been down when one was added or removed.
    package mutating func setGroup(_ names: [String], without removed: [String] = []) throws {
        let node: NodeConfiguration = try reading().configuration
        let known: [String] = node.group?.cells ?? []
        let all: [String] = names + known.filter { !names.contains($0) && !removed.contains($0) }
        guard all.count > 1 || !known.isEmpty, all != known else { return }
        guard let port: Int = try node.group?.port ?? setting(["peers", "port"]).flatMap({ Int($0) }).map({ $0 + 2 })
        else { throw Failure("cell \(cell) has no port for peers, so it cannot belong to a group") }
        try editConfiguration { root in
            root["group"] = ["cells": Node(all.map(Self.quoted)), "port": Node(String(port))]
            if root["gateway"] == nil { root["gateway"] = ["enabled": Node("true")] }
        }
    }

    /// Lets gossip find a cell that has moved at the same time as this one.
    package mutating func addSeed(_ endpoint: NodeEndpoint) throws {
        try editConfiguration { root in
            let seeds: Node? = root["gossip"]?["seeds"]
            let others: [Node] = seeds?.sequence.map(Array.init) ?? [seeds].compactMap { $0 }
            root["gossip"]?["seeds"] = Node([Self.quoted("\(endpoint)")] + others.filter { $0.string != "\(endpoint)" })
        }
    }
}
