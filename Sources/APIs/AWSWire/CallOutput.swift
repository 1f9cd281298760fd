import EventModel

/// Lets an operation that carries events or messages have its output written off the shard, and without a tree of values.
package struct CallOutput {
    struct Deferred: Sendable {
        let estimatedBytes: Int
        let hashedBytes: Int
        /// Returns the JSON text.
        let render: @Sendable () -> [UInt8]
    }

    /// Nil if the output is needed on the shard, as for a call from a schedule or another cell.
    var exchange: APIFront.Exchange?

    /// Returns what the operation must pass on as its output. The audit log does not see a deferred output, so it must contain no
    /// refusals. `bytes` estimates its size, and `hashing` is what `build` digests besides.
    package func deferred(bytes: Int, hashing: Int = 0, _ build: @escaping @Sendable () -> JSONObject) -> JSONObject? {
        guard exchange != nil else { return build() }
        return deferred(bytes: bytes, hashing: hashing, text: { JSONValue.object(build()).bytes(capacity: bytes) })
    }

    /// The same for the text of a JSON object, which the other protocols parse.
    package func deferred(bytes: Int, hashing: Int = 0, text: @escaping @Sendable () -> [UInt8]) -> JSONObject? {
        guard let exchange else { return try? JSONValue(parsing: text()).object }
        exchange.deferredOutput = Deferred(estimatedBytes: bytes, hashedBytes: hashing, render: text)
        return nil
    }
}
