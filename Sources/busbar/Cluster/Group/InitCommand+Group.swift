import AdminAPI
import Enrollment
import Foundation
import NodeSettings
import SansIO

/// The further cells of `init --cells`. They are certified with the new node CA, so no node has to run.
extension InitCommand {
    var groupCells: [String] { [cell] + GroupNames.further(than: cell).prefix(cells - 1) }

    func installFurtherCells(beside first: CellFounding, kit: RecoveryKit, _ template: GroupTemplate) throws {
        for name in groupCells.dropFirst() where !template.machine.has(name) {
            var node: CellFounding = try template.founding(
                name,
                node: first.node,
                host: first.address.host,
                issuers: first.issuer.addresses,
                cells: groupCells
            )
            node.seeds = ["\(first.address)"]
            let own: RecoveryKit = try FirstKit.make(
                for: node,
                configuration: template.configuration(of: node),
                hosts: hosts,
                beside: first,
                kit: kit,
                now: .system
            )
            // Without its configuration, the cell has never run, and these are the files of an interrupted command.
            for file in own.files where RecoveryKit.exists(file.path) {
                try FileManager.default.removeItem(atPath: file.path)
            }
            _ = try own.install(founds: true)
            print("Wrote \(own.configuration.path), and the keys and certificates of cell \(name)")
        }
        for file in groupCells.dropFirst().map(template.machine.file) {
            let problems: [String] = try ConfigurationFile.check(file).problems
            guard problems.isEmpty else { throw ConfigurationFile.Invalid(file: file, problems: problems) }
        }
    }

    func startFurtherCells(on machine: GroupMachine) async throws {
        let units: GroupUnits = try GroupUnits(groupCells, on: machine, patience: Self.startLimit)
        try units.startStopped()
        for name in groupCells.dropFirst() { try await units.awaitFounded(name) }
    }
}
