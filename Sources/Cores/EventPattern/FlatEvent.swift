import EventModel

/// The part of an event that matching needs: the tokens at the paths that patterns mention (spec: patterns §2.2).
public struct FlatEvent: Sendable {
    /// The kinds of token.
    public enum Kind: UInt8, Sendable {
        /// A string.
        case string
        /// A number.
        case number
        /// `true`
        case `true`
        /// `false`
        case `false`
        /// `null`
        case null
    }

    /// One token.
    struct Entry: Sendable {
        var kind: Kind
        /// Where the token's text is in `storage`. Strings are decoded and have no quotes; other tokens are unchanged.
        var start: Int32
        var end: Int32
        /// The array element that contains the token, if the element is itself a container: an index into `scopes`; 0 for
        /// none.
        var scope: Int32
        /// The next entry of the same path, or -1.
        var next: Int32 = -1
        /// The value of a comparable number; NaN for everything else (spec: patterns §2.6).
        var number = Double.nan
    }

    /// An array element that is itself a container, with tokens inside.
    struct Scope: Sendable {
        /// The scope that contains the array.
        var parent: Int32
        /// The array, as an index into `arrays`.
        var array: Int32
        /// The position in the array.
        var index: Int32
    }

    /// The paths whose tokens are kept.
    public let filter: PathFilter
    /// The event's text, with decoded strings behind it.
    var storage: [UInt8]
    /// The tokens in the order of the text.
    var entries: [Entry] = []
    /// The first and last entry of each path, or -1.
    var heads: [Int32]
    var tails: [Int32]
    /// The array elements that are containers, in the order in which they begin. The first one stands for the whole event.
    var scopes = [Scope(parent: -1, array: -1, index: 0)]
    /// For each array with such elements, the index of the scope after its last one, including inner ones.
    var arrayEnds: [Int32] = []
    /// Whether any token is inside an element of an array of containers.
    var hasScopedEntries = false

    /// Flattens an event.
    ///
    /// The work and the memory are linear in the size of the event.
    ///
    /// - Parameters:
    ///   - event: the event's JSON text, at most 2 GB.
    ///   - filter: the paths to keep.
    /// - Throws: ``JSONError`` when the text is not a JSON object.
    public init(_ event: [UInt8], filter: PathFilter) throws(JSONError) {
        guard event.count < Int(Int32.max) / 4 else { throw JSONError(.tooDeep, at: event.count) }
        self.filter = filter
        storage = event
        heads = [Int32](repeating: -1, count: filter.paths.count)
        tails = heads
        var flattener = EventFlattener(event)
        try flattener.run(into: &self)
    }

    /// One token as a value, for explanations and tests.
    public struct Token: Hashable, Sendable {
        /// What it is.
        public var kind: Kind
        /// Its text. Strings are decoded and have no quotes; other tokens are unchanged.
        public var text: [UInt8]
        /// The array memberships: the index of the element by the number of the array. Arrays are numbered in the order in
        /// which their first containers begin.
        public var memberships: [Int: Int]
    }

    /// The tokens at a path, in the order of the text; none if the filter does not contain the path.
    public func tokens(at path: String) -> [Token] {
        guard let number = filter.number(of: Array(path.utf8)) else { return [] }
        var tokens: [Token] = []
        var index = heads[number]
        while index >= 0 {
            let entry = entries[Int(index)]
            var memberships: [Int: Int] = [:]
            var scope = entry.scope
            while scope > 0 {
                let element = scopes[Int(scope)]
                memberships[Int(element.array)] = Int(element.index)
                scope = element.parent
            }
            let text = Array(storage[Int(entry.start)..<Int(entry.end)])
            tokens.append(Token(kind: entry.kind, text: text, memberships: memberships))
            index = entry.next
        }
        return tokens
    }
}
