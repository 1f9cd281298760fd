import EventModel
import StorePorts

/// The value of a row in a ``ResourceTable``.
package protocol ResourceRecord {
    static var kind: ResourceKey.Kind { get }
    /// What a restore to an earlier time does with the rows. The module lists the type among its ``StoredTable``s.
    static var restoration: Restoration { get }
    /// The plural noun for messages to operators.
    static var pluralName: String { get }
    /// Raise this when an earlier release would misread the record: cells of that release then refuse the account.
    static var format: UInt8 { get }
    /// See ``ConfigurationChange/minimumFormat``.
    static var minimumLogFormat: UInt8 { get }
    /// The same for one record, where only some need more than their kind.
    var minimumLogFormat: UInt8 { get }
    /// The fields of ``object`` that hold the result of ``ResourceTable/seal(_:for:)``. A move seals them again with the
    /// key of the receiving cell.
    static var sealedFields: [String] { get }
    /// Whether the record takes the place of a resource that is being deleted. It is then stored at the memory limit too.
    static var replacesResource: Bool { get }

    /// Decodes the stored form, of this format or an earlier one.
    init?(_ object: JSONObject)
    /// The stored form.
    var object: JSONObject { get }
    /// The memory of what the record compiles when it is decoded.
    var compiledBytes: Int { get }
}

extension ResourceRecord {
    package static var format: UInt8 { 1 }
    package static var minimumLogFormat: UInt8 { 0 }
    package var minimumLogFormat: UInt8 { Self.minimumLogFormat }
    package static var sealedFields: [String] { [] }
    package static var replacesResource: Bool { false }
    package var compiledBytes: Int { 0 }
}

/// A record with tags. The table stores them in the field `tags`.
package protocol TaggedRecord: ResourceRecord {
    static var maximumTags: Int { get }
    var tags: [Tag] { get set }
}

/// Why a ``ResourceTable`` refuses a change.
package enum ResourceError: Error, Equatable {
    case notFound(ResourceKey)
    /// The account has as many resources in the region as it may have.
    case quotaExceeded
    case tooManyTags
    /// The record or the account exceeds a limit in bytes; the message for the client.
    case tooLarge(String)
    /// The record would not load again.
    case undecodable
    case noSealingKey
    case store(StoreError)
}

/// The error type of a service, in which a table reports its refusals.
package protocol ResourceFailure: Error {
    init(_ error: ResourceError)
}

extension ResourceError: ResourceFailure {
    package init(_ error: ResourceError) { self = error }
}
