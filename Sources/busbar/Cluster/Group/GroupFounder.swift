import AdminAPI
import ArgumentParser
import Enrollment
import EventModel
import NodeSettings
import NodeSupport
import SansIO

/// Founds further cells on a machine of the issuing cell, with tokens that it redeems itself. Each step can be repeated.
struct GroupFounder {
    private let first: NodeConfiguration
    private let machine: GroupMachine
    private let template: GroupTemplate
    private let issuer: AdminClient

    init(_ first: NodeConfiguration, on machine: GroupMachine) throws {
        self.first = first
        self.machine = machine
        template = try GroupTemplate(ConfigurationFile.text(machine.first.configuration), on: machine)
        issuer = try AdminOptions.parse(["--config", machine.first.configuration]).client(nil)
    }

    /// Writes the files of the cells that are missing from a number, and returns the names of all.
    func grow(to count: Int) async throws -> [String] {
        let registry: [RegistryEntry] = try issuer.read(\.registry).entries
        try Self.abandonCells(ofOthersIn: registry, on: machine, node: first.node)
        let record: GroupRecord? = try issuer.ifAvailable(\.group)?.record
        if let leftover = record?.cells.first(where: { $0.state == .removed && machine.has($0.name) }) {
            throw JoinFailure(
                "this machine still has the removed cell \(leftover.name); run `busbar cell retire \(leftover.name)`"
            )
        }
        var names: [String] = try present(in: registry)
        guard count >= names.count else {
            throw JoinFailure(
                "the installation has \(names.count) cells already; `busbar cell retire` removes one"
            )
        }
        var free: [String] = GroupNames.further(than: machine.name).filter { name in
            !names.contains(name) && !machine.has(name) && record?.state(of: name) == nil
                && !registry.contains { $0.name == name }
        }
        guard free.count >= count - names.count else {
            throw JoinFailure("too few names up to \(machine.name)-z are unused")
        }
        try template.requireMemory(for: count)
        try template.requireRoom(for: (first.group == nil ? [machine.name] : []) + free.prefix(count - names.count))
        for name in names where record?.state(of: name) == .leaving {
            try issuer.call(\.setLeaving, .with { $0.cell = name })
            print("Cell \(name) stays in the group, and takes accounts again.")
        }
        if count > names.count { try await makeGateway(registry) }
        _ = try machine.list(names)
        for name in names where machine.isFounding(name) && !machine.has(name) {
            try await found(name, among: names, registry)
        }
        while names.count < count, !free.isEmpty {
            let name: String = free.removeFirst()
            try machine.noteFounding(name)
            do {
                try await found(name, among: names + [name], registry)
                names.append(name)
            } catch let refusal as AdminClient.Failure where refusal.description.contains("\(name) is retired") {
                // The registry has forgotten its nodes.
                try machine.noteFounded(name)
            }
        }
        guard names.count == count else { throw JoinFailure("too few names up to \(machine.name)-z are unused") }
        names = [machine.name] + GroupNames.further(than: machine.name).filter(names.contains)
        for line in try machine.list(names) { print(line) }
        return names
    }

    /// Gives up the unfinished cells that another machine has founded meanwhile. To found one again would revoke its nodes.
    static func abandonCells(ofOthersIn registry: [RegistryEntry], on machine: GroupMachine, node: String) throws {
        for entry in registry
        where entry.nodes.contains(where: { !$0.isRevoked && $0.name != node })
            && machine.isFounding(entry.name) && !machine.has(entry.name)
        {
            try machine.noteFounded(entry.name)
        }
    }

    /// The cells of the group, with those that an interrupted command has begun.
    private func present(in registry: [RegistryEntry]) throws -> [String] {
        let enrolled: [String] = registry.furtherCells(than: machine.name)
        if let other = enrolled.first(where: { !machine.has($0) && !machine.isFounding($0) }) {
            throw JoinFailure(
                "this machine lacks cell \(other). On a machine that has it, `busbar cell invite \(first.node)` prints a token"
            )
        }
        let listed: [String] = first.group?.cells ?? []
        return [machine.name]
            + GroupNames.further(than: machine.name).filter {
                enrolled.contains($0) || machine.isFounding($0) || listed.contains($0) && machine.has($0)
            }
    }

    /// The grant is refused while a member runs a release that cannot read the section `group`, so it comes first.
    private func makeGateway(_ registry: [RegistryEntry]) async throws {
        if !registry.contains(where: { $0.role == .issuer && $0.isGateway }) {
            // A member that is down gets its certificate when it returns.
            try issuer.call(\.gateway, .with { $0.cell = machine.name })
        }
        let settings: [SettingsView.Entry] = try issuer.read(\.settings, "").settings
        for section in ["relay", "gateway"]
        where settings.first(where: { $0.name == section })?.value.object?["enabled"]?.string != "true" {
            try await set("\(section).enabled", to: .string("true"), in: machine.name)
        }
    }

    private func found(_ name: String, among names: [String], _ registry: [RegistryEntry]) async throws {
        let layout: JoinLayout = try machine.layout(of: name)
        // An interrupted command has enrolled keys that no configuration names.
        for node in registry.first(where: { $0.name == name })?.nodes ?? [] where !node.isRevoked {
            var input: RevokeNodeInput = try .with { $0.node = "\(name)/\(node.name)" }
            input.confirmed = true
            try issuer.call(\.revokeNode, input)
        }
        guard let host = try issuer.read(\.members).members.first(where: { $0.name == first.node })?.host else {
            throw JoinFailure("\(first.node) is no member of cell \(machine.name)")
        }
        var input: InviteInput = try .with { $0.seconds = 900 }
        input.node = first.node
        input.newCell = name
        input.gateway = true
        input.address = host
        input.names = registry.hosts(of: first.node, in: machine.name)
        let text: String = try issuer.call(\.invite, input).token
        let token: JoinToken = try JoinToken(text: text)
        let installer: NodeInstaller = try NodeInstaller(token, layout: layout)
        let response: NodeEnrollmentRequest.Response = try await JoinClient(
            token: text,
            trusting: installer.makeTrust()
        )
        .enroll(installer, host: host)
        guard let keyRing = response.keyRing else { throw JoinFailure(InvitationOrder.needsGossip) }
        let issuers: [String] = token.node?.addresses.values.sorted() ?? []
        var node: CellFounding = try template.founding(
            name,
            node: first.node,
            host: host,
            issuers: issuers,
            cells: names
        )
        node.seeds = response.seeds
        _ = try installer.install(response.credentials)
        try template.copyVariables(to: layout)
        _ = try installer.found(node, keyRing: keyRing, configuration: template.configuration(of: node))
        print("Wrote \(layout.configuration), and the keys and certificates of cell \(name)")
    }

    /// Gives a new cell that serves what the first one has beyond its file: the settings of commands, the kits and the backup.
    func complete(_ name: String, client: AdminClient) async throws {
        let wanted: [SettingsView.Entry] = try issuer.read(\.settings, "").settings.filter {
            !$0.name.isWithin("offsite")
        }
        let present: [SettingsView.Entry] = try client.read(\.settings, "").settings.filter {
            !$0.name.isWithin("offsite")
        }
        for setting in present where !wanted.contains(where: { $0.name == setting.name }) {
            try await set(setting.name, to: nil, in: name)
        }
        for setting in wanted where !present.contains(where: { $0.name == setting.name && $0.value == setting.value }) {
            try await set(setting.name, to: setting.value, in: name)
        }
        guard let group = try CellGroup.around(machine.first.configuration), let source = group.first,
            let cell = group[name]
        else { throw JoinFailure("the files of \(machine.name) and \(name) do not list each other") }
        try await GroupBackups.adopt(cell: cell, from: source)
        NodeInstaller.cleanUp(try machine.layout(of: name))
        try machine.noteFounded(name)
    }

    /// Returns when the value is in force.
    private func set(_ setting: String, to value: JSONValue?, in cell: String) async throws {
        let arguments: [String] = ["--config", machine.file(of: cell), "--yes", "--", setting]
        guard let value else { return try await ConfigCommand.Unset.parse(arguments).run() }
        try await ConfigCommand.Assign.parse(arguments + [SettingText.show(value)]).run()
    }
}
