import EventModel
import Queues
import RuleCatalog
import SansIO

/// Chooses dead letters. A member that is nil chooses all.
public struct LetterChoice: Sendable {
    /// The `ERROR_CODE`, in any letter case.
    public var reason: String?
    /// The target: its ARN, or a name in it.
    public var target: String?
    /// The rule or schedule: its ARN, or a name in it.
    public var rule: String?
    /// Only letters that were written at this time or later, by the wall clock.
    package var from: Timestamp?
    /// Only letters that were written before this time, by the wall clock.
    public var before: Timestamp?
    /// Only letters whose target is a bus of this account.
    package var busOwner: AccountID?
    private var ids: Set<MessageID>?
    /// In lower case.
    private var eventIDs: Set<TextKey>?

    /// The most IDs of letters, and of events, in one choice.
    package static let mostIDs: Int = 100

    var isOfAll: Bool {
        reason == nil && target == nil && rule == nil && from == nil && before == nil && busOwner == nil && !isByID
    }

    var isByID: Bool { ids != nil || eventIDs != nil }
    /// Whether the choice reads events, so that its result tells something of them.
    package var isByEvent: Bool { eventIDs != nil }

    /// Creates a choice of all letters.
    public init() {}

    /// Narrows the choice to some letters, to those of some events, and to a period. An empty list never stands for all.
    package mutating func select(ids: [String]?, eventIDs: [String]?, from: Timestamp?) throws(LetterFault) {
        for case let list? in [ids, eventIDs] where !(1...Self.mostIDs).contains(list.count) {
            throw LetterFault(text: "A list of IDs must have 1 to \(Self.mostIDs) entries.")
        }
        if eventIDs?.contains(where: { !(1...EventHeading.longest).contains($0.utf8.count) }) == true {
            throw LetterFault(text: "The ID of an event has 1 to \(EventHeading.longest) bytes.")
        }
        let letters: [MessageID]? = ids?.compactMap { MessageID($0) }
        guard letters?.count == ids?.count else {
            throw LetterFault(text: "The ID of a letter looks like 5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00.")
        }
        if let from, let before, from >= before { throw LetterFault(text: "The period must begin before it ends.") }
        self.ids = letters.map { Set($0) }
        self.eventIDs = eventIDs.map { list in Set(list.map { TextKey($0.lowercased()) }) }
        self.from = from
    }

    /// Ask this only about a letter that the caller may read.
    func includesEvent(of letter: StoredLetter) -> Bool {
        guard let eventIDs else { return true }
        return letter.heading.map { eventIDs.contains(TextKey($0.id.lowercased())) } ?? false
    }

    /// The IDs by which a letter was chosen, in lower case.
    func ids(of letter: StoredLetter) -> [String] {
        let own: String? = ids == nil ? nil : letter.content.id.description
        let event: String? = eventIDs == nil ? nil : letter.heading?.id.lowercased()
        return [own, event].compactMap { $0 }
    }

    private static func isCode(_ code: String?, _ wanted: String) -> Bool { code?.lowercased() == wanted.lowercased() }

    /// Tests all but the event.
    func includes(_ letter: StoredLetter) -> Bool {
        if let ids, !ids.contains(letter.content.id) { return false }
        if let from, letter.sentAt < from { return false }
        if let reason, !Self.isCode(letter.code, reason), !Self.isCode(letter.attributeCode, reason) { return false }
        if let target, !Self.isNamed(letter.target, target) { return false }
        if let rule, !Self.isNamed(letter.rule, rule) { return false }
        if let busOwner, BusAddress(arn: letter.target)?.account != busOwner { return false }
        return before.map { letter.sentAt < $0 } ?? true
    }

    private static func isNamed(_ arn: String, _ name: String) -> Bool {
        if arn == name { return true }
        guard let parsed = ARN(arn) else { return false }
        let resource: String = parsed.resource
        // The forms that `busbar dlq list` prints, such as BUS/RULE and sqs:QUEUE.
        let path: Substring = resource.split(maxSplits: 1) { $0 == "/" || $0 == ":" }.last ?? ""
        if name == path || name == "\(parsed.service):\(path)" { return true }
        return resource == name || resource.split(whereSeparator: { $0 == "/" || $0 == ":" }).contains { $0 == name }
    }
}
