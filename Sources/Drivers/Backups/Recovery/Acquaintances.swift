import EventModel
import Membership
import SansIO
import ServiceKit
import StorePorts

/// What a restored store knows of the cell's peers.
package struct Acquaintances: Sendable {
    private let own: CellIdentity?
    private let rows: SuccessionRows
    /// Those that this cell has enrolled and not revoked.
    private let cells: [CellIdentity]
    private let edges: [String]
    /// The latest certificates of those nodes, as PEM text.
    private let issued: [String]
    /// Those of the CAs, as PEM text.
    private let revocationLists: [String]
    private let lacksEnrollments: Bool

    /// It must be read before the restored node announces its own address. `own` is nil for a node without peers.
    /// `lacksEnrollments` is true for a directory's backup of a cell that enrolls others.
    package init(in store: any OfflineStore, own: CellIdentity?, lacksEnrollments: Bool = false) throws {
        func names(below prefix: String) throws -> [String] {
            try store.configuration(prefix: prefix)
                .filter { try JSONValue(parsing: $0.value).object?["revoked"] == nil }
                .map { String($0.key.dropFirst(prefix.count).prefix { $0 != "/" }) }
        }
        self.own = own
        self.lacksEnrollments = lacksEnrollments
        rows = try SuccessionRows(store.configuration(prefix: SuccessionRows.prefix))
        let authority: String = own?.authority ?? ""
        cells = Set(try names(below: "enrolled-node/")).sorted().map { CellIdentity(authority: authority, cell: $0) }
        edges = try names(below: "edge/")
        revocationLists = try store.configuration(prefix: "edge-crl/").map { String(decoding: $0.value, as: UTF8.self) }
        issued = try store.configuration(prefix: "enrolled-node/").compactMap { row in
            let record: JSONObject? = try JSONValue(parsing: row.value).object
            return record?["revoked"] == nil ? record?["peer"]?.object?["pem"]?.string : nil
        }
    }

    /// Whether a node CA was replaced before the backup, so that peers would refuse what it issues. The files of a kit may have one.
    package func hasReplaced(_ authority: Certificate, using certificates: any CertificatePort) throws -> Bool {
        try !issued.isEmpty
            && !issued.contains {
                certificates.isSigned(try certificates.certificates(in: $0, name: "a node's record")[0], by: authority)
            }
    }

    func retiredCells(among names: [String], using certificates: any CertificatePort) throws -> [String] {
        guard let own else { return [] }
        return try Self.retiredCells(among: names, of: own.authority, in: revocationLists, using: certificates)
    }

    /// The cells among these that some lists have retired. Each list follows the certificate of its CA.
    package static func retiredCells(
        among names: [String],
        of authority: String,
        in lists: [String],
        using certificates: any CertificatePort
    ) throws -> [String] {
        var set: RevocationSet = RevocationSet(using: certificates)
        for text in lists { set.insert(try EdgeRevocations(text, using: certificates)) }
        let retired: CellRetirement.Index = set.retirements(in: authority)
        return names.filter { retired.contains(CellIdentity(authority: authority, cell: $0)) }
    }

    /// The DNS names and standby hosts at which peers look for the cell.
    package var announcedHosts: [String] { rows.announcedHosts }

    /// The hosts at which a cell, given as `AUTHORITY/CELL`, was last known or may be after a promotion.
    package func hosts(of cell: String) -> [String] { rows.table.hosts[cell] ?? [] }

    /// The peers that would not find the cell at a host; nil for one that it has not announced. `resolving` are the names that lead there.
    package func lostPeers(at host: String?, resolving: [String] = []) -> [LostPeer] {
        guard own != nil else { return [] }
        return Findability.lostPeers(
            at: host ?? "",
            resolving: resolving,
            own: own,
            rows: rows,
            cells: cells,
            edges: edges,
            lacksEnrollments: lacksEnrollments
        )
    }
}
