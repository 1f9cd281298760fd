import Authorization
import Delivery
import EventModel
import Queues
import RuleCatalog
import SansIO
import StorePorts

/// What to do with some dead letters of a queue. Whoever asks goes on with the next page.
public struct LetterRequest: Sendable {
    /// What happens to the letters that were chosen.
    public enum Action: String, Sendable {
        /// They are counted.
        case count
        /// They are shown.
        case peek
        /// It is told what ``redrive`` would do.
        case plan
        /// They go to their targets again.
        case redrive
        /// They are removed.
        case purge
        /// They are shown with all that they contain.
        case export
        /// They go to another bus or queue.
        case send

        /// Whether letters leave their queue.
        package var isChange: Bool { self == .redrive || self == .purge || self == .send }
        /// Whether the events are shown or sent, which needs their key. Counting and purging do not.
        package var usesEvents: Bool { self != .count && self != .purge }

        /// Whether the letters are only looked at.
        package var isView: Bool { self == .count || self == .peek || self == .export }
    }

    /// The queue.
    public var queue: QueueKey
    /// What happens to the letters.
    public var action: Action
    /// Which letters.
    public var choice = LetterChoice()
    /// Where the former page ended; nil for the first.
    public var after: MessageKey?
    /// Only letters with a lower key, so that those that come back meanwhile are left alone; nil for all.
    public var before: MessageKey?
    /// The most letters that something happens to.
    public var limit: Int
    /// For a tenant, its account: the letters of other accounts' rules count as ordinary messages.
    package var owner: AccountID?

    /// Whether the page needs the keys of its letters.
    package var usesEvents: Bool { action.usesEvents || choice.isByEvent }

    /// The messages that are read for the page. With a choice, many may be left out.
    package var mostRead: Int { action == .count || action == .plan || !choice.isOfAll ? 200 : limit }

    /// Creates a request for the first page.
    public init(_ action: Action, of queue: QueueKey, limit: Int = 100) {
        self.queue = queue
        self.action = action
        self.limit = limit
    }
}

/// Where a letter would go, by the present definition of its target.
public struct LetterRoute {
    /// The ARN of the rule or schedule.
    package let source: String
    /// What policies see as `aws:SourceArn`: the rule, or the group of the schedule.
    package let sourceARN: String
    package let target: String
    /// The IAM action of the delivery; nil if the target has no single one.
    package let action: String?
    package let role: String?
    /// The event of one letter for a bus. Such a route is checked after the one for all letters of its target.
    package var event: CausedEvents?

    package init(source: String, sourceARN: String, target: String, action: String?, role: String?) {
        self.source = source
        self.sourceARN = sourceARN
        self.target = target
        self.action = action
        self.role = role
    }
}

/// Dead letters with the same reason, rule and target.
public struct LetterGroup: Sendable, Equatable {
    /// The `ERROR_CODE`.
    public var reason: String
    /// The ARN of the target.
    public var target: String
    /// The ARN of the rule or schedule.
    public var rule: String
    /// Why the letters cannot be redriven; nil when they can, or when nobody asked.
    public var obstacle: String?
    /// How many.
    public var count = 0
    /// When the first one was written.
    public var oldest: Timestamp
}

/// What has become of some dead letters of a queue.
public struct LetterPage: Sendable {
    package typealias Completion = (Result<LetterPage, LetterFault>) -> Void

    /// The letters that were chosen, by reason, target and rule.
    public var groups: [LetterGroup] {
        var groups: [LetterGroup] = []
        var places: [[TextKey?]: Int] = [:]
        for one in chosen.lazy.map(\.group) {
            let texts: [String?] = [one.reason, one.target, one.rule, one.obstacle]
            let common: [TextKey?] = texts.map { text in text.map { TextKey($0) } }
            if let place = places[common] {
                groups[place].count += 1
                groups[place].oldest = min(groups[place].oldest, one.oldest)
            } else {
                places[common] = groups.count
                groups.append(one)
            }
        }
        return groups
    }
    /// The letters, if they are to be shown.
    public var letters: [StoredLetter] = []
    /// Letters that were redriven or removed.
    public var done = 0
    /// Letters that were left because a consumer has received them.
    public var received: Int { skipped.values.count { $0 == .received } }
    /// Messages that are no dead letters of deliveries.
    public var others: Int { skipped.values.count { $0 == .other } }
    /// Letters that the caller may not read.
    package var withheld: Int { skipped.values.count { $0 == .withheld } }
    /// Why the next page has to wait.
    public var wait: String?
    /// The last failure of the target for which it waits.
    package var waitFailure: DeliveryFailure?
    /// The bus of that target's rule.
    package var waitBus: BusAddress?
    /// Where the next page begins.
    public var cursor: MessageKey?
    /// For a queue of another cell, a key that is higher than that of every letter so far.
    public var end: MessageKey?
    /// Whether there is nothing behind the cursor.
    public var isLast = false

    /// Whether the letters are shown with all that they contain.
    package var isExport: Bool = false
    /// The IDs of the choice that the page's letters have. Letters that are shown have their own.
    package var found: [String] = []
    var skipped: [MessageKey: Skip] = [:]
    private var chosen: [Chosen] = []

    enum Skip {
        case received
        case other
        case withheld
    }

    private struct Chosen {
        let key: MessageKey
        let group: LetterGroup
    }

    package mutating func add(_ letter: StoredLetter, obstacle: String? = nil) {
        let group: LetterGroup = LetterGroup(
            reason: letter.code,
            target: letter.target,
            rule: letter.rule,
            obstacle: obstacle,
            count: 1,
            oldest: letter.sentAt
        )
        chosen.append(Chosen(key: letter.key, group: group))
    }

    /// Lets the next page begin with a letter. That page counts the later ones that stay.
    mutating func rewind(to key: MessageKey, cursor: MessageKey?) {
        chosen.removeAll { $0.key > key && $0.group.obstacle != nil }
        skipped = skipped.filter { $0.key < key }
        self.cursor = cursor
        isLast = false
    }
}

/// Why nothing could be done with dead letters, for a person.
public struct LetterFault: Error, Sendable, Equatable {
    /// What is wrong.
    public var text: String

    package init(text: String) { self.text = text }
}
