import AdminAPI
import ArgumentParser
import EventModel
import NodeSettings
import NodeSupport
import Replication

struct CellCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cell",
        abstract: "Inspect and change a cell's members and leader.",
        subcommands: [
            Status.self, InviteCommand.self, Add.self, Remove.self, HandOver.self, MayRestartCommand.self,
            RestartCommand.self, GoAloneCommand.self,
            RevokeTokenCommand.self, RevokeNodeCommand.self, RegistryCommand.self, GatewayCommand.self,
            SetAddressCommand.self, RetireCommand.self, ForcePurge.self,
        ]
    )

    struct Status: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "List the members, and check that the cell can survive a failure.",
            discussion: scope.help(
                "The exit status is 0 if it can, and no member has a fault that makes it unfit to lead."
            )
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print everything as JSON.")
        var json = false

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            let client = try node.client()
            var view = try client.call(\.cell)
            var problem: String?
            if view.active != nil {
                // The active member probes the others. A standby passes the question on.
                do { view = try client.call(\.members) } catch {
                    problem = "The leader does not respond: \(error)"
                }
            }
            if json {
                print(JSONValue.object(view.json).text)
            } else {
                for line in CellCommand.lines(view) { print(line) }
                if let problem { print(problem) }
            }
            guard problem == nil, CellCommand.standsLoss(view), CellCommand.isFit(view) else { throw ExitCode(1) }
        }
    }

    struct Add: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Add a node that waits to be added.",
            discussion: scope.help(
                """
                Start the node first, with a configuration that names it and the present members. It gets a copy of everything \
                before it counts as a member. To replace a machine, remove the old member first.
                """
            )
        )

        @Argument(help: "The node's name.")
        var name: String

        @Argument(help: "The address of its peer listener, such as 10.0.0.4:7401.")
        var address: String

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let member = try MembersInput.Member.with { ($0.name, $0.address) = (name, address) }
            try CellCommand.change(.with { $0.add = member }, node)
        }
    }

    struct Remove: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove a member, for example one whose machine will not come back.",
            discussion: scope.help("In a cell group, the name stands for its machine.")
        )

        @Argument(help: "The member's name.")
        var name: String

        @OptionGroup var node: AdminOptions

        func run() async throws {
            if let view = try node.client().ifAvailable(\.members) {
                try review(ChangePlan(removing: name, from: view))
            }
            try remove()
        }

        func review(_ plan: ChangePlan) throws {
            try Confirmation.review(plan, question: "Remove \(name)?", yes: false)
        }

        func remove() throws { try CellCommand.change(.with { $0.remove = name }, node) }
    }

    struct HandOver: ScopedCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            commandName: "hand-over",
            abstract: "Make another member the leader, for example before the leader's machine is restarted.",
            discussion: scope.help(
                """
                Waits until it serves. Clients notice only a short delay. Stopping the leader does the same. In a cell group, \
                the member gets the cells that prefer it; without a name, this machine gives up those that it leads.
                """
            )
        )

        @Argument(help: "The member that becomes the leader; without it, one that is fit and up to date.")
        var name: String?

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client = try node.client()
            let watch = HandOverWatch(before: try client.call(\.members), wanted: name)
            try client.call(\.handOver, .with { $0.to = name })
            print("\(try await watch.wait(asking: client)) is now the leader.")
        }
    }

    struct ForcePurge: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "force-purge",
            abstract: "Let a purge of keys or plaintext drop the log that is kept for an absent member.",
            discussion: scope.help(
                """
                Without it, the running members keep that log for up to an hour. Afterwards the absent member needs a copy of \
                the store, and the cell cannot lose another member until it has that. 'busbar encryption status' shows the purge.
                """
            )
        )

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client: AdminClient = try node.client()
            let deadline: ContinuousClock.Instant = .now + .seconds(20)
            var view: ChangeView = try client.call(\.forcePurge, .with { _ in })
            // The log learns of a purge a moment after the store has begun it.
            while !view.done, let obstacle = try client.call(\.encryption).obstacle {
                guard .now < deadline else {
                    throw AdminClient.Failure(description: "the purge has not reached the log yet: \(obstacle)")
                }
                try await Task.sleep(for: .milliseconds(250))
                view = try client.call(\.forcePurge, .with { _ in })
            }
            print(view.text)
        }
    }
}

extension CellCommand {
    private static func change(_ input: MembersInput, _ node: AdminOptions) throws {
        let answer = try node.client().call(\.changeMembers, input)
        print(answer.text)
        if !answer.done { print("This goes on; `busbar cell status` shows how far it is.") }
    }

    static func standsLoss(_ view: CellView) -> Bool { (view.spareMembers ?? 0) > 0 }

    /// Whether no member is unfit, other than for maintenance.
    static func isFit(_ view: CellView) -> Bool {
        view.members.flatMap { $0.unfit ?? [] }.allSatisfy { UnfitCause(rawValue: $0.cause)?.isPlanned == true }
    }

    /// The members as a table with aligned columns, and whether the cell stands the loss of a node.
    static func lines(_ view: CellView) -> [String] {
        let head = ["MEMBER", "ROLE", "ADDRESS", "LAST ENTRY", "BEHIND"]
        let table = view.members.isEmpty ? [] : TextTable.lines([head] + view.members.map(row))
        let problems = view.members.flatMap { member in
            (member.unfit ?? []).map { "\(member.name) is unfit to lead (\($0.cause)): \($0.problem). \($0.remedy)" }
        }
        let progress: [String] = view.members.compactMap { member in
            // The leader's table has it already. Without a leader, nobody knows how much of the log is missing.
            guard let catchUp = member.catchUp, catchUp.text != member.trouble,
                view.active != nil || catchUp.stage != "log"
            else { return nil }
            return "\(member.name) \(catchUp.text)."
        }
        let reach = view.logSince.map { "The log of \(view.node) reaches back to \($0)." }
        let drain = view.draining == true ? "The cell is drained, and refuses new events." : nil
        return table + problems + progress + [reach, drain, view.upgrade, view.summary].compactMap { $0 }
    }

    private static func row(_ member: CellView.Member) -> [String] {
        let role = (member.votes ? member.role.rawValue : "joining") + (member.preferred == true ? ", preferred" : "")
        func number(_ value: Int?) -> String { value.map(ClusterCommand.Members.grouped) ?? "-" }
        var behind = member.role == .active ? "-" : number(member.missingEntries)
        if let trouble = member.trouble { behind += ", \(trouble)" }
        return [member.name, role, member.address, number(member.lastIndex), behind]
    }
}
