/// The known corruption of a member's store, in every role.
package protocol IntegrityPort: AnyObject {
    var isCorrupt: Bool { get }
    /// Whether the store would lose events if it recovered its journal now.
    var hasCorruptJournal: Bool { get }
    /// Whether the store may skip unreadable events, because no other member has them.
    var acceptsLoss: Bool { get set }
    /// Whether the store may still lack parts of entries that it had before this process. A scrub does not take those for corruption.
    var isReplaying: Bool { get set }
}
