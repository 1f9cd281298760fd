/// A place for named, immutable objects. Its methods block, so they must not be called on an event loop. Any thread may call them.
///
/// Nothing depends on conditional writes, which many stores ignore: writers must not use one name for different content. A call that
/// throws may still have had its effect, and every call can be repeated.
package protocol Bucket: Sendable {
    /// Stores an object durably. Readers see all of it or nothing.
    func put(_ name: String, _ content: [UInt8]) throws(BucketFailure)
    /// Nil if the bucket is there and the object is not.
    func get(_ name: String) throws(BucketFailure) -> [UInt8]?
    /// One page of ``list(prefix:after:)``. `continuation` is that of the previous page.
    func page(prefix: String, after: String?, continuation: String?) throws(BucketFailure) -> BucketPage
    /// Succeeds also if the object is missing.
    func delete(_ name: String) throws(BucketFailure)
    /// Throws if this user could not use objects that others have stored, although it can store its own.
    func checkPermissions() throws(BucketFailure)
    /// Ends waits for the network and for retries, now and later, so that the threads that use the bucket can stop.
    func close()
}

extension Bucket {
    /// The objects whose names begin with `prefix` and are greater than `after`, sorted by name.
    ///
    /// The prefix must cover no subfolders. SeaweedFS orders those in its own way, and then omits names after `after` or a page.
    package func list(prefix: String, after: String? = nil) throws(BucketFailure) -> [BucketEntry] {
        var found: [String: BucketEntry] = [:]
        var seen: Set<String> = []
        var continuation: String?
        repeat {
            let page = try page(prefix: prefix, after: after, continuation: continuation)
            for entry in page.entries where entry.name.hasPrefix(prefix) && entry.name > after ?? "" {
                found[entry.name] = entry
            }
            continuation = page.continuation
            if let continuation, !seen.insert(continuation).inserted {
                throw BucketFailure("the listing of '\(prefix)' repeats a page")
            }
        } while continuation != nil
        // Stores that keep objects in directories do not always list them in order.
        return found.values.sorted { $0.name < $1.name }
    }

    package func checkPermissions() throws(BucketFailure) {}

    package func close() {}
}

package struct BucketEntry: Equatable, Sendable {
    package var name: String
    package var size: Int
    /// Whether it has moved to a storage class from which it must be retrieved before it can be read.
    package var isArchived: Bool

    package init(name: String, size: Int, isArchived: Bool = false) {
        self.name = name
        self.size = size
        self.isArchived = isArchived
    }
}

package struct BucketPage: Equatable, Sendable {
    package var entries: [BucketEntry]
    /// Nil on the last page. Others may be empty.
    package var continuation: String?

    package init(entries: [BucketEntry], continuation: String? = nil) {
        (self.entries, self.continuation) = (entries, continuation)
    }
}

/// Why a call has failed. The message never contains a secret.
package struct BucketFailure: Error, Equatable, CustomStringConvertible {
    /// A state of the object, while the bucket itself works.
    package enum Cause: Sendable {
        /// It cannot be read before it is retrieved from its archive.
        case archived
        /// It cannot be deleted before its retention ends.
        case locked
    }

    package let description: String
    /// Whether the bucket is unreachable or overloaded. Otherwise an operator has to act.
    package let isTemporary: Bool
    package let cause: Cause?

    package init(_ description: String, isTemporary: Bool = false, cause: Cause? = nil) {
        self.description = description
        self.isTemporary = isTemporary
        self.cause = cause
    }
}
