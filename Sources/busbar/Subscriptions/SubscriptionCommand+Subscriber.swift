import ArgumentParser
import EventModel
import EventPattern
import RetainedModel
import RuleCatalog
import SansIO
import TypedInput

/// The commands with which an account subscribes and unsubscribes.
extension SubscriptionCommand {
    struct Address: ParsableArguments {
        @Argument(help: "The name of the subscription, or the ARN of a subscriber.")
        var name: String
        @Option(help: "The name or the ARN of its bus, if its own name is not enough.")
        var bus: String?

        func find(_ options: SubscriptionChangeOptions) throws -> NamedSubscription {
            try NamedSubscription(name, bus: bus, calls: options.calls(in:))
        }
    }

    struct Create: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Receive matching events of a bus in a queue, a webhook or a function.",
            discussion: """
                For a retained bus, this creates the subscriber NAME and the role subscriber-NAME in your account. \
                Without a receiver, a new subscription gets the pull queue NAME, from which SQS clients read the bus \
                itself. For a classic bus, it creates a rule on that bus, and in your account a bus, a rule and a role \
                named subscription-NAME. Repeat the command to finish, repair or change the subscription: what you do \
                not name stays.
                """
        )

        @Argument(help: "The name of the subscription.")
        var name: String
        @Option(
            help: ArgumentHelp("The ARN of the bus, or its name if you own it or subscribe to it.", valueName: "arn")
        )
        var bus: String
        @Option(
            help: ArgumentHelp(
                "The event pattern, such as '{\"source\": [\"shop\"]}'. Without one, a new subscription to a retained bus gets all events.",
                valueName: "json"
            )
        )
        var pattern: String?
        @Option(
            help: ArgumentHelp(
                "Start in the past of a retained bus: \(LogPoint.formsWithSequence).",
                valueName: "point"
            ),
            transform: LogPoint.orSequence
        )
        var from: LogPoint?
        @Flag(help: "Keep the order of each group of events of a retained bus. A FIFO queue always does.")
        var ordered: Bool = false
        @Option(help: "The name or the ARN of your queue. If it does not exist, a queue that gets copies is created.")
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
        @Flag(help: "Remove the pattern of a subscription to a retained bus, so that it gets all events.")
        var noPattern: Bool = false
        @Flag(help: "Undo --connection, so that a secret signs the requests.")
        var noConnection: Bool = false
        @Flag(help: "Undo --dead-letter-queue. The queue stays.")
        var noDeadLetterQueue: Bool = false
        @OptionGroup var options: SubscriptionChangeOptions

        func validate() throws {
            try NamedSubscription.validate(name)
            try NamedBus.validate(bus)
            guard [queue, webhook, function].count(where: { $0 != nil }) <= 1 else {
                throw ValidationError(SubscriptionChoices.oneReceiver)
            }
            let pairs: KeyValuePairs<String, Bool> = [
                "pattern": noPattern && pattern != nil, "connection": noConnection && connection != nil,
                "dead-letter-queue": noDeadLetterQueue && deadLetterQueue != nil,
            ]
            for (option, hasBoth) in pairs where hasBoth {
                throw ValidationError("Give either --\(option) or --no-\(option).")
            }
            guard connection == nil && !noConnection || webhook != nil else {
                throw ValidationError("--\(noConnection ? "no-" : "")connection needs --webhook.")
            }
            if let webhook, HTTPClientRequest(method: "POST", url: webhook) == nil {
                throw ValidationError("--webhook takes a URL, such as https://example.com/orders.")
            }
            guard deadLetterQueue?.hasSuffix(".fifo") != true else {
                throw ValidationError("--dead-letter-queue takes a standard queue, and not a FIFO queue.")
            }
        }

        func run() throws {
            let compact: String? = try pattern.map(Self.compact)
            let home: SubscriptionCalls = try options.calls()
            defer { home.printer.close() }
            let address: NamedBus = try NamedBus(bus, home)
            let choices = SubscriptionChoices(
                pattern: .init(compact, isRemoved: noPattern),
                receiver: try receiver(in: home),
                connection: .init(connection, isRemoved: noConnection),
                letters: .init(try deadLetterQueue.map { try Self.queue($0, home) }, isRemoved: noDeadLetterQueue)
            )
            guard case .classic(let classic) = address, from == nil, !ordered else {
                let parts: SubscriberParts = SubscriberParts(name: name, home: home)
                let retained: RetainedBusARN = try address.retained(for: from == nil ? "--ordered" : "--from", home)
                let source: SubscriberSetup.Source = .init(bus: retained, start: from, isOrdered: ordered)
                return try SubscriberSetup(parts: parts, source: source, choices: choices).run()
            }
            let parts: SubscriptionParts = try SubscriptionParts(
                name,
                on: classic,
                home: home,
                calls: options.calls(in:)
            )
            try SubscriptionSetup(parts: parts, choices: choices).run()
        }

        static func compact(_ pattern: String) throws -> String {
            do throws(PatternError) { _ = try Pattern.parse(pattern) } catch {
                throw ValidationError("--pattern: \(error.message.replacing("\n at ", with: " at "))")
            }
            StandardStreams.advise(onPattern: pattern)
            return try JSONValue(parsing: pattern).text
        }

        private func receiver(in calls: SubscriptionCalls) throws -> SubscriptionReceiver? {
            if let webhook { return .webhook(url: webhook, connection: connection) }
            if let queue { return .queue(try Self.queue(queue, calls)) }
            guard let function else { return nil }
            let name: Substring = function.trimmingPrefix(calls.arn("lambda", "function:"))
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
            abstract: "Hold the events of a subscription, for example during maintenance.",
            discussion: """
                On a retained bus, they stay in the bus for as long as its retention says. On a classic bus, they count for \
                your storage and do not expire: this sets the tag busbar:paused of your rule subscription-NAME. Neither \
                needs the owner of the bus.
                """
        )

        @OptionGroup var address: Address
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            switch try address.find(options) {
            case .classic(let parts): try SubscriptionPause(parts: parts).begin()
            case .retained(let subscriber): try subscriber.pause()
            }
        }
    }

    struct Resume: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Undo `pause`, and deliver the events that have waited."
        )

        @OptionGroup var address: Address
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            switch try address.find(options) {
            case .classic(let parts): try SubscriptionPause(parts: parts).end()
            case .retained(let subscriber): try subscriber.resume()
            }
        }
    }

    struct Rewind: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Move a subscription to another point of its retained bus, to process events again.",
            discussion:
                """
                The events keep their IDs. In a pull queue, they replace the unread messages; any other queue gets them \
                behind those. A paused subscription stays paused, and other subscribers are not affected.
                """
        )

        @OptionGroup var address: Address
        @Option(
            name: [.customLong("to"), .customLong("from")],
            help: ArgumentHelp(
                "Where it goes on: \(LogPoint.formsWithSequence). `latest` skips all unread events.",
                valueName: "point"
            ),
            transform: LogPoint.orSequence
        )
        var point: LogPoint
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            switch try address.find(options) {
            case .classic(let parts): throw NamedBus.needsRetained("rewind", parts.bus)
            case .retained(let subscriber): try subscriber.rewind(to: point)
            }
        }
    }

    struct Delete: ParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            abstract: "Undo `create`, also after the owner has withdrawn the permission.",
            discussion: """
                Your queues, your function, and whatever `create` has not made stay. If a subscription to a retained bus \
                has unread events, the command asks first.
                """
        )

        @OptionGroup var address: Address
        @Flag(help: "Do not ask about unread events.")
        var yes: Bool = false
        @OptionGroup var options: SubscriptionChangeOptions

        func run() throws {
            switch try address.find(options) {
            case .classic(let parts): try SubscriptionRemoval(parts: parts).run()
            case .retained(let subscriber): try subscriber.delete(yes: yes)
            }
        }
    }
}
