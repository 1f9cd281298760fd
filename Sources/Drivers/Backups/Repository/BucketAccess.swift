import SansIO

/// Finds out whether this node could keep the backup, without touching it.
package enum BucketAccess {
    static let folder: String = "probes/"

    /// Writes, reads, lists and deletes a small object. `probe` is a random number. It blocks.
    package static func check(_ bucket: any Bucket, probe: UInt64, now: Timestamp) throws(BucketFailure) {
        let name: String = folder + ObjectName.text([now.field, probe])
        let content: [UInt8] = Array(name.utf8)
        try bucket.put(name, content)
        let reading: Result<Bool, BucketFailure> = Result { () throws(BucketFailure) -> Bool in
            guard try bucket.get(name) == content else { return false }
            return try bucket.list(prefix: name).count == 1
        }
        do { try bucket.delete(name) } catch {
            // Pruning removes it when its lock has ended.
            guard error.cause == .locked else { throw error }
        }
        guard try reading.get() else {
            throw BucketFailure("the bucket does not show \(name), which it has just stored")
        }
        try bucket.checkPermissions()
    }

    /// The probes that a lock or a crash has left.
    static func expired(in bucket: any Bucket, before cutoff: Timestamp) throws(BucketFailure) -> [String] {
        try bucket.list(prefix: folder).map(\.name).filter { name in
            ObjectName.fields(of: name, in: folder, count: 2).map { $0[0] < cutoff.field } ?? false
        }
    }
}
