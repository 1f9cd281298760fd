import EventModel
import EventPattern

/// The filter criteria of a mapping or a pipe (spec: pipes §4). A message passes if any pattern matches, or if there is none.
package struct MessageFilter {
    package struct Fault: Error, Equatable {
        package let message: String
    }

    enum Verdict: Equatable {
        case passes
        /// The reason quotes the patterns, and never the message.
        case removed(reason: String)
        /// Matching exceeded its work limit. Such a message must not be deleted.
        case undecided
    }

    private static let maximumPatterns: Int = 5
    private static let maximumCharacters: Int = 4_096
    private static let reasonCharacters: Int = 120

    /// Whether the patterns are under a tenant's key, so that no reason may quote them.
    package var isEncrypted: Bool = false
    private var patterns: [Pattern] = []

    package init(patterns texts: [String]) throws(Fault) {
        guard texts.count <= Self.maximumPatterns else {
            throw Fault(message: "There can be at most \(Self.maximumPatterns) filters.")
        }
        for (number, text) in zip(1..., texts) {
            guard text.unicodeScalars.count <= Self.maximumCharacters else {
                throw Fault(message: "Filter \(number) has more than \(Self.maximumCharacters) characters.")
            }
            do throws(PatternError) {
                patterns.append(try Pattern.parse(text))
            } catch {
                throw Fault(message: "Invalid filter pattern definition. Filter \(number): \(error.reason)")
            }
        }
    }

    func verdict(on message: PolledMessage) -> Verdict {
        guard !patterns.isEmpty else { return .passes }
        let spliced = Self.recordWithJSONBody(of: message)
        let record = spliced ?? message.encoded
        var isUndecided = false
        for pattern in patterns {
            let matches = try? pattern.matchesWithLimitedWork(record)
            if matches == true { return .passes }
            if matches == nil { isUndecided = true }
        }
        guard !isUndecided else { return .undecided }
        guard !isEncrypted else { return .removed(reason: "it matches none of the encrypted patterns") }
        let demands = patterns.map { pattern -> String in
            guard let failure = (try? pattern.explain(record))?.branches.first?.failure else { return "no match" }
            let demand = "\(failure.path) must be \(failure.alternatives.joined(separator: " or "))"
            let isText = spliced == nil && failure.path.hasPrefix("body.")
            let absence = isText ? ", but the body is not JSON" : ", but is absent"
            return String(demand.unicodeScalars.prefix(Self.reasonCharacters)) + (failure.values.isEmpty ? absence : "")
        }
        return .removed(reason: demands.joined(separator: "; or "))
    }

    /// ``PolledMessage/parsedRecord`` as JSON, without building a tree of the body; nil if the body stays a string.
    private static func recordWithJSONBody(of message: PolledMessage) -> [UInt8]? {
        let body = Array(message.body.utf8)
        guard let first = body.first(where: { $0 > 0x20 }), "{[".utf8.contains(first) else { return nil }
        var reader = JSONReader(body, maximumDepth: Quotas.maximumJSONDepth - 1)
        do throws(JSONError) {
            try reader.skip(reader.next())
        } catch {
            return nil
        }
        guard body[reader.position...].allSatisfy(" \t\r\n".utf8.contains) else { return nil }
        var others = message.record
        others["body"] = nil
        var record = JSONValue.object(others).bytes
        record.removeLast()
        record += #","body":"#.utf8
        record += body
        record.append(UInt8(ascii: "}"))
        return record
    }
}
