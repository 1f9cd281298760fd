import SansIO

/// Tells the keys of a map, such as IDs, dates and addresses, from the names of fields. It hides nothing reliably.
package enum DataKeys {
    private static let longestName: Int = 64

    /// A name such as `detail.codes.200` as a shape has it: `detail.codes.*`.
    package static func collapsing(_ name: TextKey) -> TextKey {
        let keys: [String] = name.text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            .map { String(decoding: $0, as: UTF8.self) }
        return TextKey(keys.map { looksLikeData($0) ? "*" : $0 }.joined(separator: "."))
    }

    static func looksLikeData(_ key: String) -> Bool {
        let bytes: String.UTF8View = key.utf8
        var (digits, letters, hexLetters, runs): (Int, Int, Int, Int) = (0, 0, 0, 0)
        var wasDigit: Bool = false
        for (index, byte) in bytes.enumerated() {
            let isDigit: Bool = (0x30...0x39).contains(byte)
            if isDigit { (digits, runs) = (digits + 1, runs + (wasDigit ? 0 : 1)) }
            if (0x61...0x7A).contains(byte | 0x20) || byte >= 0x80 { letters += 1 }
            if (0x61...0x66).contains(byte | 0x20) { hexLetters += 1 }
            if byte == UInt8(ascii: "@"), index > 0, bytes.contains(UInt8(ascii: ".")) { return true }
            wasDigit = isDigit
        }
        guard bytes.count <= longestName else { return true }
        guard digits > 0 else { return false }
        // Names have few digits, as in `address2`, `sha256` and `iso8601`.
        let isNumbered: Bool = digits >= 3 && bytes.contains(UInt8(ascii: "-")) && wasDigit
        return letters == 0 || digits >= 5 || runs >= 4 || isNumbered || letters == hexLetters && digits + letters >= 8
    }
}
