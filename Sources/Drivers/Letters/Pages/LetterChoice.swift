import EventModel
import Queues
import RuleCatalog
import SansIO

/// Chooses dead letters. A member that is nil chooses all.
public struct LetterChoice: Sendable {
    /// The `ERROR_CODE` is one of these, in any letter case.
    public var reasons: [String]?
    /// The target is one of these: ARNs or names.
    public var targets: [String]?
    /// The rule, schedule, function or MQTT source is one of these: ARNs or names.
    public var rules: [String]?
    /// Only letters that were written at this time or later, by the wall clock.
    package var from: Timestamp?
    /// Only letters that were written before this time, by the wall clock.
    public var before: Timestamp?
    /// Only letters whose target is a bus of this account.
    package var busOwner: AccountID?
    private var ids: Set<MessageID>?
    /// In lower case.
    private var eventIDs: Set<TextKey>?

    /// The most entries of each list in a choice.
    package static let mostIDs: Int = 100

    var isOfAll: Bool {
        reasons == nil && targets == nil && rules == nil && from == nil && before == nil && busOwner == nil && !isByID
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
        for case let list? in [reasons, targets, rules] where !(1...Self.mostIDs).contains(list.count) {
            throw LetterFault(text: "A filter must have 1 to \(Self.mostIDs) values.")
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

    /// Tests all but the event. `names` has the ``names(of:)`` the ARNs that earlier letters had.
    func includes(_ letter: StoredLetter, names: inout [TextKey: [String]]) -> Bool {
        func isNamed(_ arn: String, among wanted: [String]) -> Bool {
            let known: [String] = names[TextKey(arn)] ?? Self.names(of: arn)
            names[TextKey(arn)] = known
            return known.contains(where: wanted.contains)
        }
        if let ids, !ids.contains(letter.content.id) { return false }
        if let from, letter.sentAt < from { return false }
        if let reasons,
            !reasons.contains(where: { Self.isCode(letter.code, $0) || Self.isCode(letter.attributeCode, $0) })
        {
            return false
        }
        if let targets, !isNamed(letter.target, among: targets) { return false }
        if let rules, !isNamed(letter.rule, among: rules) { return false }
        if let busOwner, BusAddress(arn: letter.target)?.account != busOwner { return false }
        return before.map { letter.sentAt < $0 } ?? true
    }

    /// The texts that select a resource: its ARN, its own name, and the forms that `busbar dlq list` prints, such as BUS/RULE and
    /// sqs:QUEUE. The name of its bus or group, its type and its qualifier do not.
    package static func names(of arn: String) -> [String] {
        guard let parsed = ARN(arn) else { return [arn] }
        let parts: [Substring] = parsed.resource.split(maxSplits: 1) { $0 == "/" || $0 == ":" }
        let path: Substring = parts.last ?? ""
        var names: [Substring?] = [arn[...], parsed.resource[...], path, "\(parsed.service):\(path)"]
        switch parts.count == 2 ? parts[0] : "" {
        case "rule":
            names += [path.split(separator: "/").last, path.contains("/") ? nil : "\(BusAddress.defaultName)/\(path)"]
        case "schedule": names.append(path.split(separator: "/").last)
        case "api-destination": names.append(path.split(separator: "/").first)
        case "function", "log-group": names.append(path.split(separator: ":").first)
        default: break
        }
        return names.compactMap { $0.map(String.init) }
    }
}
