import ArgumentParser
import EventModel
import NodeSettings

extension ConfigCommand {
    struct Reload: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "reload",
            abstract: "Reload a running node's files, and print the result.",
            discussion: """
                Like SIGHUP, it applies valid changes and reports invalid ones. The exit status is 1 when something \
                was refused.

                Scope: node and cell. On any member, it reloads that member and the leader. Edits of accounts, keys, \
                revocation lists and delivery settings act on the cell; all other settings act on their node.
                """
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print the response as JSON.")
        var json = false

        @Flag(help: "Replace the cell's settings and declared accounts with those of this member's configuration file.")
        var overwrite: Bool = false

        func run() async throws {
            let client = try node.client()
            var request: JSONObject = [:]
            if overwrite {
                // A member of an earlier release has no such route, and would pass the request to the leader.
                request["overwriteFrom"] = try client.get("/cell")["node"]
                _ = try client.get("/cell/state")
            }
            let answer = try client.post("/config/reload", request)
            if json {
                print(JSONValue.object(answer).text)
            } else {
                for line in answer["lines"]?.array ?? [] { print(line.string ?? "") }
            }
            if answer["refused"]?.array?.isEmpty != true { throw ExitCode(1) }
        }
    }
}
