/// Many rules compiled into one structure, matched in one pass over an event's bytes.
///
/// A matcher is a value: a copy is a snapshot that does not change with the original. Copies share everything that did not
/// change, so the cost of publishing a copy after a change does not depend on the number of rules. Any number of threads
/// can use the same matcher, each with its own ``MatchScratch``. They take no locks and count no references.
///
/// It decides like ``Pattern/matches(_:)-(FlatEvent)``.
///
/// How it works: every comparison in the rules is an *atom*. It is stored once for each path, and found by the hashes of
/// the path's parts and of the token, whatever the number of rules. Each branch of a rule waits only for the atoms of its
/// most selective condition. When one of them fires, the branch becomes a candidate. At the end of the event, its other
/// conditions are checked against the atoms that fired. If several fields of a branch are below an array with several
/// containers, the search for consistent memberships decides (spec: patterns §2.4).
public struct RuleMatcher: Sendable {
    var storage: MatcherStorage
    /// Whether matching fails, as for a text that is not JSON, when an event takes too many comparisons. For rules and events
    /// that are not trusted.
    public var limitsWork: Bool = false

    /// A matcher without rules.
    public init() {
        storage = MatcherStorage()
    }

    /// The number of rules.
    public var count: Int { storage.count }

    /// Adds a rule.
    ///
    /// - Parameters:
    ///   - rule: the number of the rule. If another rule has this number, it is replaced.
    ///   - pattern: the rule's pattern.
    public mutating func add(_ rule: UInt32, _ pattern: Pattern) {
        own()
        if storage.recipe(of: rule) != nil { storage.remove(rule) }
        storage.add(rule, pattern)
    }

    /// Removes a rule.
    ///
    /// - Parameter rule: its number.
    /// - Returns: whether there was such a rule.
    @discardableResult public mutating func remove(_ rule: UInt32) -> Bool {
        guard storage.recipe(of: rule) != nil else { return false }
        own()
        storage.remove(rule)
        return true
    }

    /// Returns a matcher with an added or replaced rule.
    public func adding(_ rule: UInt32, _ pattern: Pattern) -> RuleMatcher {
        var copy = self
        copy.add(rule, pattern)
        return copy
    }

    /// Returns a matcher without a rule.
    public func removing(_ rule: UInt32) -> RuleMatcher {
        var copy = self
        copy.remove(rule)
        return copy
    }

    private mutating func own() {
        if !isKnownUniquelyReferenced(&storage) { storage = MatcherStorage(copying: storage) }
    }
}

/// The roots of a matcher. ``RuleMatcher`` ensures that it does not change while it is shared.
final class MatcherStorage: @unchecked Sendable {
    /// The node of the whole event.
    var root: Block?
    /// A map from the numbers of rules to their recipes.
    var rules: Block?
    /// The branches that must be checked for every event.
    var always = ItemList()
    var count = 0
    private var lastID: UInt64 = 0

    init() {
        root = PathNode.make(id: 0)
    }

    init(copying other: MatcherStorage) {
        root = other.root
        rules = other.rules
        always = other.always
        count = other.count
        lastID = other.lastID
        if let root { Blocks.retain(root) }
        if let rules { Blocks.retain(rules) }
        always.visitReferences(Blocks.retain)
    }

    deinit {
        if let root { Blocks.release(root) }
        if let rules { Blocks.release(rules) }
        always.visitReferences(Blocks.release)
    }

    func newID() -> UInt64 {
        lastID += 1
        return lastID
    }

    /// The recipe of a rule.
    func recipe(of rule: UInt32) -> Block? {
        withKey(of: rule) { key in MatcherMap.find(rules, key).flatMap { MapEntry.at($0).pointee.child } }
    }

    /// The pattern of a rule that may need the search for array memberships.
    func pattern(of rule: UInt32) -> Pattern? {
        recipe(of: rule).flatMap { RecipeBlock.at($0).pointee.pattern?.takeUnretainedValue().pattern }
    }

    func withKey<Result>(of rule: UInt32, _ body: (MapKey) -> Result) -> Result {
        var writer = KeyWriter()
        writer.append(rule)
        return AtomKey(kind: .rule, bytes: writer.bytes).withKey(body)
    }
}
