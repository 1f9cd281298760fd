import ArgumentParser
import EventModel
import RetainedModel
import SansIO
import StackClient

struct SubscriptionReadCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "read",
        abstract: "Print the events of a subscription as JSON Lines, and take them from its queue.",
        discussion: """
            It ends when it has had the events that were there at its start. An event is deleted from the queue only \
            after it is written and, in a file, synced. So `>> orders.jsonl` is an export that you can interrupt and \
            repeat, and that repeats at most its last batch. A body that is not JSON becomes a JSON string. To look \
            at events without taking them, use `busbar tail`.
            """
    )

    @OptionGroup var address: SubscriptionCommand.Address
    @Flag(name: .shortAndLong, help: "Go on with new events until Ctrl-C.")
    var follow: Bool = false
    @Option(
        help: ArgumentHelp(
            "How long a batch stays hidden if the command is killed. It must be enough to receive and sync one.",
            valueName: "seconds"
        )
    )
    var visibilityTimeout: Int = SubscriptionReader.defaultVisibilityTimeout
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard (1...43_200).contains(visibilityTimeout) else {
            throw ValidationError("--visibility-timeout takes 1 to 43200 seconds.")
        }
    }

    func run() throws {
        let output = try LineOutput()
        let connection: StackConnection = try options.connect(region: SubscriberARN(address.name)?.region)
        let calls: SubscriptionCalls = try options.account(at: connection)
        let report: SubscriptionReport = try calls.subscription(named: address.name, bus: address.bus)
        let name: String = report.fields["name"]?.string ?? address.name
        guard report.receivers.count == 1, let own = SubscriptionQueue(arn: report.receivers[0], calls: calls) else {
            let receivers: String =
                report.receivers.isEmpty ? "no receiver" : report.receivers.joined(separator: " and ")
            throw AdvisedFailure(
                "`read` needs a subscription with a queue, and \(name) delivers to \(receivers).",
                "`busbar tail \(report.bus)` shows the events of the bus."
            )
        }
        guard let queue = try ConsumedQueue(own, connection: connection, visibilityTimeout: visibilityTimeout) else {
            throw AdvisedFailure(
                "The queue \(own.name) of the subscription \(name) does not exist.",
                "Repeat `busbar subscription create` to create it again."
            )
        }
        let source = SubscriptionReader.Source(name: name, arn: report.arn, calls: calls, queue: queue)
        var reader = SubscriptionReader(source, output: output, clock: connection.clock, follows: follow)
        try reader.run(from: report)
    }
}
