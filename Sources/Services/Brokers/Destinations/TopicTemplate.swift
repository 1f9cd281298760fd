import Delivery
import EventModel
import EventTransform
import MQTT
import Router
import SansIO

/// The topic of a destination: text with paths in braces, such as `shop/{$.detail.shop}/command`.
///
/// A value stays within one level, unless its path is written as `{levels:$.detail.room}`. Failures name the path but never its
/// value, because `destination show` is not under the event's key.
package struct TopicTemplate {
    package struct Fault: Error, Equatable {
        package let message: String
    }

    /// The topic for one event.
    struct Topic {
        var text: String = ""
        /// Why it must not go to RabbitMQ, if the broker's dialect is not known yet.
        var failureAtRabbitMQ: DeliveryFailure?
    }

    private struct Placeholder {
        let path: InputPath
        let allowsLevels: Bool

        func failure(_ reason: String) -> DeliveryFailure {
            .permanent("INVALID_PARAMETER", "The topic cannot be built: the value of \(path) \(reason).")
        }
    }

    private enum Part {
        case text(String)
        case value(Placeholder)
    }

    /// The limit for a template and for a topic.
    package static let maximumBytes: Int = 1_024
    private static let maximumPaths: Int = 16
    private static let levelsPrefix: String = "levels:"
    private static let levelsHint: String = "Only {levels:PATH} may have several levels"

    package let text: String
    private var parts: [Part] = []
    private var paths: InputPathSet?

    package init(_ text: String) throws(Fault) {
        self.text = text
        guard (1...Self.maximumBytes).contains(text.utf8.count) else {
            throw Fault(message: "The topic must have between 1 and \(Self.maximumBytes) bytes.")
        }
        guard text.utf8.first != UInt8(ascii: "$") else {
            throw Fault(message: "The topic cannot begin with $. Write a path in braces, such as {$.detail.shop}.")
        }
        var (rest, found) = (text.utf8[...], [InputPath]())
        while !rest.isEmpty {
            let constant = rest.prefix { $0 != UInt8(ascii: "{") }
            parts.append(.text(try Self.constant(String(Substring(constant)))))
            rest = rest[constant.endIndex...]
            guard !rest.isEmpty else { break }
            let end: String.Index = try Self.closingBrace(in: rest)
            let inner: Substring.UTF8View = rest[..<end].dropFirst()
            let placeholder: Placeholder = try Self.placeholder(inner)
            parts.append(.value(placeholder))
            found.append(placeholder.path)
            rest = rest[end...].dropFirst()
        }
        guard found.count <= Self.maximumPaths else {
            throw Fault(message: "The topic can have at most \(Self.maximumPaths) paths.")
        }
        if !found.isEmpty { paths = InputPathSet(found) }
    }

    /// A brace within the quoted name of a path closes nothing.
    private static func closingBrace(in text: Substring.UTF8View) throws(Fault) -> String.Index {
        var quote: UInt8?
        var isEscaped: Bool = false
        for index in text.indices {
            let byte: UInt8 = text[index]
            if isEscaped {
                isEscaped = false
            } else if quote != nil {
                isEscaped = byte == UInt8(ascii: "\\")
                if byte == quote { quote = nil }
            } else if byte == UInt8(ascii: "'") || byte == UInt8(ascii: "\"") {
                quote = byte
            } else if byte == UInt8(ascii: "}") {
                return index
            }
        }
        throw Fault(
            message: quote == nil ? "The topic has a { without a }." : "A path in the topic has an unclosed quote."
        )
    }

    private static func placeholder(_ inner: Substring.UTF8View) throws(Fault) -> Placeholder {
        let allowsLevels: Bool = inner.starts(with: levelsPrefix.utf8)
        let text: String = String(Substring(inner.dropFirst(allowsLevels ? levelsPrefix.utf8.count : 0)))
        let fault: Fault = Fault(
            message: "{\(Substring(inner))} in the topic is not a path to one value, such as {$.detail.shop}"
                + "\(InputPath.advice(for: text))."
        )
        let path: InputPath
        do { path = try InputPath(text) } catch { throw fault }
        guard !path.selectsList, !path.steps.isEmpty else { throw fault }
        return Placeholder(path: path, allowsLevels: allowsLevels)
    }

    /// The memory of the compiled paths.
    var footprint: Int {
        parts.reduce(0) { if case .value(let value) = $1 { $0 + 512 * value.path.steps.count } else { $0 + 64 } }
    }

    /// The topic for a JSON document, which is read once.
    func topic(
        for document: @autoclosure () -> EventDocument,
        at dialect: MQTTDialect,
        work: @autoclosure () -> WorkBudget
    )
        throws(DeliveryFailure) -> Topic
    {
        guard let paths else { return Topic(text: text) }
        let work = work()
        // An escape of JSON takes up to six bytes for one.
        guard var selections = paths.evaluate(document(), maximumBytes: 8 * Self.maximumBytes, work: work)?[...] else {
            throw work.isExhausted ? .costlyInput : Self.tooLong
        }
        var topic: Topic = Topic()
        for part in parts {
            switch part {
            case .text(let text): topic.text += text
            case .value(let placeholder):
                let value: String = try Self.value(selections.popFirst() ?? [], of: placeholder)
                if let failure = Self.failure(of: value, in: placeholder, at: dialect) { throw failure }
                // Brokers reserve these topics, such as $SYS.
                if topic.text.isEmpty, value.utf8.first == UInt8(ascii: "$") {
                    throw placeholder.failure("begins with $")
                }
                if dialect == .auto, topic.failureAtRabbitMQ == nil {
                    topic.failureAtRabbitMQ = Self.failure(of: value, in: placeholder, at: .rabbitmq)
                }
                topic.text += value
            }
        }
        guard topic.text.utf8.count <= Self.maximumBytes else { throw Self.tooLong }
        return topic
    }

    private static var tooLong: DeliveryFailure {
        .permanent("INVALID_PARAMETER", "The topic for this event exceeds \(maximumBytes) bytes.")
    }

    private static func constant(_ text: String) throws(Fault) -> String {
        guard let scalar = text.unicodeScalars.first(where: { $0 == "}" || isForbidden($0) }) else { return text }
        throw Fault(
            message: scalar == "}" ? "The topic has a } without a {." : "The topic cannot contain \(name(scalar))."
        )
    }

    private static func value(_ selection: [UInt8], of placeholder: Placeholder) throws(DeliveryFailure) -> String {
        let value: String
        switch selection.first {
        case nil: throw placeholder.failure("is missing")
        case UInt8(ascii: "{") where selection.count == 2: throw placeholder.failure("is missing")
        case UInt8(ascii: "{"), UInt8(ascii: "["): throw placeholder.failure("is not a string, a number or a Boolean")
        case UInt8(ascii: "\""):
            guard let text = (try? JSONValue(parsing: selection))?.string else {
                throw placeholder.failure("is not valid Unicode")
            }
            value = text
        default: value = String(decoding: selection, as: UTF8.self)
        }
        guard !value.isEmpty else { throw placeholder.failure("is empty") }
        if let scalar = value.unicodeScalars.first(where: isForbidden) {
            throw placeholder.failure("contains \(name(scalar))")
        }
        return value
    }

    /// Why a broker of this dialect would find other levels in a value than the template allows, or a wildcard.
    private static func failure(of value: String, in placeholder: Placeholder, at dialect: MQTTDialect)
        -> DeliveryFailure?
    {
        var isLevelEmpty: Bool = true
        for byte in value.utf8 {
            let isSeparator: Bool = byte == UInt8(ascii: "/") || dialect == .rabbitmq && byte == UInt8(ascii: ".")
            switch (Unicode.Scalar(byte), dialect) {
            case ("/", _) where !placeholder.allowsLevels: return placeholder.failure("contains a /. \(levelsHint)")
            case (".", .rabbitmq) where !placeholder.allowsLevels:
                return placeholder.failure("contains a dot, which RabbitMQ turns into a /. \(levelsHint)")
            case ("*", .rabbitmq): return placeholder.failure("contains *, which is a wildcard of RabbitMQ")
            case ("*", .nats), (">", .nats): return placeholder.failure("contains * or >, the wildcards of NATS")
            case (" ", .nats): return placeholder.failure("contains a space, which NATS refuses")
            default: break
            }
            if isSeparator, isLevelEmpty { return placeholder.failure("has an empty level") }
            isLevelEmpty = isSeparator
        }
        return isLevelEmpty ? placeholder.failure("has an empty level") : nil
    }

    /// Brokers close the connection for these, which would fail other events too. U+FFFD stands for any broken escape of JSON.
    private static func isForbidden(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0...0x1F, 0x23, 0x2B, 0x7F...0x9F, 0xFDD0...0xFDEF, 0xFFFD: true
        default: scalar.value & 0xFFFE == 0xFFFE
        }
    }

    private static func name(_ scalar: Unicode.Scalar) -> String {
        switch scalar {
        case "+", "#": "the wildcard \(scalar)"
        default: "a control character or invalid Unicode"
        }
    }
}
