import Foundation
import TypedInput

/// Decodes the text of a file: UTF-8, or UTF-16 behind a byte-order mark, as Windows PowerShell writes it.
package enum InputText {
    package static let failure: InputFailure = InputFailure(
        description: "it is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8"
    )

    /// The text without its byte-order mark, and with line feeds as its line ends.
    package static func decode(_ bytes: [UInt8]) throws(InputFailure) -> String {
        let content: [UInt8] = withLineFeeds(try utf8(bytes))
        guard !content.contains(0), let text = String(validating: content, as: UTF8.self) else { throw failure }
        return text
    }

    /// Obeys and removes a byte-order mark. Bytes without one pass unchecked.
    package static func utf8(_ bytes: [UInt8]) throws(InputFailure) -> [UInt8] {
        guard isUTF16(bytes) else { return bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? Array(bytes[3...]) : bytes }
        guard bytes.count.isMultiple(of: 2), let text = String(bytes: bytes, encoding: .utf16) else { throw failure }
        return Array(text.utf8)
    }

    package static func isUTF16(_ bytes: [UInt8]) -> Bool {
        bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF])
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
