import ArgumentParser
import EventModel
import NodeSettings

extension ConfigCommand {
    struct Reload: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "reload",
            abstract: "Make a running node read its files again, and say what came of it.",
            discussion: """
                It does the same as SIGHUP. What has a mistake is refused by name, and the rest is applied. The exit status is 1 \
                when something was refused.
                """
        )

        @OptionGroup var node: AdminOptions

        @Flag(help: "Print the answer as JSON.")
        var json = false

        func run() async throws {
            let answer = try node.client().post("/config/reload")
            if json {
                print(JSONValue.object(answer).text)
            } else {
                for line in answer["lines"]?.array ?? [] { print(line.string ?? "") }
            }
            if answer["refused"]?.array?.isEmpty != true { throw ExitCode(1) }
        }
    }
}
