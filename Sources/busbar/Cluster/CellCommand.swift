import ArgumentParser
import EventModel
import NodeSettings
import Replication

struct CellCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cell",
        abstract: "Inspect and change a cell's members and leader.",
        subcommands: [Status.self, InviteCommand.self, Add.self, Remove.self, HandOver.self, GoAloneCommand.self]
    )

    struct Status: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "status",
            abstract: "List the members, and check that the cell can survive a failure.",
            discussion: CommandScope.cell.help(
                "The exit status is 0 if it can, and no member has a fault that makes it unfit to lead."
            )
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print everything as JSON.")
        var json = false

        func run() async throws {
            let client = try node.client()
            var view = try client.get("/cell")
            var problem: String?
            if view["active"]?.string != nil {
                // The active member probes the others. A standby passes the question on.
                do { view = try client.get("/cell/members") } catch {
                    problem = "The leader does not respond: \(error)"
                }
            }
            if json {
                print(JSONValue.object(view).text)
            } else {
                for line in CellCommand.lines(view) { print(line) }
                if let problem { print(problem) }
            }
            guard problem == nil, CellCommand.standsLoss(view), CellCommand.isFit(view) else { throw ExitCode(1) }
        }
    }

    struct Add: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "add",
            abstract: "Add a node that waits to be added.",
            discussion: CommandScope.cell.help(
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
            let member: JSONObject = ["name": .string(name), "address": .string(address)]
            try CellCommand.change("/cell/members", ["add": .object(member)], node)
        }
    }

    struct Remove: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "Remove a member, for example one whose machine will not come back.",
            discussion: CommandScope.cell.help()
        )

        @Argument(help: "The member's name.")
        var name: String

        @OptionGroup var node: AdminOptions

        func run() async throws { try CellCommand.change("/cell/members", ["remove": .string(name)], node) }
    }

    struct HandOver: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "hand-over",
            abstract: "Make another member the leader, for example before the leader's machine is restarted.",
            discussion: CommandScope.cell.help(
                "Waits until it serves. Clients notice only a short delay. Stopping the leader does the same."
            )
        )

        @Argument(help: "The member that becomes the leader; without it, one that is fit and up to date.")
        var name: String?

        @OptionGroup var node: AdminOptions

        func run() async throws {
            let client = try node.client()
            let watch = HandOverWatch(before: try client.get("/cell/members"), wanted: name)
            _ = try client.post("/cell/hand-over", name.map { ["to": .string($0)] } ?? [:])
            print("\(try await watch.wait(asking: client)) is now the leader.")
        }
    }
}

extension CellCommand {
    private static func change(_ path: String, _ body: JSONObject, _ node: AdminOptions) throws {
        let answer = try node.client().post(path, body)
        print(answer["text"]?.string ?? "Done.")
        if answer["done"]?.bool == false { print("This goes on; `busbar cell status` shows how far it is.") }
    }

    static func standsLoss(_ view: JSONObject) -> Bool { (view["spareMembers"]?.integer ?? 0) > 0 }

    /// Whether no member is unfit, other than for maintenance.
    static func isFit(_ view: JSONObject) -> Bool {
        problems(view).allSatisfy { UnfitCause(rawValue: $0.cause)?.isPlanned == true }
    }

    private static func problems(_ view: JSONObject) -> [(cause: String, line: String)] {
        (view["members"]?.array ?? []).compactMap(\.object).flatMap { member in
            (member["unfit"]?.array ?? []).compactMap(\.object).map { problem in
                func text(_ key: String) -> String { problem[key]?.string ?? "" }
                let (name, cause) = (member["name"]?.string ?? "", text("cause"))
                return (cause, "\(name) is unfit to lead (\(cause)): \(text("problem")). \(text("remedy"))")
            }
        }
    }

    /// The members as a table with aligned columns, and whether the cell stands the loss of a node.
    static func lines(_ view: JSONObject) -> [String] {
        let members = (view["members"]?.array ?? []).compactMap(\.object)
        let table =
            members.isEmpty
            ? [] : TextTable.lines([["MEMBER", "ROLE", "ADDRESS", "LAST ENTRY", "BEHIND"]] + members.map(row))
        let reach = view["logSince"]?.string.map { "The log of \(view["node"]?.string ?? "") reaches back to \($0)." }
        let drain = view["draining"]?.bool == true ? "The cell is drained, and refuses new events." : nil
        return table + problems(view).map(\.line)
            + [reach, drain, view["upgrade"]?.string, view["summary"]?.string].compactMap { $0 }
    }

    private static func row(_ member: JSONObject) -> [String] {
        let isActive = member["role"]?.string == "active"
        let role = member["votes"]?.bool == false ? "joining" : member["role"]?.string ?? ""
        func number(_ key: String) -> String { member[key]?.integer.map(ClusterCommand.Members.grouped) ?? "-" }
        var behind = isActive ? "-" : number("missingEntries")
        if let trouble = member["trouble"]?.string { behind += ", \(trouble)" }
        return [
            member["name"]?.string ?? "", role + (member["preferred"]?.bool == true ? ", preferred" : ""),
            member["address"]?.string ?? "", number("lastIndex"), behind,
        ]
    }
}
