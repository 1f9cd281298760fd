import Backups
import Foundation
import NodeSettings
import NodeSupport

/// Takes a retired cell off this machine, and divides the machine among the others. It deletes no data and no key.
struct MachineCleanup {
    private let name: String
    private let group: LocalGroup

    init(of name: String, in group: LocalGroup) {
        self.name = name
        self.group = group
    }

    func run() async throws {
        let machine: GroupMachine = try GroupMachine(name: group.names[0], file: group.first.file, data: nil)
        let lock: FileHandle = try machine.first.lockFolder(against: "another command is installing a node here")
        defer { withExtendedLifetime(lock) {} }
        let hasUnits: Bool = machine.first.folder == "/etc/busbar"
        if let cell = (group.cells + group.leftovers).first(where: { $0.name == name }) {
            let layout: JoinLayout = try machine.layout(of: name)
            let isStopped: Bool =
                hasUnits && ChildCommand.succeeds(["systemctl", "disable", "--now", "busbar@\(layout.instance)"])
            guard try isStopped || !cell.client().isListening else {
                return print("Stop its node on this machine, and run the command again.")
            }
            let place: String = RecoveryKit.unused(cell.file + ".removed")
            try FileManager.default.moveItem(atPath: cell.file, toPath: place)
            try DurableFile.syncDirectory(of: place)
            print("Its node on this machine is stopped, and its configuration is now \(place).")
            if try RecoveryProgress(in: layout.data)?.recovery.isPrepared == false {
                print("Keep \(layout.data): a recovery has restored it, and its accounts may be in no other cell.")
            } else {
                print("You can delete \(layout.data) and \(layout.folder)/\(layout.instance).*")
            }
        }
        let names: [String] = group.names.filter { $0 != name }
        for line in try machine.list(names) { print(line) }
        let units: GroupUnits = try GroupUnits(names, on: machine, patience: InitCommand.startLimit)
        if hasUnits { return try await units.restartOutdated() }
        if try !units.commands().isEmpty {
            print("Restart the other nodes of this machine, so that they divide its memory anew.")
        }
    }
}
