import AdminAPI
import ArgumentParser
import EventModel
import NodeSupport

extension ConfigCommand {
    struct Reload: ScopedCommand {
        static let scope: CommandScope = .group
        static let configuration = CommandConfiguration(
            commandName: "reload",
            abstract: "Reload a running node's files, and print the result.",
            discussion: """
                Like SIGHUP, it applies valid changes and reports invalid ones. The exit status is 1 when something \
                was refused.

                Scope: node and cell. On any member, it reloads that member and the leader. Edits of accounts, keys, \
                revocation lists and delivery settings act on the cell; all other settings act on their node. In a cell \
                group, it acts on all cells.
                """
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print the response as JSON.")
        var json = false

        @Flag(help: "Replace the cell's settings and declared accounts with those of this member's configuration file.")
        var overwrite: Bool = false

        var groupOutput: GroupOutput { json ? .json : .text }

        func run() async throws {
            let client = try node.client()
            var request = try ReloadInput(json: [:])
            if overwrite {
                // A member of an earlier release has no such route, and would pass the request to the leader.
                request.overwriteFrom = .string(try client.call(\.cell).node)
                _ = try client.call(\.cellState)
            }
            let answer = try client.call(\.reload, request)
            for line in json ? [JSONValue.object(answer.json).text] : answer.lines { print(line) }
            if !answer.refused.isEmpty { throw ExitCode(1) }
        }
    }
}
