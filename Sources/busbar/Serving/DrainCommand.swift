import ArgumentParser
import EventModel
import NodeSettings

struct DrainCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "drain",
        abstract: "Make a node take nothing new, and wait until it has delivered what it has.",
        discussion: """
            Callers and other nodes get answers that make them try again later. Consumers can still receive and delete \
            messages. The exit status is 0 when nothing waits for delivery any more. A restart ends the draining.
            """
    )

    @OptionGroup var node: AdminOptions

    @Option(help: "Seconds to wait for deliveries. With 0, the command returns at once; the node still drains.")
    var wait = 60

    @Flag(help: "Let the node take new events and messages again.")
    var cancel = false

    /// How often waiting deliveries are attempted again, whatever delays they have.
    private static let retrySeconds = 10

    func validate() throws {
        guard wait >= 0 else { throw ValidationError("--wait takes a number of seconds from 0 on") }
    }

    func run() async throws {
        let client = try node.client()
        if cancel {
            _ = try client.post("/drain", ["drain": false])
            return print("The node takes new events and messages again.")
        }
        var view = try client.post("/drain", ["drain": true])
        var told: Int?
        var seconds = 0
        while view["done"]?.bool != true, seconds < wait {
            seconds += 1
            let count = view["deliveries"]?.integer
            if let count, count != told { print("\(count) waiting for delivery") }
            told = count
            try await Task.sleep(for: .seconds(1))
            let isRetry = seconds % Self.retrySeconds == 0
            view = isRetry ? try client.post("/drain", ["drain": true]) : try client.get("/drain")
        }
        for line in (view["lines"]?.array ?? []).compactMap(\.string) { print(line) }
        if view["done"]?.bool != true { throw ExitCode(1) }
    }
}
