import Foundation
import InputFiles

/// Makes UTF-8 of a text that comes in pieces.
package struct DecodedStream {
    /// What is not decoded yet. In UTF-16, it always begins with the byte-order mark.
    private var undecoded: [UInt8] = []
    private var isPlain: Bool = false

    package init() {}

    /// No data means that the text has ended.
    package mutating func decode(_ data: Data) throws(InputFailure) -> [UInt8] {
        guard !isPlain else { return Array(data) }
        undecoded += data
        guard undecoded.count > 2 || data.isEmpty else { return [] }
        isPlain = !InputText.isUTF16(undecoded)
        let end: Int = isPlain || data.isEmpty ? undecoded.count : endOfWholeCharacters
        let bytes: [UInt8] = try InputText.utf8(Array(undecoded[..<end]))
        undecoded.removeSubrange((isPlain ? 0 : 2)..<end)
        return bytes
    }

    /// A piece of UTF-16 may end within a code unit, or behind the first half of a surrogate pair.
    private var endOfWholeCharacters: Int {
        let end: Int = undecoded.count & ~1
        let highByte: UInt8 = undecoded[undecoded[0] == 0xFE ? end - 2 : end - 1]
        return (0xD8...0xDB).contains(highByte) ? end - 2 : end
    }
}
