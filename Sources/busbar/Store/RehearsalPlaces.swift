import AdminAPI
import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import SansIO

/// The machine on which a rehearsal runs. Only a member has the credentials for the admin API of its cell.
struct RehearsalPlaces: RehearsalHost {
    let address: String?
    /// The parent of the temporary directories.
    let scratch: String?
    let hasCheckedRemovals: Bool

    func makeRehearsal(of source: RecoverySource) throws -> any RehearsalMachine {
        try Rehearsal(source, address: address, scratch: scratch)
    }

    func presentBackup(of source: RecoverySource) -> PresentBackup? {
        do {
            guard let file: String = try nodeFile(of: source) else { return nil }
            let node: NodeConfiguration = try RecoveryKit.installed(at: file).reading().configuration
            let client: AdminClient = try AdminOptions.parse(["--config", file]).client(nil)
            // A trial copy has suspended its backup.
            guard node.cell == source.cell, !node.suspendsOffsite, try client.ifAvailable(\.kits) != nil else {
                return nil
            }
            do {
                let view: OffsiteView = try client.call(\.offsite)
                return .on(url: view.url, checkpoint: view.checkpoint.flatMap { Timestamp(rfc3339: $0) })
            } catch let failure as AdminClient.Failure where failure.status == 404 {
                return .off
            }
        } catch {
            StandardStreams.say(
                "note: this machine's node cannot tell whether the cell still uses the bucket: \(error)"
            )
            return nil
        }
    }

    func recordRehearsal(of source: RecoverySource) {
        let now: String = CivilTime(Timestamp.system).iso8601
        var reason: String = ""
        do {
            if let file: String = try nodeFile(of: source) {
                let input: RehearsalInput = try .with {
                    $0.time = now
                    $0.cell = source.cell
                }
                try AdminOptions.parse(["--config", file]).client(nil).call(\.noteRehearsal, input)
                return print("`busbar doctor` now shows that.")
            }
        } catch {
            reason = " This machine's node was not told: \(error)"
        }
        print(
            "To let `busbar doctor` show that, run `busbar kit rehearsed \(now)` on a member of \(source.cell).\(reason)"
        )
    }

    private func nodeFile(of source: RecoverySource) throws -> String? {
        let candidates: [String?] = [
            try CellGroup.local()?[source.cell]?.file, ProcessInfo.processInfo.environment["BUSBAR_CONFIG"],
            source.kit.configuration.path,
        ]
        return candidates.compactMap { $0 }.first(where: RecoveryKit.exists)
    }
}
