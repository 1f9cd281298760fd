import EventModel
import ServiceKit

/// A change of a record that a service keeps in the catalog, because it must be written atomically with rules or target
/// revisions. Independent resources belong in a `ResourceTable`.
///
/// ``Catalog/register(_:)`` adds a type of record, and ``CatalogDelta/record(_:)`` writes one.
public protocol CatalogRecord: Sendable {
    /// The beginning of all keys in the store, with a trailing slash.
    static var prefix: String { get }
    /// What a restore to an earlier time does with the rows. The module lists the type among its `StoredTable`s.
    static var restoration: Restoration { get }

    /// Decodes a stored record; nil if it is malformed.
    init?(path: [String], object: JSONObject)

    /// The components of the key after the prefix. For a record with an owner, they begin with region and account.
    var path: [String] { get }
    /// The stored value; nil removes the record.
    var value: JSONValue? { get }
    /// The account that the record counts for; nil if it belongs to the node.
    var owner: AccountID? { get }
    /// The format that the log of a cell needs for this value, because earlier releases would misread it.
    var minimumLogFormat: UInt8 { get }

    /// Applies the change in memory, once it is durable.
    func apply(to state: inout CatalogState)
}

extension CatalogRecord {
    /// Every release reads the record.
    public var minimumLogFormat: UInt8 { 0 }
    package var key: String { Self.prefix + path.joined(separator: "/") }
}

extension StoredTable {
    package init(inCatalog record: any CatalogRecord.Type) { self.init(record.prefix, record.restoration) }
}

/// The in-memory form of a service's records. The catalog has one value of each such type.
package protocol CatalogSection {
    /// Creates an empty section.
    init()
}
