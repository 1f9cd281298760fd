/// Compresses bytes with the help of earlier ones that both sides know: a library in production. It belongs to one shard, and
/// remembers nothing between calls.
public protocol PrefixCompressionPort: AnyObject {
    /// The compressed bytes, which may refer to `prefix`; nil if that fails.
    func compress(_ bytes: [UInt8], after prefix: [UInt8]) -> [UInt8]?

    /// Exactly `count` bytes, or nil. The input may be anything, and no more memory than for `count` bytes is allocated.
    func expand(_ bytes: ArraySlice<UInt8>, count: Int, after prefix: [UInt8]) -> [UInt8]?
}
