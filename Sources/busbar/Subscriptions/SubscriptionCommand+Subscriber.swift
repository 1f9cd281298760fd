import ArgumentParser
import EventModel
import EventPattern
import RuleCatalog
import SansIO
import TypedInput

/// The commands with which an account subscribes and unsubscribes.
extension SubscriptionCommand {
    struct Address: ParsableArguments {
        @Argument(help: "The name of the subscription, and of its rule on the owner's bus.")
        var name: String
        @Option(help: ArgumentHelp("The ARN of the owner's bus.", valueName: "arn"))
        var bus: String

        func validate() throws {
            let longest: Int = 64 - SubscriptionParts.prefix.utf8.count
            guard name.utf8.count <= longest, name.wholeMatch(of: /[A-Za-z0-9._\-]+/) != nil else {
                throw ValidationError("The name must have 1 to \(longest) letters, digits, '.', '-' and '_'.")
            }
        }

        func parts(_ options: SubscriptionChangeOptions) throws -> SubscriptionParts {
            guard let address = BusAddress(arn: bus) else {
                throw ValidationError(
                    "--bus takes an ARN, such as arn:aws:events:us-east-1:111122223333:event-bus/central."
                )
            }
            let home: SubscriptionCalls = try options.calls()
            guard address.account != home.account else {
                throw SubscriptionFailure(
                    "The bus is in your own account, \(home.account). Check --profile, or add a rule with `aws events put-rule`."
                )
            }
            let away: SubscriptionCalls = address.region == home.region ? home : try options.calls(in: address.region)
            return SubscriptionParts(name: name, bus: address, home: home, away: away)
        }
    }

    struct Create: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Receive matching events of another account's bus in a queue, a webhook or a function.",
            discussion: """
                This creates a rule on that bus, and in your account a bus, a rule and a role named subscription-NAME. Repeat \
                the command to finish, repair or change the subscription. An account's first role ends new placeholder roles.
                """
        )

        @OptionGroup var address: Address
        @Option(help: ArgumentHelp("The event pattern, such as '{\"source\": [\"shop\"]}'.", valueName: "json"))
        var pattern: String
        @Option(help: "The name or the ARN of your queue. It is created if it does not exist.")
        var queue: String?
        @Option(help: ArgumentHelp("The URL that gets each event in a POST request.", valueName: "url"))
        var webhook: String?
        @Option(
            help:
                "The name of a connection with the webhook's credentials. By default, a new secret signs the requests."
        )
        var connection: String?
        @Option(help: "The name or the ARN of your function, optionally with an alias.")
        var function: String?
        @Option(
            help: ArgumentHelp(
                "Your queue for events that cannot be delivered. It is created if it does not exist.",
                valueName: "queue"
            )
        )
        var deadLetterQueue: String?
        @OptionGroup var options: SubscriptionChangeOptions

        func validate() throws {
            guard [queue, webhook, function].count(where: { $0 != nil }) == 1 else {
                throw ValidationError("Give exactly one of --queue, --webhook and --function.")
            }
            guard connection == nil || webhook != nil else { throw ValidationError("--connection needs --webhook.") }
            if let webhook, HTTPClientRequest(method: "POST", url: webhook) == nil {
                throw ValidationError("--webhook takes a URL, such as https://example.com/orders.")
            }
            guard deadLetterQueue?.hasSuffix(".fifo") != true else {
                throw ValidationError("--dead-letter-queue takes a standard queue, and not a FIFO queue.")
            }
        }

        func run() throws {
            let compact: String = try compactPattern()
            let parts: SubscriptionParts = try address.parts(options)
            let letters: SubscriptionQueue? = try deadLetterQueue.map { try Self.queue($0, parts.home) }
            let receiver: SubscriptionReceiver = try receiver(in: parts.home)
            if case .queue(let queue) = receiver, queue.name == letters?.name {
                throw ValidationError("--queue and --dead-letter-queue must be different queues.")
            }
            try SubscriptionSetup(parts: parts, pattern: compact, receiver: receiver, letters: letters).run()
        }

        private func compactPattern() throws -> String {
            do throws(PatternError) { _ = try Pattern.parse(pattern) } catch {
                throw ValidationError("--pattern: \(error.message.replacing("\n at ", with: " at "))")
            }
            StandardStreams.advise(onPattern: pattern)
            return try JSONValue(parsing: pattern).text
        }

        private func receiver(in calls: SubscriptionCalls) throws -> SubscriptionReceiver {
            if let webhook { return .webhook(url: webhook, connection: connection) }
            if let queue { return .queue(try Self.queue(queue, calls)) }
            let name: Substring = (function ?? "").trimmingPrefix(calls.arn("lambda", "function:"))
            guard name.wholeMatch(of: /[A-Za-z0-9_\-]{1,64}(?::[A-Za-z0-9_$\-]+)?/) != nil else {
                throw ValidationError("--function must name a function of account \(calls.account) in \(calls.region).")
            }
            return .function(String(name))
        }

        private static func queue(_ text: String, _ calls: SubscriptionCalls) throws -> SubscriptionQueue {
            let queue: TypedQueue = TypedQueue(text)
            guard queue.mayBe(in: calls.account.description, region: calls.region), queue.name.utf8.count <= 80,
                queue.name.wholeMatch(of: /[A-Za-z0-9_\-]+(?:\.fifo)?/) != nil
            else {
                throw ValidationError(
                    "'\(text)' is not the name, the ARN or the URL of a queue of account \(calls.account) in \(calls.region)."
                )
            }
            return SubscriptionQueue(name: queue.name, calls: calls)
        }
    }

    struct Pause: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Hold the events of a subscription in your account, for example during maintenance.",
            discussion: """
                They count for your storage, and do not expire. This sets the tag busbar:paused of your rule \
                subscription-NAME, and does not need the owner of the bus.
                """
        )

        @OptionGroup var address: Address
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws { try SubscriptionPause(parts: try address.parts(options)).begin() }
    }

    struct Resume: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Undo `pause`, and deliver the events that have waited."
        )

        @OptionGroup var address: Address
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws { try SubscriptionPause(parts: try address.parts(options)).end() }
    }

    struct Delete: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Undo `create`, also after the owner has withdrawn the permission.",
            discussion: "Your queues, your function, and whatever `create` has not made stay."
        )

        @OptionGroup var address: Address
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws { try SubscriptionRemoval(parts: try address.parts(options)).run() }
    }
}
