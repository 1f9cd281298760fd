import AdminAPI
import ArgumentParser
import CellMember
import Foundation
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

    @Flag(help: "Do not ask before a name is removed.")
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
        try confirm()
        try await change()
    }

    func run(in group: LocalGroup) async throws {
        try confirm()
        try await group.each { try await on($0).change() }
    }

    private func confirm() throws {
        guard !removeName.isEmpty else { return }
        let lines: [String] = removeName.map {
            "Clients that connect to \($0) will refuse the cell's certificate, and edges will no longer look for the cell there."
        }
        try Confirmation.ask(consequences: lines, question: "Remove these names?", yes: yes)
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
        guard let ipAddress = CellFounding.ipAddress(of: host)?.canonicalHost else {
            throw JoinFailure("\(host) does not resolve here, or only to a loopback address")
        }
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
        if edit.text != text { try requireUpgradedMembers(config: file) }
        if AddressCheck.lacks(ipAddress) {
            StandardStreams.say(
                "Warning: \(ipAddress) is no address of this machine. Unless it is forwarded here, as by NAT, run the command with the right one."
            )
        }
        let former: [String] = Set(edit.former + (earlier?.former ?? [])).subtracting([host, ipAddress]).sorted()
        try PendingAddress(host: host, ipAddress: ipAddress, former: former, others: others).write(
            in: configured.dataDirectory
        )
        if edit.text != text {
            try edit.write(to: file)
            print("Wrote the address \(host) to \(file)")
        }
        return configured
    }

    /// A node that has moved may be stopped or have no leader, so only a response refuses the change.
    private func requireUpgradedMembers(config: String) throws {
        let client: AdminClient = try client(config)
        guard let own = try client.ifAvailable(\.cell), own.active != nil else { return }
        let view: CellView? = own.role == .active ? own : try client.ifAvailable(\.members)
        guard let outdated = view?.outdatedMembers, !outdated.isEmpty else { return }
        throw JoinFailure("upgrade \(outdated.joined(separator: ", ")) first; nothing was changed")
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
