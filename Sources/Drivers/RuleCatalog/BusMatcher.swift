import EventModel
import EventPattern
import SansIO
import Synchronization

/// The compiled rules of a bus; an immutable snapshot that a rule change replaces.
///
/// Disabled rules get no events. They are compiled too, so that excerpts have what they read.
///
/// A changed copy shares all other rules with the original, so its cost does not depend on the number of rules.
public struct BusMatcher: Sendable {
    /// A class, so that a match does not copy the rule.
    private final class CompiledRule: Sendable {
        let name: String
        let pattern: String
        let isEnabled: Bool
        let targets: [UInt64]
        /// The mark of the rule, as a list that outcomes can share.
        let marks: [RuleMark]

        init(_ rule: Rule, pattern: String, marks: [RuleMark]) {
            name = rule.name
            self.pattern = pattern
            isEnabled = rule.state != .disabled
            targets = rule.targets.map(\.key)
            self.marks = marks
        }
    }

    /// Identifies a rule for those who count its matches, faster than its name does.
    package final class RuleMark: Sendable, Equatable {
        package let rule: String
        /// In milliseconds of the steady clock; zero before the first.
        fileprivate let lastMatch: Atomic<Int64> = Atomic(0)

        init(_ rule: String) {
            self.rule = rule
        }

        package func noteMatch(at time: Timestamp) { lastMatch.store(time.milliseconds, ordering: .relaxed) }

        package static func == (left: RuleMark, right: RuleMark) -> Bool { left === right }
    }

    /// By the rules' numbers in `matcher`; nil where a rule was removed.
    private var rules: [CompiledRule?] = []
    private var numbers: [String: UInt32] = [:]
    private var free: [UInt32] = []
    private var matcher = RuleMatcher()
    /// All matchers share the working memory, because the buses of a node match one after the other.
    private let scratch: SharedMatchScratch

    /// The names of the rules whose patterns name the ``NoticeSource``, including disabled ones.
    package private(set) var noticeRules: Set<String> = []
    /// The names of the rules with a target that another account has put.
    package private(set) var subscribedRules: Set<String> = []

    static let empty = BusMatcher()

    /// Whether any rule could match an event.
    package var hasRules: Bool { matcher.count > 0 }

    private init() {
        scratch = SharedMatchScratch()
    }

    /// Adds a rule or replaces the one of the same name. A rule without a pattern matches no events.
    mutating func put(_ rule: Rule) {
        defer {
            let isSubscribed: Bool = rule.targets.contains {
                $0.subscription != nil || $0.author != nil || $0.isSubscribed
            }
            if isSubscribed, numbers[rule.name] != nil {
                subscribedRules.insert(rule.name)
            } else {
                subscribedRules.remove(rule.name)
            }
        }
        // Most changes concern only the targets.
        if let text = rule.pattern, let number = numbers[rule.name].map(Int.init), let former = rules[number],
            former.pattern.utf8.elementsEqual(text.utf8)
        {
            rules[number] = CompiledRule(rule, pattern: former.pattern, marks: former.marks)
            return
        }
        remove(rule.name)
        guard let text = rule.pattern, let pattern = try? Pattern.parse(text, mode: .stored, work: .unlimited) else {
            return
        }
        let compiled = CompiledRule(rule, pattern: text, marks: [RuleMark(rule.name)])
        let number = free.popLast() ?? UInt32(rules.count)
        if Int(number) == rules.count { rules.append(compiled) } else { rules[Int(number)] = compiled }
        numbers[rule.name] = number
        matcher.add(number, pattern)
        if NoticeSource.isNamed(by: pattern) { noticeRules.insert(rule.name) }
    }

    mutating func remove(_ name: String) {
        guard let number = numbers.removeValue(forKey: name) else { return }
        matcher.remove(number)
        noticeRules.remove(name)
        subscribedRules.remove(name)
        rules[Int(number)] = nil
        free.append(number)
    }

    /// When one of the ``subscribedRules`` has last matched with its present pattern in this process, by the steady clock.
    package func lastMatch(of name: String) -> Timestamp? {
        let time: Int64? = numbers[name].flatMap { rules[Int($0)]?.marks.first?.lastMatch.load(ordering: .relaxed) }
        return time.flatMap { $0 == 0 ? nil : Timestamp(milliseconds: $0) }
    }

    package struct Outcome: Equatable {
        package var matchedRules = 0
        /// The keys of the matching rules' targets. Each occurs once, because a target revision belongs to one rule.
        package var targets: [UInt64] = []
        /// The marks of the rules whose patterns match.
        package var marks: [RuleMark] = []
        /// A target of the rule that only its schedule triggers.
        package var scheduled: UInt64?
        /// False if the event cannot be read or takes too many comparisons. No rule matches it then, but it
        /// must not count as unmatched.
        package var isReadable = true

        /// Adds a rule with these targets that its schedule triggers. Its pattern may have matched the event already.
        package mutating func trigger(_ scheduled: [UInt64]) {
            let missing = scheduled.filter { !targets.contains($0) }
            guard !missing.isEmpty || scheduled.isEmpty else { return }
            matchedRules += 1
            targets += missing
            self.scheduled = missing.first
        }
    }

    /// A matcher with one rule of an account, which has this pattern and no targets.
    package init(pattern: String, of account: AccountID) {
        self.init()
        var rule = Rule(name: "", createdBy: account)
        rule.pattern = pattern
        put(rule)
    }

    /// Matches the event that begins at `start`.
    ///
    /// - Parameters:
    ///   - bytes: contain the event.
    ///   - start: where it begins.
    ///   - names: the rules that may match; nil for all.
    ///   - work: the budget of the call or step.
    /// - Returns: the rules that match, and their targets.
    package func match(_ bytes: [UInt8], from start: Int = 0, only names: Set<String>? = nil, work: WorkBudget)
        -> Outcome
    {
        guard matcher.count > 0 else { return Outcome() }
        return outcome(of: matching(bytes, from: start, work), only: names)
    }

    /// The same, and writes an excerpt of the event with what the rules read.
    package func match(
        _ bytes: [UInt8],
        from start: Int,
        only names: Set<String>?,
        excerpt: inout EventExcerpt,
        work: WorkBudget
    ) -> Outcome {
        guard matcher.count > 0 else {
            excerpt.write(beginningOf: bytes[start...])
            return Outcome()
        }
        let matching = work.matching(eventBytes: bytes.count - start, rules: rules.count) {
            scratch.matching(bytes, from: start, matcher, excerpt: &excerpt, work: $0)
        }
        return outcome(of: matching, only: names)
    }

    private func matching(_ bytes: [UInt8], from start: Int, _ work: WorkBudget) -> [UInt32]? {
        work.matching(eventBytes: bytes.count - start, rules: rules.count) {
            scratch.matching(bytes, from: start, matcher, work: $0)
        }
    }

    private func outcome(of matching: [UInt32]?, only names: Set<String>?) -> Outcome {
        var outcome = Outcome()
        guard let matching else {
            outcome.isReadable = false
            return outcome
        }
        for number in matching {
            guard let rule = rules[Int(number)], rule.isEnabled, names?.contains(rule.name) ?? true else { continue }
            outcome.matchedRules += 1
            // Most events match one rule and then share its lists.
            if outcome.marks.isEmpty {
                (outcome.targets, outcome.marks) = (rule.targets, rule.marks)
            } else {
                outcome.targets.append(contentsOf: rule.targets)
                outcome.marks.append(contentsOf: rule.marks)
            }
        }
        return outcome
    }

    /// The rules that match the event that begins at `start`, with the keys of their targets; nil if the event cannot be read.
    package func rules(
        matching bytes: [UInt8],
        from start: Int,
        only names: Set<String>?,
        work: WorkBudget
    ) -> [(name: String, targets: [UInt64])]? {
        guard matcher.count > 0 else { return [] }
        return matching(bytes, from: start, work)?.compactMap { number in
            guard let rule = rules[Int(number)], rule.isEnabled, names?.contains(rule.name) ?? true else { return nil }
            return (rule.name, rule.targets)
        }
    }
}
