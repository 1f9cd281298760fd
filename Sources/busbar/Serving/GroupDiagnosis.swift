import AdminAPI
import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// What only a comparison of the cells of a group shows.
enum GroupDiagnosis {
    struct Settings {
        let cell: String
        let entries: [SettingsView.Entry]
    }

    struct Members {
        let cell: String
        let members: [CellView.Member]
    }

    /// One diagnosis, in which each finding names its cell.
    static func joined(_ parts: [GroupAnswers<Diagnosis>.Answer], names: [String]) -> Diagnosis {
        var whole: Diagnosis = Diagnosis()
        for part in parts {
            whole.nodes += part.value.nodes.map { "\(part.cell.name)/\($0)" }
            whole.findings += part.value.findings.map { finding in
                var placed: Finding = finding
                placed.cell = part.cell.name
                return placed
            }
        }
        let remotes: [String] = parts.flatMap(\.value.remotes)
        whole.remotes = Set(remotes.filter { remote in !names.contains { remote.hasSuffix("/\($0)") } }).sorted()
        let rehearsals: [String] = parts.compactMap(\.value.rehearsal)
        whole.rehearsal = rehearsals.contains("never") ? "never" : rehearsals.min()
        return whole
    }

    /// The settings in which cells differ. Each cell has its own offsite backup. A value may be a secret, so none is shown.
    static func drift(_ cells: [Settings]) -> [Finding] {
        let names: [String] = Set(cells.flatMap(\.entries).map(\.name)).filter { !$0.isWithin("offsite") }.sorted()
        return names.compactMap { name in
            let values: [JSONValue?] = cells.map { $0.entries.first { $0.name == name }?.value }
            let sides: [String] = values.indices.filter { values.firstIndex(of: values[$0]) == $0 }.map { first in
                cells.indices.filter { values[$0] == values[first] }.map { cells[$0].cell }.joined(separator: ", ")
            }
            guard sides.count > 1 else { return nil }
            return Finding(
                .warning,
                "drift",
                name,
                "the cells of the group differ in this setting: \(sides.joined(separator: " versus "))",
                remedy: "Compare them with `busbar config get \(name)`, and run `busbar config set` or `unset` for all."
            )
        }
    }

    /// The removed cells of which this machine has files, and the cells that a kit of the first one does not open.
    static func findings(of group: LocalGroup) -> [Finding] {
        var findings: [Finding] = group.leftovers.map {
            let problem: String = "the cell is removed, but this machine still has \($0.file)"
            return Finding(.warning, "group", $0.name, problem, remedy: "Run `busbar cell retire \($0.name)` here.")
        }
        // The diagnosis of a cell that does not respond says so.
        let kits: [GroupAnswers<[String]>.Answer] = group.ask { try $0.client().call(\.kits).kits.map(\.id) }.found
        guard let first = kits.first, first.cell.name == group.names[0] else { return findings }
        for other in kits.dropFirst() {
            let missing: [String] = first.value.filter { !other.value.contains($0) }
            guard !missing.isEmpty else { continue }
            let problem: String = "the kit \(missing.joined(separator: ", ")) does not open the backups of this cell"
            let remedy: String =
                "Make a backup of the group, or repeat `busbar kit replace`, on a machine with all cells."
            findings.append(Finding(.warning, "kit", other.cell.name, problem, remedy: remedy))
        }
        return findings
    }

    /// The machines that are members of only some cells.
    static func gaps(_ cells: [Members]) -> [Finding] {
        let host: (CellView.Member) -> String = { NodeEndpoint(text: $0.address)?.host ?? $0.address }
        let all: [CellView.Member] = cells.flatMap(\.members)
        return Set(all.map(\.name)).sorted().compactMap { name in
            let hosts: [String] = all.filter { $0.name == name }.map(host)
            let lacking: [String] = cells.filter { cell in
                !cell.members.contains { $0.name == name || hosts.contains(host($0)) }
            }.map(\.cell)
            guard !lacking.isEmpty else { return nil }
            return Finding(
                .warning,
                "group",
                name,
                "this machine is no member of \(lacking.joined(separator: ", "))",
                remedy: "Run `busbar cell invite \(name)`, and `busbar join` there; or `busbar cell remove \(name)`."
            )
        }
    }
}
