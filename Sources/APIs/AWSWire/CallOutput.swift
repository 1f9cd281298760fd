import EventModel

/// Lets an operation that carries events or messages have its output built off the shard.
package struct CallOutput {
    struct Deferred: Sendable {
        let estimatedBytes: Int
        let hashedBytes: Int
        let build: @Sendable () -> JSONObject
    }

    /// Nil if the output is needed on the shard, as for a call from a schedule or another cell.
    var exchange: APIFront.Exchange?

    /// Returns what the operation must pass on as its output. The audit log does not see a deferred output, so it must contain no
    /// refusals. `bytes` estimates its size, and `hashing` is what `build` digests besides.
    package func deferred(bytes: Int, hashing: Int = 0, _ build: @escaping @Sendable () -> JSONObject) -> JSONObject? {
        guard let exchange else { return build() }
        exchange.deferredOutput = Deferred(estimatedBytes: bytes, hashedBytes: hashing, build: build)
        return nil
    }
}
