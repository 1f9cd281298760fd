import ArgumentParser
import NodeSettings

/// A cell with which a kit is registered, through its node on this machine.
struct KitHolder {
    let cell: String
    /// The configuration file.
    let file: String

    /// All cells of a group, the first one first. It throws if this machine lacks one, which the kit would then miss.
    static func all(in group: LocalGroup) throws -> [KitHolder] {
        try group.names.map { KitHolder(cell: $0, file: try group.cell(named: $0).file) }
    }

    func client(_ scope: CommandScope?) throws -> AdminClient {
        try AdminOptions.parse(["--config", file]).client(scope)
    }

    /// Lets the node register a kit by itself.
    func record(_ kit: RecoveryKit) throws {
        try kit.record(beside: kit.cell == cell ? nil : RecoveryKit.installed(at: file).layout)
    }
}
