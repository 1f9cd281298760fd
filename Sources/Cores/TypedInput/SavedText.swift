/// Decodes texts as editors and shells save them.
package enum SavedText {
    /// The text of UTF-8 or UTF-16, without a byte-order mark, and with line feeds as its line ends.
    package static func decode(_ bytes: [UInt8]) throws(InputFailure) -> String {
        let content: [UInt8] = withLineFeeds(try UTF8Converter.convert(bytes))
        let isBinary: Bool = content.contains(0)
        if !isBinary, let text = String(validating: content, as: UTF8.self) { return text }
        if let format = BinaryFormat(of: bytes) { throw InputFailure(description: format.advice()) }
        guard !isBinary else {
            throw InputFailure(description: "it is a binary file: name a text file in UTF-8 or UTF-16")
        }
        let cause: String = "is not UTF-8, but probably Latin-1; save the file as UTF-8"
        throw InputFailure(description: "line \(firstInvalidLine(of: content)) \(cause)")
    }

    private static func firstInvalidLine(of bytes: [UInt8]) -> Int {
        var line: Int = 1
        var decoder: UTF8 = UTF8()
        var input: IndexingIterator<[UInt8]> = bytes.makeIterator()
        while case .scalarValue(let scalar) = decoder.decode(&input) {
            if scalar == "\n" { line += 1 }
        }
        return line
    }

    private static func withLineFeeds(_ bytes: [UInt8]) -> [UInt8] {
        guard bytes.contains(0x0D) else { return bytes }
        var output: [UInt8] = []
        output.reserveCapacity(bytes.count)
        var previous: UInt8 = 0
        for byte in bytes {
            if byte != 0x0A || previous != 0x0D { output.append(byte == 0x0D ? 0x0A : byte) }
            previous = byte
        }
        return output
    }
}
