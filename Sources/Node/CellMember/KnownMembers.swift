import Foundation
import NodeSettings
import NodeSupport
import Replication
import SansIO

/// The members that a node last knew, which stand in for an outdated `cell.members`. Without them, the first member of a cell that
/// has grown would found a second cell after the loss of its log.
package struct KnownMembers: JSONRecord, Equatable, Sendable {
    /// `cell.members` at that time. A later edit of the configuration prevails.
    private var configured: [String]
    /// The peer addresses by name.
    private var present: [String: String]

    init(_ members: [CellSettings.Member], configured: CellSettings) {
        self.configured = configured.configured
        present = Dictionary(members.map { ($0.name, "\($0.endpoint)") }) { first, _ in first }
    }

    /// Outside the directory of the log, which is put aside if it is corrupt.
    private static func path(in data: String) -> String { "\(data)/\(JoinLayout.membersFile)" }

    /// Refuses to found an empty cell on a node that has lost its record of the members together with its store.
    static func checkFounding(_ settings: CellSettings, in data: String, hasStore: Bool) throws(StartFailure) {
        guard settings.members.count == 1, !hasStore, !FileManager.default.fileExists(atPath: path(in: data)) else {
            return
        }
        throw StartFailure(
            description:
                "\(data) has neither a store nor \(JoinLayout.membersFile), so this node would found a second, empty cell. "
                + "Copy that file from the former data, restore a backup, or join again (docs/operations/disaster-recovery.md)"
        )
    }

    /// The settings with the members that the node last knew.
    package static func applied(to settings: CellSettings, in data: String, moves: [MemberMove] = [])
        throws(StartFailure) -> CellSettings
    {
        guard FileManager.default.fileExists(atPath: path(in: data)) else { return settings }
        guard let known = (try? TextFile.read(path(in: data))).flatMap({ KnownMembers(json: Array($0.utf8)) }) else {
            throw StartFailure(
                description:
                    "\(path(in: data)) cannot be read; write the present members into `cell.members`, and delete it"
            )
        }
        // A change of address edits the configuration too, which must not make it prevail.
        let isSame: (String, String) -> Bool = { former, present in
            former == present || moves.contains { former.hasPrefix($0.name + " ") && present.hasPrefix($0.name + " ") }
        }
        guard known.configured.elementsEqual(settings.configured, by: isSame) else { return settings }
        var settings = settings
        settings.members = known.present.sorted { $0.key < $1.key }.compactMap { name, address in
            NodeEndpoint(text: address).map { endpoint in
                let host: String = moves.first { $0.name == name }?.host ?? endpoint.host
                return CellSettings.Member(name: name, endpoint: NodeEndpoint(host: host, port: endpoint.port))
            }
        }
        return settings
    }

    func save(in data: String) throws {
        try DurableFile.write(String(decoding: jsonBytes, as: UTF8.self), to: Self.path(in: data))
    }

    /// For a node that leaves its cell.
    package static func remove(in data: String) throws {
        guard FileManager.default.fileExists(atPath: path(in: data)) else { return }
        try FileManager.default.removeItem(atPath: path(in: data))
    }
}
