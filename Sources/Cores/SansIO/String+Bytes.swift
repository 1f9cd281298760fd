extension String {
    /// Compares bytes, like `utf8.starts(with:)`, but several times as fast. `hasPrefix` compares by canonical equivalence.
    @inlinable
    package func hasBytePrefix(_ prefix: String) -> Bool {
        let (bytes, expected) = (utf8.span, prefix.utf8.span)
        guard bytes.count >= expected.count else { return false }
        for index in expected.indices where bytes[index] != expected[index] { return false }
        return true
    }
}
