import AdminAPI
import ArgumentParser
import CellMember
import EventModel
import Foundation
import NodeCluster
import NodeSettings
import NodeSupport
import Replication
import SansIO

struct SetAddressCommand: ScopedCommand {
    static let scope: CommandScope = .group
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "set-address",
        abstract: "Give this node another address, or change the names of its cell.",
        discussion: scope.help(
            """
            With an address, run it on the machine that has it now. It edits the node's configuration, and the node must restart \
            once. The other members, the API's certificate, new tokens, other cells and edges then follow. Names need no restart, \
            and can be changed through any member. It waits until the change is in force; if it is interrupted, run it again.
            """
        )
    )

    @Argument(help: "The host name or IP address at which others reach this machine now. The ports stay.")
    var address: String?

    @Option(
        help:
            "NODE=HOST of another member that has moved too. Needed only if no member is at its former address. Repeatable."
    )
    var member: [String] = []

    @Option(
        help:
            "A name or IP address to add to the API's certificate of all members, as with `busbar init --name`. Repeatable."
    )
    var addName: [String] = []

    @Option(help: "Such a name to remove. Repeatable.")
    var removeName: [String] = []

    @Flag(help: "Restart the systemd unit busbar@NAME when that is needed.")
    var restart: Bool = false

    @Flag(help: "Do not ask before a name is removed, or about an address that this machine lacks.")
    var yes: Bool = false

    @Option(help: "How many seconds to wait for the change.")
    var timeout: Int = 120

    @OptionGroup var node: AdminOptions

    private static let pause: Duration = .milliseconds(500)

    func validate() throws {
        guard address != nil || !addName.isEmpty || !removeName.isEmpty else {
            throw ValidationError("Give an address, --add-name or --remove-name.")
        }
        guard address != nil || member.isEmpty && !restart else {
            throw ValidationError("--member and --restart need the address of this machine.")
        }
        let moved: [[Substring]] = member.map { $0.split(separator: "=", omittingEmptySubsequences: false) }
        guard moved.allSatisfy({ $0.count == 2 }) else { throw ValidationError("--member is like hub-2=10.0.0.2.") }
        let hosts: [String] = [address].compactMap { $0 } + addName + removeName + moved.map { String($0[1]) }
        if let wrong = hosts.first(where: { !$0.canonicalHost.isHost }) {
            throw ValidationError("'\(wrong)' is not a host name or an IP address without a port.")
        }
        guard (1...3_600).contains(timeout) else { throw ValidationError("--timeout takes 1 to 3600 seconds.") }
    }

    func run() async throws {
        try confirm(files: address == nil ? [] : [try TenantFiles.path(node.config)])
        try await change()
    }

    func run(in group: LocalGroup) async throws {
        try confirm(files: group.cells.map(\.file))
        try await group.each { try await on($0).change() }
    }

    /// Plans the change for the nodes of all these files, before any of them changes.
    private func confirm(files: [String]) throws {
        var plan: ChangePlan = ChangePlan()
        plan.outages = removeName.map {
            "clients that connect to \($0) will refuse the cell's certificate, and edges will no longer look for the cell there"
        }
        if let host = address?.canonicalHost {
            for file in files { plan.merge(try self.plan(moving: file, to: host).make()) }
        }
        try Confirmation.review(plan, question: "Make this change?", yes: yes)
    }

    /// It uses the files, because a node that has moved may be stopped or have no leader.
    private func plan(moving file: String, to host: String) throws -> AddressPlan {
        let configured: NodeConfiguration = try Self.read(file).configuration
        var plan: AddressPlan = AddressPlan(
            cell: configured.cell,
            node: configured.node,
            host: host,
            ipAddress: try Self.ipAddress(of: host),
            port: configured.cluster?.peers.listener.map { UInt16(configured.cluster?.peers.advertisePort ?? $0.port) }
        )
        // An edge has no address, which the edit reports.
        guard let present = configured.ownHost, configured.cluster?.uplink == nil else { return plan }
        let earlier: PendingAddress? = try PendingAddress.read(in: configured.dataDirectory)
        let moves: [MemberMove] = try otherMoves(of: configured, earlier: earlier?.others ?? [])
        let neighbours: [String] =
            try CellGroup.around(file)?.cells.filter { $0.name != configured.cell }.map(\.file) ?? []
        for cell in try [configured] + neighbours.map({ try Self.read($0).configuration }) {
            plan.peers += try members(of: cell, moves: moves).filter { $0.name != cell.node }.map {
                Self.peer($0.name, of: cell.cell, at: $0.endpoint)
            }
        }
        plan.isLocal = !AddressCheck.lacks(plan.ipAddress)
        plan.isForwarded = CellFounding.ipAddress(of: present).map(AddressCheck.lacks) ?? false
        if !plan.isLocal { plan.peers += try remotePeers(config: file, except: plan.peers.map(\.cell), of: configured) }
        return plan
    }

    /// The members as the node last knew them, at the addresses of `moves`.
    private func members(of configured: NodeConfiguration, moves: [MemberMove]) throws -> [CellSettings.Member] {
        guard var settings = configured.cellMembers else { return [] }
        if configured.remembersMembers {
            let own: MemberMove = MemberMove(name: configured.node, host: configured.ownHost ?? "")
            settings = try KnownMembers.applied(to: settings, in: configured.dataDirectory, moves: [own] + moves)
        }
        return settings.members.map { member in
            let host: String = moves.first { $0.name == member.name }?.host ?? member.endpoint.host
            return CellSettings.Member(
                name: member.name,
                endpoint: NodeEndpoint(host: host, port: member.endpoint.port)
            )
        }
    }

    /// The nodes of other cells on other machines, as far as the running node knows them.
    private func remotePeers(config: String, except known: [String], of own: NodeConfiguration) throws
        -> [AddressPlan.Peer]
    {
        var client: AdminClient = try client(config)
        client.patience = 5
        guard let view = try client.ifAvailable(\.cluster) else { return [] }
        let gossiped: [ClusterView.Node] = view.members.filter { $0.state == "alive" }
        return gossiped.compactMap { member in
            guard let identity = NodeIdentity(uri: member.node), identity.cell != own.cell, identity.node != own.node,
                !known.contains(identity.cell), let endpoint = member.peer.flatMap({ NodeEndpoint(text: $0) })
            else { return nil }
            return Self.peer(identity.node, of: identity.cell, at: endpoint)
        }
    }

    private static func peer(_ node: String, of cell: String, at endpoint: NodeEndpoint) -> AddressPlan.Peer {
        let hosts: [String] = [endpoint.host, CellFounding.ipAddress(of: endpoint.host)].compactMap {
            $0?.canonicalHost
        }
        return AddressPlan.Peer(cell: cell, node: node, hosts: Set(hosts), port: endpoint.port)
    }

    private static func ipAddress(of host: String) throws -> String {
        guard let ipAddress = CellFounding.ipAddress(of: host)?.canonicalHost else {
            throw JoinFailure("\(host) does not resolve here, or only to a loopback address")
        }
        return ipAddress
    }

    private static func read(_ file: String) throws -> ConfigurationFile.Reading {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        return try ConfigurationFile.read(ConfigurationFile.text(file), file: file, environment: environment)
    }

    private func change() async throws {
        if let address { try await move(to: address.canonicalHost) }
        guard !addName.isEmpty || !removeName.isEmpty else { return }
        try await converge(
            .with { input in
                input.add = addName
                input.remove = removeName
            }
        )
        print("The certificates of all members have the new names.")
    }

    private func move(to host: String) async throws {
        let file: String = try TenantFiles.path(node.config)
        let configured: NodeConfiguration = try begin(moving: file, to: host)
        let data: String = configured.dataDirectory
        if try PendingAddress.read(in: data)?.isLoaded == false { try await restartNode(of: file, data: data) }
        guard let pending = try PendingAddress.read(in: data) else {
            throw JoinFailure("another command has ended the change")
        }
        let input: AddressInput = try AddressInput.with {
            $0.member = configured.node
            $0.host = host
            $0.remove = pending.former
        }
        try await converge(input, config: file)
        try PendingAddress.remove(in: data)
        print("\(configured.node) is at \(host).")
        if configured.cellMembers != nil, !configured.remembersMembers {
            print("Write this address into cell.members of the other members too; they need no restart.")
        }
    }

    /// Records the change and edits the configuration, unless an earlier command has. Returns the former configuration.
    private func begin(moving file: String, to host: String) throws -> NodeConfiguration {
        let ipAddress: String = try Self.ipAddress(of: host)
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: file)
        let text: String = try ConfigurationFile.text(file)
        let reading: ConfigurationFile.Reading = try ConfigurationFile.read(text, file: file, environment: environment)
        let configured: NodeConfiguration = reading.configuration
        guard configured.cluster != nil || reading.problems.isEmpty else {
            throw ConfigurationFile.Invalid(file: file, problems: reading.problems.map(\.description))
        }
        let earlier: PendingAddress? = try PendingAddress.read(in: configured.dataDirectory)
        let others: [MemberMove] = try otherMoves(of: configured, earlier: earlier?.others ?? [])
        let edit: AddressEdit = try AddressEdit(text, of: configured, host: host, ipAddress: ipAddress, others: others)
        if edit.text == text, others == earlier?.others ?? [] {
            if earlier?.host == host { return configured }
            // The file may have been edited by hand, and then the cell lacks the address.
            if earlier == nil, try isInForce(host, of: configured.node, config: file) {
                var done: PendingAddress = PendingAddress(host: host, ipAddress: ipAddress, former: [], others: [])
                done.isLoaded = true
                try done.write(in: configured.dataDirectory)
                return configured
            }
        }
        try edit.check(against: reading, file: file, environment: environment)
        let former: [String] = Set(edit.former + (earlier?.former ?? [])).subtracting([host, ipAddress]).sorted()
        try PendingAddress(host: host, ipAddress: ipAddress, former: former, others: others).write(
            in: configured.dataDirectory
        )
        if edit.text != text {
            try edit.write(to: file)
            print("Wrote the address \(host) to \(file)")
            for kept in edit.keptListeners {
                StandardStreams.say("Warning: a listener stays on \(kept). If it should move too, edit `listeners`.")
            }
        }
        return configured
    }

    private func isInForce(_ host: String, of member: String, config: String) throws -> Bool {
        let input: AddressInput = try AddressInput.with {
            $0.member = member
            $0.host = host
        }
        return try client(config).ifAvailable(\.setAddress, input)?.isWaiting == false
    }

    /// Those of `--member`, and those of an earlier command.
    private func otherMoves(of configured: NodeConfiguration, earlier: [MemberMove]) throws -> [MemberMove] {
        guard !member.isEmpty else { return earlier }
        guard var settings = configured.cellMembers else { throw JoinFailure("this node has no other members") }
        if configured.remembersMembers {
            let own: MemberMove = MemberMove(name: configured.node, host: configured.ownHost ?? "")
            settings = try KnownMembers.applied(to: settings, in: configured.dataDirectory, moves: [own])
        }
        return try member.map { text in
            let name: String = String(text.prefix { $0 != "=" })
            guard name != configured.node, let known = settings.members.first(where: { $0.name == name }) else {
                throw JoinFailure("--member \(name) is not another member of this cell")
            }
            let former: String = earlier.first { $0.name == name }?.former ?? known.endpoint.host
            return MemberMove(name: name, host: String(text.dropFirst(name.count + 1)).canonicalHost, former: former)
        }
    }

    private func restartNode(of file: String, data: String) async throws {
        let unit: String = "busbar@\(JoinLayout(enrolledAt: file, data: data).instance)"
        guard restart else {
            throw JoinFailure(
                "the change is not in force yet. Restart the node (systemctl restart \(unit)), and run the command again"
            )
        }
        _ = StandardStreams.flush()
        guard ChildCommand.succeeds(["systemctl", "restart", unit]) else {
            throw JoinFailure("\(unit) has not restarted; see `journalctl -u \(unit)`, and run the command again")
        }
        let deadline: ContinuousClock.Instant = .now + .seconds(timeout)
        while try PendingAddress.read(in: data)?.isLoaded == false {
            guard .now < deadline else {
                throw JoinFailure("\(unit) has not started with \(file); see `journalctl -u \(unit)`")
            }
            try await Task.sleep(for: Self.pause)
        }
    }

    private func client(_ config: String?) throws -> AdminClient {
        var options: AdminOptions = node
        options.config = config ?? node.config
        return try options.client()
    }

    /// Repeats the request until nothing is pending, and prints each new reason.
    private func converge(_ input: AddressInput, config: String? = nil) async throws {
        let client: AdminClient = try client(config)
        let deadline: ContinuousClock.Instant = .now + .seconds(timeout)
        var said: [String] = []
        while true {
            var pending: [String] = ["the cell has no leader"]
            // After a restart, the node and its leader are away for a moment. A refusal of the leader is final.
            if try input.member == nil || client.ifAvailable(\.revocations) != nil {
                let view: AddressView = try client.call(\.setAddress, input)
                pending = view.pending
                for warning in view.warnings { StandardStreams.say("Warning: \(warning)") }
                if pending.isEmpty { return }
            }
            guard .now < deadline else {
                throw JoinFailure(
                    "the change is not complete: \(pending.joined(separator: "; ")). Run the command again to continue"
                )
            }
            if pending != said { StandardStreams.say("Waiting: \(pending.joined(separator: "; "))") }
            said = pending
            try await Task.sleep(for: Self.pause)
        }
    }
}
