import Cluster
import EventModel
import Foundation
import Logging
import Membership
import NodeSettings
import SansIO

/// Reads the file in which version 0.3.0 has kept the members of other cells, until the address book has them.
///
/// Each line is `seed` or `member`, a node's URI and its address.
package struct RemoteCellCache {
    private let path: String
    private let log: Logger

    private static let maximumBytes: Int = 4 << 20

    package init(directory: String, log: Logger) {
        path = directory + "/remote-cells"
        self.log = log
    }

    /// Reads the file, and blocks meanwhile. One that is replaced or unusable is deleted.
    func take(isReplaced: Bool) -> [RemoteCell] {
        guard FileManager.default.fileExists(atPath: path) else { return [] }
        do {
            if !isReplaced {
                if let cells = try read() { return cells }
                log.warning(
                    "the cached members of other cells are unreadable and ignored",
                    metadata: ["file": "\(path)"]
                )
            }
            try FileManager.default.removeItem(atPath: path)
        } catch {
            log.warning(
                "the cached members of other cells are ignored",
                metadata: ["file": "\(path)", "error": "\(error)"]
            )
        }
        return []
    }

    private func read() throws -> [RemoteCell]? {
        let attributes: [FileAttributeKey: Any] = try FileManager.default.attributesOfItem(atPath: path)
        guard attributes[.type] as? FileAttributeType == .typeRegular, let size = attributes[.size] as? UInt64,
            size <= Self.maximumBytes
        else { return nil }
        return Self.parse(String(decoding: try Data(contentsOf: URL(fileURLWithPath: path)), as: UTF8.self))
    }

    static func parse(_ text: String) -> [RemoteCell]? {
        var cells: [CellIdentity: RemoteCell] = [:]
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split(separator: " ").map(String.init)
            guard words.count == 3, let identity = NodeIdentity(uri: words[1]),
                let endpoint = NodeEndpoint(text: words[2])
            else { return nil }
            let (cell, node) = (CellIdentity(of: identity), PeerNode(identity: identity, endpoint: endpoint))
            switch words[0] {
            case "seed": cells[cell, default: RemoteCell(identity: cell)].seeds.append(node)
            case "member": cells[cell, default: RemoteCell(identity: cell)].members.append(node)
            default: return nil
            }
        }
        return cells.values.sorted { $0.identity < $1.identity }
    }
}
