import AdminAPI
import ArgumentParser
import EventModel
import Glibc
import NodeSettings
import NodeSupport
import Router

extension DeadLetterCommand {
    struct Redrive: LetterCommand {
        static let scope: CommandScope = .account
        static let configuration = CommandConfiguration(
            abstract: "Send letters to their targets again, or to another bus or queue.",
            discussion: scope.help(
                """
                Each event goes only to the target that failed, with its current ARN, input, role and retry policy. A \
                letter leaves the queue once its delivery is durable, and returns if that fails. The exit status is 1 \
                if selected letters remain. With --to, each letter is your own PutEvents or SendMessage call; an operator \
                acts as the root of the queue's account.
                """
            )
        )

        @Argument(
            help: "The dead-letter queue's name, ARN or URL, or the name of your subscription."
        )
        var queue: String
        @OptionGroup var choice: LetterOptions
        @Option(help: "The name, ARN or URL of a bus or queue that gets the letters instead of their targets.")
        var to: String?
        @Option(help: "With --to and a bus: the source of the new events.")
        var source: String?
        @Option(help: "With --to and a bus: their detail type.")
        var detailType: String?
        @Option(help: "With --to and a queue: the message group. A FIFO queue needs one.")
        var messageGroup: String?
        @Option(help: "Maximum letters per second.")
        var rate: Int?
        @Flag(help: "Only tell what would happen.")
        var dryRun = false
        @Flag(help: "Print the result as a JSON object.")
        var json: Bool = false
        @OptionGroup var node: AdminOptions
        @OptionGroup var tenant: TenantOptions

        func validate() throws {
            if let rate, rate < 1 { throw ValidationError("--rate takes a number of letters from 1 on.") }
            if to == nil, source != nil || detailType != nil || messageGroup != nil {
                throw ValidationError("--source, --detail-type and --message-group need --to.")
            }
        }

        var groupOutput: GroupOutput { json ? .lines : .text }

        func cells(in group: LocalGroup) throws -> [GroupCell] {
            guard to == nil else { return [try group.cell(readingLettersIn: queue)] }
            let senders: [GroupCell] = try group.cells(withLettersIn: queue, isComplete: true)
            guard choice.isByID, senders.count > 1 else { return senders }
            // The command would fail at each cell that has none of the letters.
            let answers: GroupAnswers<Int> = group.ask {
                try LetterWalk(.admin($0.client()), queue, choice).sum("plan").free
            }
            let idle: [String] = answers.found.filter { $0.value == 0 }.map(\.cell.name)
            let holders: [GroupCell] = senders.filter { !idle.contains($0.name) }
            return holders.isEmpty ? senders : holders
        }

        func run() async throws {
            var places: LetterPlaces = try places()
            var peeked: Set<String> = []
            for (index, var walk) in places.walks.enumerated() {
                peeked.formUnion(try walk.resolveEvents()?.found ?? [])
                walk.choice.source = source
                walk.choice.detailType = detailType
                walk.choice.messageGroup = messageGroup
                walk.choice.to = try to.map { try destination($0, walk) }
                places.walks[index] = walk
            }
            let account = places.account
            var plan = try places.sum("plan")
            guard plan.free + plan.held + plan.received + plan.withheld > 0 else {
                try places.warnOfAbsentReason()
                try choice.requireIDs(in: plan)
                tell(["There are no such letters."] + places.lines(onOthers: plan.others))
                return report(result(planned: 0, sent: 0, left: []), of: places)
            }
            let place: String = to ?? (plan.free == 1 ? "its target again" : "their targets again")
            tell(plan.lines(account: account, now: .system))
            tell(["\(ShortText.count(plan.free, "letter")) \(dryRun ? "would go" : "will go") to \(place)."])
            tell(places.lines(onOthers: plan.others))
            if dryRun, to != nil { tell(["Its policies, limits and rules are checked when the letters are sent."]) }
            var run = LetterRun(places, total: plan.free, rate: rate)
            let sends: Bool = !dryRun && plan.free > 0
            if sends {
                try await run.go(to == nil ? "redrive" : "send", showsProgress: !json)
                let advice: String = to == nil ? " One that fails again comes back to the queue." : ""
                tell(["\(ShortText.count(run.done, "letter")) sent.\(advice)"])
            }
            let obstacles: [String] = (sends ? run.sum : plan).obstacles(account: account)
            report(result(planned: plan.free, sent: run.done, left: obstacles), of: places)
            plan.found.formUnion(peeked)
            try end(obstacles, plan)
        }

        /// A name stands for a bus or a queue in the account and region of the letters. A plan tells whether it exists.
        private func destination(_ text: String, _ walk: LetterWalk) throws -> String {
            guard !text.contains(":"), !LetterClient.isRule(walk.queue), let origin = ARN(walk.queue) else {
                return walk.arn(ifURL: text)
            }
            let (start, place) = ("arn:\(ARN.partition(of: origin.region))", "\(origin.region):\(origin.account)")
            var candidates: [String] = []
            if source == nil, detailType == nil { candidates.append("\(start):sqs:\(place):\(text)") }
            if messageGroup == nil { candidates.append("\(start):events:\(place):event-bus/\(text)") }
            let existing: [String] = try candidates.filter { arn in
                var probe: LetterWalk = walk
                probe.choice.to = arn
                do { _ = try probe.page("plan", after: nil, limit: 1) } catch {
                    guard "\(error)".contains("\(arn) does not exist") else { throw error }
                    return false
                }
                return true
            }
            return try NameChoice.one("bus or queue", named: text, among: existing) { _ in text }
        }

        private func result(planned: Int, sent: Int, left: [String]) -> JSONObject {
            ["planned": .integer(planned), "sent": .integer(sent), "left": .array(left.map(JSONValue.string))]
        }

        private func end(_ obstacles: [String], _ selected: LetterSum) throws {
            tell(obstacles.map { "stays: \($0)" })
            try choice.requireIDs(in: selected)
            guard !obstacles.isEmpty else { return }
            let isSuspended: Bool = obstacles.contains(where: SuspensionNotice.isMentioned)
            if isSuspended { tell(["Redrive these letters after `busbar tenant resume`."]) }
            if to == nil, !obstacles.allSatisfy(SuspensionNotice.isMentioned) {
                tell(["If a target is gone for good, use --to or `busbar dlq export`."])
            }
            throw ExitCode(1)
        }
    }
}

/// Does something to all letters that were chosen, and shows how far it is.
struct LetterRun {
    private let walks: [LetterWalk]
    private let total: Int
    private let rate: Int?
    private(set) var done = 0
    /// The letters that were looked at.
    private(set) var sum = LetterSum()
    private var told: String?

    init(_ places: LetterPlaces, total: Int, rate: Int? = nil) {
        walks = places.walks
        self.total = total
        self.rate = rate
    }

    mutating func go(_ action: String, showsProgress: Bool) async throws {
        var progress = ReplayProgress(isTerminal: showsProgress && isatty(STDOUT_FILENO) == 1)
        var cursor: JSONValue?
        let clock = ContinuousClock()
        let start = clock.now
        // A tenth of a second's worth at a time, because a whole one would come in one piece.
        let limit = rate.map { min(100, max(1, $0 / 10)) } ?? 100
        if showsProgress { progress.show(try view(nil)) }
        var rest: ArraySlice<LetterWalk> = walks[...]
        while let walk = rest.first {
            let page: JSONObject
            do {
                page = try walk.page(action, after: cursor, limit: limit)
            } catch let failure where failure is AdminClient.Failure || failure is SignedCalls.Failure {
                progress.end()
                let rest = "\(ShortText.count(done, "letter")) done before that. Run the command again for the rest"
                throw AdminClient.Failure(description: "\(failure). \(rest)")
            }
            done += page["done"]?.integer ?? 0
            sum.add(page)
            cursor = page["cursor"]
            let reason = page["wait"]?.string
            if showsProgress { progress.show(try view(reason)) }
            tell(reason, unless: progress.isTerminal)
            if page["isLast"]?.bool != false, reason == nil {
                (rest, cursor) = (rest.dropFirst(), nil)
                continue
            }
            let due = rate.map { start + .milliseconds(done * 1_000 / $0) } ?? start
            let next = reason == nil ? due : max(due, clock.now + .milliseconds(200))
            if next > clock.now { try await clock.sleep(until: next) }
        }
        progress.end()
    }

    private func view(_ reason: String?) throws -> ReplayView {
        try .with {
            ($0.percent, $0.events) = (total == 0 ? 100 : min(100, done * 100 / total), done)
            $0.reason = reason.map { "Waiting: \(ShortText.cut($0, to: 120))" }
        }
    }

    /// Tells once why the command waits, where no bar shows it.
    private mutating func tell(_ reason: String?, unless isTerminal: Bool) {
        guard !isTerminal, let reason, told == nil else { return }
        told = reason
        StandardStreams.say("waiting: \(ShortText.cut(reason, to: 500))")
    }
}

extension LetterWalk {
    /// What to do with the messages of the queue that are no letters of rules or schedules.
    func lines(onOthers count: Int) -> [String] {
        guard count > 0, !isKept else { return [] }
        let move: String = "aws --endpoint-url \"$AWS_ENDPOINT_URL\" sqs start-message-move-task --source-arn \(queue)"
        return [
            "The queue has \(ShortText.count(count, "message")) from elsewhere, which `aws sqs receive-message` shows.",
            "  From a function's DeadLetterConfig: the body is the event. Invoke the function with it, then delete the message.",
            "  From a queue whose RedrivePolicy names this one: `\(move)` moves them back.",
        ]
    }
}
