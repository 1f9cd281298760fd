import Cluster
import EventModel
import Foundation
import Logging
import Membership
import NodeSettings
import SansIO

/// Keeps the learned members of other cells in a file, so that a node that restarts finds them while its seeds are down.
///
/// Each line is `seed` or `member`, a node's URI and its address. The file is only a cache: without it, the seeds are all there is.
package final class RemoteCellCache {
    private let path: String
    private let side: any SidePort
    private let log: Logger
    /// What the file should contain, and what was written to it last.
    private var wanted: String = ""
    private var written: String? = ""
    private var isWriting: Bool = false

    private static let maximumBytes: Int = 4 << 20

    package init(directory: String, side: any SidePort, log: Logger) {
        (path, self.side, self.log) = (directory + "/remote-cells", side, log)
    }

    /// Reads the file, and blocks meanwhile. An unusable one is reported, and replaced by the next ``save(_:)``.
    func load() -> [RemoteCell] {
        guard let attributes = try? FileManager.default.attributesOfItem(atPath: path) else { return [] }
        guard attributes[.type] as? FileAttributeType == .typeRegular,
            let size = attributes[.size] as? UInt64, size <= Self.maximumBytes,
            let text = try? String(contentsOfFile: path, encoding: .utf8), let cells = Self.parse(text)
        else {
            log.warning("the cached members of other cells are unreadable and ignored", metadata: ["file": "\(path)"])
            written = nil
            return []
        }
        written = text
        return cells
    }

    /// Replaces the file with the cells that seeds lead to.
    func save(_ cells: [RemoteCell]) {
        wanted = Self.text(of: cells)
        write()
    }

    private func write() {
        guard !isWriting, wanted != written else { return }
        isWriting = true
        side.run { [path, wanted] in
            Result { try Data(wanted.utf8).write(to: URL(fileURLWithPath: path), options: .atomic) }
        } then: { [self, text = wanted] result in
            isWriting = false
            if case .failure(let error) = result {
                let metadata: Logger.Metadata = ["file": "\(path)", "error": "\(error)"]
                return log.warning("the members of other cells cannot be cached", metadata: metadata)
            }
            written = text
            write()
        }
    }

    static func text(of cells: [RemoteCell]) -> String {
        var text = ""
        for cell in cells where !cell.seeds.isEmpty {
            for node in cell.seeds { text += "seed \(node.identity) \(node.endpoint)\n" }
            for node in cell.members { text += "member \(node.identity) \(node.endpoint)\n" }
        }
        return text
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
