import Foundation
import Replication
import SansIO
import TLS

/// The revocation lists of a cell: of each list, the latest version that any member has had.
///
/// A node keeps a copy in its data directory. So they apply from its start, and also after it has left the cell.
package enum SharedRevocations: String, CaseIterable, Sendable {
    /// For the certificates of other nodes.
    case peers
    /// For client certificates at the API and admin listeners.
    case clients

    /// A list from the future would outrank the ones that follow it.
    private static let toleratedSkewMilliseconds: Int64 = 300_000

    static func list(in value: String?) -> RevocationList? {
        value.flatMap { try? RevocationList.parse($0, name: "the cell state").first }
    }

    /// Whether an offered list replaces the value of its entry.
    package static func isNewer(_ offered: String, than present: String?) -> Bool {
        guard offered != present, let offered = list(in: offered) else { return false }
        return list(in: present).map(offered.supersedes) ?? true
    }

    /// The entries for the lists in a member's files.
    package func entries(for lists: [RevocationList], now: Timestamp) -> [String: String] {
        lists.reduce(into: [:]) { entries, list in
            let key = EntryKind.crl.key("\(rawValue)/\(list.id)")
            guard list.thisUpdate.milliseconds <= now.milliseconds + Self.toleratedSkewMilliseconds else { return }
            if Self.isNewer(list.pem, than: entries[key]) { entries[key] = list.pem }
        }
    }

    package func lists(in state: CellState) -> [RevocationList] {
        let prefix = EntryKind.crl.key(rawValue + "/")
        return state.entries.keys.filter { $0.hasPrefix(prefix) }.sorted().compactMap {
            Self.list(in: state.entries[$0])
        }
    }

    private func path(in data: String) -> String { "\(data)/cell-\(rawValue).crl" }

    /// Makes a certificate store use the copy in the data directory.
    package func load(for node: NodeConfiguration, into store: CertificateStore) throws {
        let path = path(in: node.dataDirectory)
        guard FileManager.default.fileExists(atPath: path) else { return }
        do {
            _ = try store.use(sharedRevocationLists: RevocationList.parse(TextFile.read(path), name: path))
        } catch {
            // A member gets the lists from its cell, and rewrites the copy.
            guard node.cellMembers == nil else { return }
            let remedy = "name the current revocation lists in the configuration, and delete this copy"
            throw ConfigurationFile.Invalid(file: path, problems: ["\(error); \(remedy)"])
        }
    }

    func save(_ state: CellState, in data: String) throws {
        let (path, text) = (path(in: data), lists(in: state).map(\.pem).joined())
        guard text != (try? TextFile.read(path)) ?? "" else { return }
        if text.isEmpty {
            try FileManager.default.removeItem(atPath: path)
        } else {
            try DurableFile.write(text, to: path)
        }
    }
}
