import EventModel

/// Tells which of many event patterns an event matches, in one pass over the event.
///
/// This is the type to begin with. Each pattern has a name, which is what ``matching(_:)-(String)`` returns:
///
/// ```swift
/// var matcher = PatternMatcher()
/// try matcher.add(#"{"detail": {"amount": [{"numeric": [">=", 100]}]}}"#, as: "large")
/// try matcher.matching(#"{"detail": {"amount": 120}}"#)   // ["large"]
/// ```
///
/// A matcher is a value that any number of threads can use. For the least time for an event, use ``RuleMatcher``, which takes
/// numbers instead of names, trusts that an event is valid JSON, and keeps its working memory in a ``MatchScratch`` of the caller.
public struct PatternMatcher: Sendable {
    private var matcher = RuleMatcher()
    private var names: [UInt32: String] = [:]
    private var numbers: [String: UInt32] = [:]
    private var lastNumber: UInt32 = 0
    private let scratch = SharedMatchScratch()

    /// Creates a matcher without patterns.
    public init() {}

    /// The number of patterns.
    public var count: Int { numbers.count }

    /// Adds a pattern.
    ///
    /// - Parameters:
    ///   - pattern: the pattern's JSON text, as EventBridge's PutRule takes it.
    ///   - name: the name of the pattern. If another pattern has this name, it is replaced.
    /// - Throws: ``PatternError``, with the words of EventBridge, if the pattern is not valid.
    public mutating func add(_ pattern: String, as name: String) throws(PatternError) {
        let parsed = try Pattern.parse(pattern)
        let number = numbers[name] ?? lastNumber + 1
        lastNumber = max(lastNumber, number)
        (numbers[name], names[number]) = (number, name)
        matcher.add(number, parsed)
    }

    /// Removes a pattern.
    ///
    /// - Parameter name: the name that it was added with.
    /// - Returns: whether there was such a pattern.
    @discardableResult public mutating func remove(_ name: String) -> Bool {
        guard let number = numbers.removeValue(forKey: name) else { return false }
        names[number] = nil
        return matcher.remove(number)
    }

    /// Finds the patterns that an event matches.
    ///
    /// - Parameter event: the event's JSON text. Members that no pattern mentions can be missing.
    /// - Returns: their names, in the order in which these were added.
    /// - Throws: `JSONError`, with the place of the fault, if the text is not a JSON object.
    public func matching(_ event: String) throws(JSONError) -> [String] {
        try matching(Array(event.utf8))
    }

    /// Finds the patterns that an event matches.
    ///
    /// - Parameter event: the event's JSON text as UTF-8.
    /// - Returns: their names, in the order in which these were added.
    /// - Throws: `JSONError`, with the place of the fault, if the text is not a JSON object.
    public func matching(_ event: [UInt8]) throws(JSONError) -> [String] {
        var reader = JSONReader(event)
        let first = try reader.next()
        guard first.kind == .objectStart else { throw JSONError(.unexpectedCharacter, at: first.start) }
        while try reader.next().kind != .end {}
        return (scratch.matching(event, matcher) ?? []).compactMap { names[$0] }
    }
}
