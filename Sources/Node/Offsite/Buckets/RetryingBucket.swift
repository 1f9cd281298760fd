import Foundation
import RetryControl

/// Repeats calls that have failed temporarily, after waits that grow and have jitter. A listing goes on at the page that failed.
package final class RetryingBucket: Bucket {
    private let bucket: any Bucket
    private let attempts: Int
    private let backoff: RetryBackoff
    /// Waiting for it ends at ``close()``.
    private let closed: DispatchSemaphore = DispatchSemaphore(value: 0)

    package init(
        _ bucket: any Bucket,
        attempts: Int,
        backoff: RetryBackoff = RetryBackoff(base: .milliseconds(200), cap: .seconds(10))
    ) {
        (self.bucket, self.attempts, self.backoff) = (bucket, attempts, backoff)
    }

    package func put(_ name: String, _ content: [UInt8]) throws(BucketFailure) {
        try retry { () throws(BucketFailure) in try bucket.put(name, content) }
    }

    package func get(_ name: String) throws(BucketFailure) -> [UInt8]? {
        try retry { () throws(BucketFailure) in try bucket.get(name) }
    }

    package func page(prefix: String, after: String?, continuation: String?) throws(BucketFailure) -> BucketPage {
        try retry { () throws(BucketFailure) in
            try bucket.page(prefix: prefix, after: after, continuation: continuation)
        }
    }

    package func delete(_ name: String) throws(BucketFailure) {
        try retry { () throws(BucketFailure) in try bucket.delete(name) }
    }

    package func checkPermissions() throws(BucketFailure) {
        try retry { () throws(BucketFailure) in try bucket.checkPermissions() }
    }

    package func close() {
        closed.signal()
        bucket.close()
    }

    private func retry<Value>(_ call: () throws(BucketFailure) -> Value) throws(BucketFailure) -> Value {
        var (attempt, random): (Int, SystemRandomNumberGenerator) = (1, SystemRandomNumberGenerator())
        while true {
            do { return try call() } catch {
                guard error.isTemporary, attempt < attempts else { throw error }
                let delay = backoff.delay(beforeRetry: attempt, using: &random)
                if closed.wait(timeout: .now() + delay / .seconds(1)) == .success {
                    // For the next thread that waits.
                    closed.signal()
                    throw error
                }
                attempt += 1
            }
        }
    }
}
