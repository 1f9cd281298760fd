/// Passes on reads and listings, and refuses everything else.
package struct ReadOnlyBucket: Bucket {
    private let bucket: any Bucket

    package init(_ bucket: any Bucket) { self.bucket = bucket }

    package func put(_ name: String, _ content: [UInt8]) throws(BucketFailure) {
        throw BucketFailure("\(name) is not stored, because the bucket is open only for reading")
    }

    package func get(_ name: String) throws(BucketFailure) -> [UInt8]? { try bucket.get(name) }

    package func page(prefix: String, after: String?, continuation: String?) throws(BucketFailure) -> BucketPage {
        try bucket.page(prefix: prefix, after: after, continuation: continuation)
    }

    package func delete(_ name: String) throws(BucketFailure) {
        throw BucketFailure("\(name) is not deleted, because the bucket is open only for reading")
    }

    package func close() { bucket.close() }
}
