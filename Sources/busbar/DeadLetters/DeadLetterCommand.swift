import AdminAPI
import ArgumentParser
import EventModel
import Glibc
import NodeSettings
import SansIO

struct DeadLetterCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dlq",
        abstract: "Show, redrive, export and purge dead letters.",
        discussion: """
            A dead letter is an event that could not be delivered. It waits in the dead-letter queue of its target until somebody \
            fixes the cause and redrives it. If no such queue takes it, it waits in a kept queue, such as kept:bus/default:

              busbar dlq list                          # what went wrong, and how often
              busbar dlq peek orders-dead              # the letters with their events and errors
              busbar dlq redrive orders-dead --dry-run
              busbar dlq redrive orders-dead --event EVENT_ID
              busbar dlq redrive orders-dead
            """,
        subcommands: [List.self, Peek.self, Redrive.self, Export.self, Purge.self, Keep.self]
    )

    struct List: SharedCommand {
        static let scope: CommandScope = .group
        static let configuration = CommandConfiguration(
            abstract: "Show the dead-letter and kept queues with the reasons and targets of their letters.",
            discussion: scope.help()
        )

        @Option(help: "Only queues of this account.")
        var account: String?
        @Flag(help: "Only kept queues.")
        var kept: Bool = false
        @Flag(help: "Only the letters of your rules on other accounts' buses. It needs an access key.")
        var subscriptions: Bool = false
        @Flag(help: "Print one JSON object for each SQS queue or, with --kept or --subscriptions, for each of those.")
        var json = false
        @OptionGroup var node: AdminOptions
        @OptionGroup var tenant: TenantOptions

        /// The letters of a queue that are counted by reason. More take too long.
        private static let most = 100_000

        var impliedCaller: Caller? { subscriptions ? .tenant : account == nil ? nil : .operator }
        var groupOutput: GroupOutput { json ? .lines : .text }

        func validate() throws {
            guard subscriptions else { return }
            if kept { throw ValidationError("Give either --kept or --subscriptions.") }
            if node.isGiven {
                throw ValidationError("--subscriptions needs --profile. An operator finds these letters with --kept.")
            }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            try account.map { [try group.host(of: $0)] } ?? group.cells
        }

        func run() async throws {
            if let account { try AccountID.argument(account) }
            let client = try LetterClient(self)
            let answer = try client.queues(of: account)
            let showsQueues: Bool = !kept && !subscriptions
            let showsKept: Bool = kept || showsQueues && !json
            let own: [LetterQueues.Queue] = (showsQueues ? answer.queues : []) + (showsKept ? answer.keptQueues : [])
            let queues: [LetterQueues.Queue] = own + (try subscribed(client))
            let remote: [String] = showsQueues ? answer.remoteQueues : []
            var isIncomplete: Bool = false
            for (index, queue) in queues.enumerated() {
                let (arn, count) = (queue.queue, queue.messages)
                let walk = try LetterWalk(client, queue: arn, end: LetterClient.isRule(arn) ? nil : answer.end)
                let sum: LetterSum
                do {
                    sum = count == 0 ? LetterSum() : try walk.sum("count", most: Self.most)
                } catch let failure where failure is AdminClient.Failure || failure is SignedCalls.Failure {
                    // One tenant's disabled key must not hide the other queues.
                    StandardStreams.say("\(arn), with \(ShortText.count(count, "message")): \(failure)")
                    isIncomplete = true
                    continue
                }
                if json {
                    print(JSONValue.object(Self.object(arn, count, sum)).text)
                } else {
                    if index > 0 { print() }
                    for line in Self.lines(arn, count, sum, now: .system) { print(line) }
                }
            }
            if !json {
                CommandOutput.show(remote.map { "\($0): in another cell; `busbar dlq peek \($0)` shows its letters" })
            }
            if queues.isEmpty, remote.isEmpty, !json {
                print(
                    showsQueues
                        ? "No target has a dead-letter queue, and there are no kept letters that you may read."
                        : "There are no kept letters that you may read."
                )
            }
            if answer.isCut && showsQueues || answer.isKeptCut && showsKept {
                StandardStreams.say("There are further queues: name an --account.")
            }
            if isIncomplete { throw ExitCode(1) }
        }

        /// A caller who cannot ask for its subscriptions still gets its queues.
        private func subscribed(_ client: LetterClient) throws -> [LetterQueues.Queue] {
            guard subscriptions || !kept && !json else { return [] }
            do {
                return try client.subscriptions()
            } catch let failure as SignedCalls.Failure where failure.isUnavailable && !subscriptions {
                StandardStreams.say("The letters of your rules on other accounts' buses are not listed. \(failure)")
                return []
            }
        }

        private static func object(_ arn: String, _ count: Int, _ sum: LetterSum) -> JSONObject {
            [
                "queue": .string(arn), "messages": .integer(count), "others": .integer(sum.others),
                "isCut": .bool(sum.isCut), "letters": .array(sum.groups.map(JSONValue.object)),
            ]
        }

        static func lines(_ text: String, _ count: Int, _ sum: LetterSum, now: Timestamp) -> [String] {
            let arn = ARN(text)
            let isRule: Bool = LetterClient.isRule(text)
            // The other commands take only the whole ARN of a rule.
            let place = isRule ? text : "\(arn?.resource ?? text) (\(arn?.account ?? ""), \(arn?.region ?? ""))"
            guard count > 0 else { return ["\(place): empty"] }
            var lines = [
                "\(place): \(ShortText.count(count, isRule || LetterWalk.isKept(text) ? "letter" : "message"))"
            ]
            if sum.isCut { lines.append("The first \(sum.seen) of them:") }
            lines += sum.lines(account: arn?.account, now: now) + sum.withheldLines
            if sum.others > 0 {
                lines.append(
                    "\(ShortText.count(sum.others, "message")) came from elsewhere, such as from another queue"
                )
            }
            return lines
        }
    }

    struct Peek: LetterCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            abstract: "Show letters with their event and error. They stay in the queue, and consumers still get them.",
            discussion: scope.help()
        )

        @Argument(
            help: "The dead-letter queue's name, ARN or URL, or the name of your subscription."
        )
        var queue: String
        @OptionGroup var choice: LetterOptions
        @Option(
            name: .customLong("limit"),
            help: "The maximum number of letters: by default 10, or all with --event or --id."
        )
        var most: Int?
        @Flag(help: "Print one JSON object for each letter.")
        var json = false
        @OptionGroup var node: AdminOptions
        @OptionGroup var tenant: TenantOptions

        private var limit: Int { most ?? (choice.isByID ? .max : 10) }

        func validate() throws {
            if limit < 1 { throw ValidationError("--limit takes a number of letters from 1 on.") }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.cell(readingLettersIn: queue)]
        }

        func run() async throws {
            let places: LetterPlaces = try places()
            var left = limit
            var sum: LetterSum = LetterSum()
            for walk in places.walks {
                var cursor: JSONValue?
                while left > 0 {
                    let page = try walk.page("peek", after: cursor, limit: min(left, 100))
                    for letter in (page["letters"]?.array ?? []).compactMap(\.object) {
                        left -= 1
                        if json {
                            print(JSONValue.object(letter).text)
                        } else {
                            for line in Self.lines(letter, account: ARN(walk.queue)?.account) { print(line) }
                        }
                    }
                    sum.add(page)
                    cursor = page["cursor"]
                    if page["isLast"]?.bool != false { break }
                }
            }
            for line in sum.withheldLines { StandardStreams.say("not shown: \(line)") }
            if left > 0 { try choice.requireIDs(in: sum) }
            guard left == limit, sum.withheld == 0 else { return }
            try places.warnOfAbsentReason()
            guard !json else { return }
            print("There are no such letters.")
            tell(places.lines(onOthers: sum.others))
        }

        static func lines(_ letter: JSONObject, account: String?) -> [String] {
            let text = { (name: String) in ShortText.cut(letter[name]?.string ?? "", to: .max) }
            let retries = letter["retries"]?.integer.map { " (after \($0) retries)" } ?? ""
            let target = ShortText.name(text("target"), in: account)
            var lines = [
                "\(text("time"))  \(target), rule \(LetterSum.origin(text("rule"), in: account))",
                "  \(text("reason")): \(text("message"))\(retries)",
            ]
            if letter["deadLetterQueueError"] != nil {
                lines.append("  DEAD_LETTER_QUEUE_ERROR: \(text("deadLetterQueueError"))")
            }
            if letter["id"] != nil { lines.append("  letter   \(text("id"))") }
            if letter["eventId"] != nil {
                lines.append("  of event \(text("eventId")): \(text("detailType")), from \(text("source"))")
            }
            if letter["event"] != nil { lines.append("  event    \(text("event"))") }
            if letter["payload"] != nil { lines.append("  payload  \(text("payload"))") }
            return lines
        }
    }

    struct Purge: LetterCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            abstract: "Delete letters permanently.",
            discussion: scope.help(
                "Other messages stay, and so do letters that a consumer has received."
            )
        )

        @Argument(help: "The dead-letter queue's name, ARN or URL, or the name of your subscription.")
        var queue: String
        @OptionGroup var choice: LetterOptions
        @Flag(help: "Do not ask.")
        var yes = false
        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions
        @OptionGroup var tenant: TenantOptions

        func validate() throws {
            guard !LetterClient.isRule(queue) else {
                throw ValidationError(
                    "Only the owner of the bus can purge a rule's letters, in kept:bus/NAME with --rule."
                )
            }
        }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            [try group.cell(readingLettersIn: queue)]
        }

        func run() async throws {
            var places: LetterPlaces = try places()
            if places.walks.count > 1, LetterClient.isRule(places.first.queue) {
                CommandOutput.note("The letters at the owner of the bus stay. Only it can purge them.")
                places.walks.removeFirst()
            }
            let sum = try places.sum("count")
            let account = places.account
            guard sum.free > 0 else {
                try places.warnOfAbsentReason()
                if sum.withheld == 0 { try choice.requireIDs(in: sum) }
                tell([sum.withheldLines.first.map { "left: \($0)" } ?? "There are no such letters."])
                report(["removed": 0, "left": .array(sum.withheldLines.map(JSONValue.string))], of: places)
                return try choice.requireIDs(in: sum)
            }
            tell(sum.lines(account: account, now: .system))
            if !yes {
                guard isatty(STDIN_FILENO) == 1, !json else {
                    throw ValidationError("Nobody can be asked here: add --yes to remove the letters.")
                }
                print("Remove \(ShortText.count(sum.free, "letter")) for ever? [y/N] ", terminator: "")
                fflush(nil)
                guard ["y", "yes"].contains(readLine()?.lowercased()) else { return print("Nothing was removed.") }
            }
            var run = LetterRun(places, total: sum.free)
            try await run.go("purge", showsProgress: !json)
            let left: [String] = run.sum.obstacles(account: account)
            tell(["\(ShortText.count(run.done, "letter")) removed."] + left.map { "left: \($0)" })
            report(["removed": .integer(run.done), "left": .array(left.map(JSONValue.string))], of: places)
            try choice.requireIDs(in: sum)
        }
    }
}
