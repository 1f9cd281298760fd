import EventModel
import EventPattern
import Router

/// A text that knows which of its parts are names and commands, so that a client can set them apart.
struct Prose: Sendable, Equatable, ExpressibleByStringInterpolation, StringInterpolationProtocol {
    typealias StringInterpolation = Prose

    enum Kind: String, Sendable {
        case plain, name, code, command, quote
    }

    struct Part: Sendable, Equatable {
        var kind: Kind
        var text: String
        /// The resource that a name stands for.
        var arn: String?
    }

    /// None is empty, and no two plain ones are adjacent.
    private(set) var parts: [Part] = []

    var text: String { parts.map(\.text).joined() }

    /// With a full stop at its end.
    var sentence: Prose { text.hasSuffix(".") ? self : self + "." }

    init(stringLiteral text: String) { add(.plain, text) }
    init(stringInterpolation: Prose) { self = stringInterpolation }
    init(literalCapacity: Int, interpolationCount: Int) {}

    static func + (left: Prose, right: Prose) -> Prose { "\(prose: left)\(prose: right)" }
    static func += (left: inout Prose, right: Prose) { left.appendInterpolation(prose: right) }

    private mutating func add(_ kind: Kind, _ text: String, arn: String? = nil) {
        guard !text.isEmpty else { return }
        if kind == .plain, parts.last?.kind == .plain { return parts[parts.count - 1].text += text }
        parts.append(Part(kind: kind, text: text, arn: arn))
    }
}

/// All but the first have labels, so that they do not compile in a `String`.
extension Prose {
    mutating func appendLiteral(_ text: String) { add(.plain, text) }
    mutating func appendInterpolation(_ value: some CustomStringConvertible) { add(.plain, value.description) }
    mutating func appendInterpolation(name: String, of arn: String? = nil) { add(.name, name, arn: arn) }
    mutating func appendInterpolation(code: String) { add(.code, code) }
    mutating func appendInterpolation(command: String) { add(.command, command) }

    mutating func appendInterpolation(prose: Prose) {
        for part in prose.parts { add(part.kind, part.text, arn: part.arn) }
    }

    /// The words of a target, which end a sentence.
    mutating func appendInterpolation(quote: String) {
        add(.quote, quote)
        if !quote.hasSuffix(".") { add(.plain, ".") }
    }

    /// A command of the AWS CLI. Some of its versions call AWS without the option.
    mutating func appendInterpolation(aws arguments: String) {
        add(.command, "aws --endpoint-url \"$AWS_ENDPOINT_URL\" \(arguments)")
    }

    mutating func appendInterpolation(rule: EventStory.RulePart, of arrival: EventStory.Arrival) {
        // The sentences are written for rules.
        if arrival.subscriber != nil, let last = parts.last, last.kind == .plain,
            last.text.lowercased().hasSuffix("rule ")
        {
            parts[parts.count - 1].text =
                last.text.dropLast(5) + (last.text.hasSuffix("Rule ") ? "Subscriber " : "subscriber ")
        }
        add(.name, rule.name, arn: arrival.arn(of: rule))
    }

    /// A target in few words: the kind and the name, with the account of a bus.
    mutating func appendInterpolation(place arn: String) {
        if let bus = BusAddress(arn: arn) {
            return self += "bus \(name: bus.name, of: arn) of account \(name: bus.account.description)"
        }
        guard let parts = ARN(arn) else { return add(.name, arn) }
        guard parts.service != "sqs" else { return self += "queue \(name: parts.resource, of: arn)" }
        add(.name, parts.resource.split(separator: "/").dropFirst().first.map(String.init) ?? parts.resource, arn: arn)
    }

    /// The same text as the failure's description.
    mutating func appendInterpolation(failure: PatternExplanation.Failure) {
        self += "\(code: failure.path) must be "
        add(codes: failure.alternatives, separator: " or ")
        guard !failure.values.isEmpty else { return self += ", but is absent" }
        self += failure.isInOtherElement ? " in the same array element, but is " : ", but is "
        add(codes: failure.values, separator: ", ")
        if failure.furtherValues > 0 { self += " and \(failure.furtherValues) more" }
    }

    private mutating func add(codes: [String], separator: String) {
        for (index, code) in codes.enumerated() { self += "\(index == 0 ? "" : separator)\(code: code)" }
    }
}

extension Prose {
    var json: JSONValue {
        .array(
            parts.map { part in
                var object: JSONObject = ["kind": .string(part.kind.rawValue), "text": .string(part.text)]
                object["arn"] = part.arn.map(JSONValue.string)
                return .object(object)
            }
        )
    }

    /// A text of another cell. Its parts count only if they say the same, and they lead to no resource.
    init(_ text: String, parts: JSONValue?) {
        self = ""
        for part in (parts?.array ?? []).compactMap(\.object) {
            add(part["kind"]?.string.flatMap(Kind.init) ?? .plain, part["text"]?.string ?? "")
        }
        if !self.text.utf8.elementsEqual(text.utf8) { self = "\(text)" }
    }
}
