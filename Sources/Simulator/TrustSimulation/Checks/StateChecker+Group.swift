import Backups
import EventModel
import SansIO

/// A tenant is served as well in any cell as in the first.
extension StateChecker {
    /// Whether a cell knows the cells and machines of the group, and has them in its escrow.
    func record(of leader: Leadership) -> Breach? {
        guard leader.site.role == .node else { return nil }
        let name: String = leader.site.name
        let cells: [Site] = installation.group
        let record: GroupRecord? = leader.plane.group.record
        if leader.plane.group.relay.hasFailedWrite { return Breach(.group, "\(name) has not stored the record") }
        guard cells.count > 1 || !ledger.removedCells.isEmpty else {
            return record == nil ? nil : Breach(.group, "\(name) has the record of a group that does not exist")
        }
        guard let record, record.names == cells.map(\.name) else {
            return Breach(.group, "\(name) records the cells \(record?.names ?? []) instead of \(cells.map(\.name))")
        }
        if let cell = record.cells.first(where: { $0.state == .leaving }) {
            return Breach(.group, "\(name) records that \(cell.name) is leaving")
        }
        for site in cells {
            for host in site.hosts {
                let machines: [GroupRecord.Machine] = record.machines.filter { $0.node(in: site.name) == host.name }
                guard machines.count == 1 else {
                    return Breach(.group, "\(name) records \(site.name)/\(host.name) on \(machines.map(\.name))")
                }
                if let other = installation.machine(of: host).first(where: {
                    !machines[0].cells.contains($0.site?.name ?? "")
                }) {
                    return Breach(.group, "\(name) does not record \(host.name) in \(other.site?.name ?? "")")
                }
            }
        }
        guard !leader.kits.table.kits.isEmpty, leader.escrow?.files.group != record else { return nil }
        return Breach(.group, "the escrow of \(name) has another record")
    }

    /// Whether a cell keeps events for each edge as long as that asks.
    func retentions(in leader: Leadership) -> Breach? {
        guard leader.site.role == .node else { return nil }
        for edge in installation.present where edge.role == .edge {
            let wanted: Int? = edge.hosts[0].files?.retentionHours
            for account in ledger[edge.name].tenants.map(\.account) where leader.site.retentions[account] != wanted {
                let hours: Int = leader.site.retentions[account] ?? 0
                return Breach(
                    .group,
                    "\(leader.site.name) waits \(hours) h for \(edge.name), instead of \(wanted ?? 0) h"
                )
            }
        }
        return nil
    }

    /// Whether the issuing cell has the latest labels, also after a restore, and the others could bring them back.
    func labels(among leaders: [Leadership]) -> Breach? {
        guard let hub = leaders.first(where: { $0.process.issuer != nil }) else { return nil }
        for (edge, value) in ledger.labels.sorted(by: { $0.key < $1.key })
        where hub.labels(ofEdge: edge)["site"] != value {
            return Breach(.group, "\(edge) has the labels \(hub.labels(ofEdge: edge)) instead of \(value)")
        }
        // Equal statements say nothing while the issuing cell has not signed the latest one.
        if let problem = hub.plane.group.publishingProblem {
            return Breach(.group, "\(hub.site.name) has not published its statements: \(problem)")
        }
        for leader in leaders
        where leader.site.role == .node && leader.plane.group.relay.digest != hub.plane.group.relay.digest {
            return Breach(.group, "\(leader.site.name) has other statements than \(hub.site.name)")
        }
        return nil
    }
}
