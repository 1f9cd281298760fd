import Foundation
import NodeSettings
import SansIO

extension BucketSettings {
    /// Runs ``BucketAccess/check(_:probe:now:)`` on a thread of its own, because a file server that is gone blocks it for good.
    package func checkAccess(completion: @escaping @Sendable (BucketFailure?) -> Void) {
        Thread.detach(named: "busbar-access") { [self] in
            do throws(BucketFailure) {
                let bucket: any Bucket = try open(attempts: 3)
                defer { bucket.close() }
                try BucketAccess.check(bucket, probe: .random(in: .min ... .max), now: .system)
                completion(nil)
            } catch {
                completion(error)
            }
        }
    }
}
