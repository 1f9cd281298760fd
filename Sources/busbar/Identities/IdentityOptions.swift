import AdminAPI
import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import NodeSupport

/// The cell or the file whose identities a command sees and changes.
struct IdentityOptions: ParsableArguments, NodeOptions {
    @Option(help: "Act on this identity file instead of the cell. `busbar config reload` applies the node's file.")
    var identities: String?
    @OptionGroup var node: TenantNodeOptions
    @Flag(help: "Print the result as JSON.")
    var json: Bool = false

    var config: String? {
        get { node.config }
        set { node.config = newValue }
    }

    func group(awaitsLeader: Bool) throws -> LocalGroup? {
        identities == nil ? try node.group(awaitsLeader: awaitsLeader) : nil
    }

    func place(sealing: @escaping () throws -> SealingKey = { throw ValidationError("The sealing key is missing.") })
        throws -> IdentityPlace
    {
        guard let identities else { return try node.place() }
        guard node.config == nil, node.admin == nil else {
            throw ValidationError("--identities names a file, and --config or --admin a node. Give only one of them.")
        }
        return .file(identities, sealing: sealing)
    }

    /// Prints what a change has done. A file's editor prints no text, because nothing is in force yet.
    func report(_ view: IdentityChangeView, _ subject: String, is state: String) {
        let line: String = "\(subject) is \(state)\(view.changed ? "" : " already")."
        CommandOutput.show(view.json, as: identities == nil ? [line] : [], isJSON: json)
    }
}

/// A command that changes an account, a principal or a key in the cell that has it.
protocol IdentityEditor: ScopedCommand where Selection == IdentityOptions {}

extension IdentityEditor {
    static var scope: CommandScope { .account }

    /// Follows an account that moves meanwhile.
    func run(in group: LocalGroup) async throws {
        var visited: Set<String> = []
        var pending: [GroupCell] = try await settledCells(in: group)
        while let cell = pending.popLast() {
            guard visited.insert(cell.name).inserted else { continue }
            do { try await run(on: cell) } catch let failure as AdminClient.Failure {
                guard let other = failure.otherCell, group.names.contains(other) else { throw failure }
                pending.append(try group.cell(named: other))
            }
        }
    }

    /// At the end of a move, two cells or none may seem to have the account.
    private func settledCells(in group: LocalGroup) async throws -> [GroupCell] {
        do { return try cells(in: group) } catch {
            try await Task.sleep(for: .milliseconds(500))
            return try cells(in: group)
        }
    }
}

/// A command that lists accounts, principals or keys. A cell group has one list.
protocol IdentityLister: ScopedCommand where Selection == IdentityOptions {
    /// The field of the JSON object that has the list.
    static var listName: String { get }
    func entries(at place: IdentityPlace) throws -> [ListEntry]
}

struct ListEntry {
    var json: JSONObject
    var line: String
}

extension IdentityLister {
    static var scope: CommandScope { .group }

    func run() async throws { show(try entries(at: node.place())) }

    func run(in group: LocalGroup) async throws {
        CommandScope.announce("cells \(group.names.joined(separator: ", "))")
        let answers: GroupAnswers<[ListEntry]> = group.ask { try entries(at: on($0).node.place()) }
        var all: [ListEntry] = []
        for answer in answers.found {
            for var entry in answer.value {
                entry.json["cell"] = .string(answer.cell.name)
                entry.line += " (cell \(answer.cell.name))"
                all.append(entry)
            }
        }
        show(all)
        try answers.reportFailures()
    }

    private func show(_ entries: [ListEntry]) {
        let list: JSONValue = .array(entries.map { .object($0.json) })
        CommandOutput.show([Self.listName: list], as: entries.map(\.line), isJSON: node.json)
    }
}
