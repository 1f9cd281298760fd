import EventModel
import EventPattern
import Router
import SansIO

/// The filter criteria of a mapping or a pipe (spec: pipes §4). A message passes if any pattern matches, or if there is none.
package struct MessageFilter: Sendable {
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

    private static let maximumValuesOnShard: Int = 100_000
    private static let maximumPatterns: Int = 5
    private static let maximumCharacters: Int = 4_096
    private static let reasonCharacters: Int = 120

    /// Whether the patterns are under a tenant's key, so that no reason may quote them.
    package var isEncrypted: Bool = false
    /// The memory of the compiled patterns.
    package let footprint: Int
    /// The bytes of the patterns. Filtering takes up to their product with the bytes of a message.
    let textBytes: Int
    private let set: PatternSet

    /// Why PutRule would refuse one of the patterns. Stored filters need not pass this check.
    package var refusal: String? { self.set.patterns.lazy.compactMap { PatternExpansion($0).refusal }.first }

    /// The steps of compiling: for each byte of the patterns and of their full paths, and for each field of a branch.
    package var compilingSteps: Int {
        let fields: Int = set.patterns.flatMap(\.branches).reduce(0) { $0 + $1.conditions.count }
        let pathBytes: Int = set.patterns.flatMap(\.paths).reduce(0) { $0 + $1.count }
        return 256 * textBytes + 32 * pathBytes + 64 * fields
    }

    /// Compiles patterns that were accepted before.
    package init(patterns texts: [String]) throws(Fault) { try self.init(texts, mode: .stored, work: .unlimited) }

    /// Checks and compiles the patterns of a call.
    package init(newPatterns texts: [String], work: WorkBudget) throws(Fault) {
        try self.init(texts, mode: .new, work: work)
    }

    private init(_ texts: [String], mode: Pattern.Mode, work: WorkBudget) throws(Fault) {
        var patterns: [Pattern] = []
        guard texts.count <= Self.maximumPatterns else {
            throw Fault(message: "There can be at most \(Self.maximumPatterns) filters.")
        }
        for (number, text) in zip(1..., texts) {
            guard text.unicodeScalars.count <= Self.maximumCharacters else {
                throw Fault(message: "Filter \(number) has more than \(Self.maximumCharacters) characters.")
            }
            do throws(PatternError) {
                patterns.append(try Pattern.parse(text, mode: mode, work: work))
            } catch {
                throw Fault(message: "Invalid filter pattern definition. Filter \(number): \(error.reason)")
            }
        }
        set = PatternSet(patterns)
        textBytes = texts.reduce(0) { $0 + $1.utf8.count }
        footprint = zip(patterns, texts).reduce(0) { $0 + PatternExpansion.footprint(of: $1.0, text: $1.1) }
    }

    /// Whether reading a message would take too long for the shard, whatever the patterns. Commas estimate the number of its values.
    func hasManyValuesToRead(in message: PolledMessage) -> Bool {
        guard !set.patterns.isEmpty, message.encoded.count > 2 * Self.maximumValuesOnShard else { return false }
        return message.encoded.count { $0 == UInt8(ascii: ",") } > Self.maximumValuesOnShard
    }

    /// The steps that a message may take beside the shard.
    func extendedLimit(for message: PolledMessage) -> Int {
        WorkBudget.matchingLimit(eventBytes: message.encoded.count) * set.patterns.count
    }

    func verdict(on message: PolledMessage, work: WorkBudget) -> Verdict {
        guard !set.patterns.isEmpty else { return .passes }
        let spliced = Self.recordWithJSONBody(of: message)
        guard let record = try? set.flatten(spliced ?? message.encoded, work: work) else { return .undecided }
        if set.patterns.indices.contains(where: { set.matches($0, record, work: work) == true }) { return .passes }
        guard !work.isExhausted else { return .undecided }
        guard !isEncrypted else { return .removed(reason: "it matches none of the encrypted patterns") }
        let demands = set.patterns.map { pattern -> String in
            guard let failure = pattern.explain(record, branches: 1, work: work)?.branches.first?.failure else {
                return "no match"
            }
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
