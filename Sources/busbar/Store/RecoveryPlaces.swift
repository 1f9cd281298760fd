import ArgumentParser
import Backups
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO

/// Where `busbar recover` puts the cells on this machine.
struct RecoveryPlaces: RecoveryHost {
    let command: RecoverCommand
    /// The kit of the first cell.
    let kit: RecoveryKit
    /// Those of the chosen cells.
    let sources: [RecoverySource]

    func machine(for source: RecoverySource) throws -> any RecoveryMachine {
        let layout: JoinLayout = try layout(of: source.kit)
        try check(layout, for: source)
        return RecoveryRun(source, layout: layout, address: command.address, bucket: command.bucket)
    }

    func listenersOfFirstCell() throws -> CellListeners? {
        let own: JoinLayout = try layout(of: sources[0].kit)
        let file: String = sources[0].cell == kit.cell ? own.configuration : "\(own.folder)/\(kit.layout.instance).yaml"
        guard RecoveryKit.exists(file) else { return nil }
        let files: RecoveryKit = try RecoveryKit.installed(at: file)
        guard try files.cell == kit.cell && Superseded(in: files.data) == nil else { return nil }
        return CellListeners(
            enrollment: try Self.endpoint("enrollment", of: files),
            peers: try Self.endpoint("peers", of: files)
        )
    }

    func nodes() throws -> [any GroupNode] {
        try CellGroup.around(layout(of: sources[0].kit).configuration)?.cells.map {
            RecoveredNode(cell: $0.name, configurationName: $0.file)
        } ?? []
    }

    /// `--config` and `--data` are those of the first cell, unless only one is chosen and they are not in use by the first.
    private func layout(of cell: RecoveryKit) throws -> JoinLayout {
        let isBesideFirst: Bool = try cell.cell != kit.cell && (sources.count > 1 || namesFirstCell())
        func placed(_ given: String?, as name: String) -> String? {
            guard let given, isBesideFirst else { return given }
            return URL(fileURLWithPath: given).deletingLastPathComponent().appendingPathComponent(name).path
        }
        return JoinLayout(
            configuration: placed(command.config, as: "\(cell.cell).yaml") ?? cell.configuration.path,
            data: placed(command.data, as: cell.cell) ?? cell.data,
            certificate: nil,
            key: nil,
            roots: nil
        )
    }

    private func namesFirstCell() throws -> Bool {
        let file: String = command.config ?? kit.configuration.path
        guard RecoveryKit.exists(file) else { return false }
        let installed: RecoveryKit = try RecoveryKit.installed(at: file)
        let isItsData: Bool = command.data.map { URL(fileURLWithPath: $0).standardized.path == installed.data } ?? true
        return installed.cell == kit.cell && isItsData
    }

    private func check(_ layout: JoinLayout, for source: RecoverySource) throws {
        guard try command.address != nil || source.files.setting(["peers", "port"]) == nil else {
            throw ValidationError("Give --address: the host name or IP address at which peers reach this machine")
        }
        guard !(layout.folder + "/").hasPrefix(layout.data + "/") else {
            throw ValidationError(
                "--config must be outside the data directory, because the root key is written beside it"
            )
        }
        guard !command.start || layout.folder == "/etc/busbar" && layout.configuration.hasSuffix(".yaml") else {
            throw ValidationError("--start needs a configuration that the systemd unit reads: /etc/busbar/NAME.yaml")
        }
        let place: String =
            source.name.hasPrefix("file://") ? String(source.name.dropFirst("file://".count)) : source.name
        guard !(place + "/").hasPrefix(layout.data + "/") else {
            throw ValidationError("The backup must be outside the data directory, whose content is set aside")
        }
        let issuer: Recovery.Issuer = try source.subject(now: .system).issuer
        guard command.issuer == nil || [.nodeAuthority, .edgeAuthority].contains(issuer) else {
            throw ValidationError("--issuer needs a node that another cell has enrolled")
        }
    }

    private static func endpoint(_ section: String, of files: RecoveryKit) throws -> NodeEndpoint? {
        guard let host: String = try files.setting(["peers", "advertiseHost"]),
            let port: UInt16 = try files.setting([section, "port"]).flatMap({ UInt16($0) })
        else { return nil }
        return NodeEndpoint(host: host, port: port)
    }
}
