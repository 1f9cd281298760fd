/// Converts a text to UTF-8 without a byte-order mark, in pieces of any size. Windows PowerShell writes UTF-16.
///
/// Bytes that are not UTF-16 pass unchecked.
package struct UTF8Converter {
    private enum Encoding {
        case utf8
        case utf16(isBigEndian: Bool)
    }

    /// So many bytes decide about the encoding of a text without a byte-order mark.
    private static let sampleBytes: Int = 16

    private var encoding: Encoding?
    /// The incomplete sample, or a part of a character.
    private var pending: [UInt8] = []

    package init() {}

    /// Converts a whole text.
    package static func convert(_ bytes: [UInt8]) throws(InputFailure) -> [UInt8] {
        var converter: UTF8Converter = UTF8Converter()
        return try converter.convert(bytes, isLast: true)
    }

    /// Returns as much of the text as is complete with these bytes.
    package mutating func convert(_ bytes: [UInt8], isLast: Bool) throws(InputFailure) -> [UInt8] {
        var input: [UInt8] = pending.isEmpty ? bytes : pending + bytes
        pending = []
        if encoding == nil {
            guard isLast || input.count >= Self.sampleBytes else {
                pending = input
                return []
            }
            encoding = try Self.takeEncoding(of: &input)
        }
        guard case .utf16(let isBigEndian)? = encoding else { return input }
        return try decode(input, isBigEndian: isBigEndian, isLast: isLast)
    }

    /// Removes the byte-order mark.
    private static func takeEncoding(of bytes: inout [UInt8]) throws(InputFailure) -> Encoding {
        if bytes.starts(with: [0xFF, 0xFE, 0, 0]) || bytes.starts(with: [0, 0, 0xFE, 0xFF]) {
            throw InputFailure(description: "it is UTF-32; save the file as UTF-8")
        }
        if bytes.starts(with: [0xEF, 0xBB, 0xBF]) {
            bytes.removeFirst(3)
            return .utf8
        }
        if bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) {
            let isBigEndian: Bool = bytes[0] == 0xFE
            bytes.removeFirst(2)
            return .utf16(isBigEndian: isBigEndian)
        }
        // Without a mark, most of the first characters must be ASCII. A random key must not pass for a text.
        let starts: StrideTo<Int> = stride(from: 0, to: min(bytes.count, sampleBytes) - 1, by: 2)
        for isBigEndian: Bool in [false, true] {
            let high: Int = isBigEndian ? 0 : 1
            let isASCII: [Bool] = starts.map { bytes[$0 + high] == 0 && (1..<0x80).contains(bytes[$0 + 1 - high]) }
            if 2 * isASCII.count(where: { $0 }) > isASCII.count { return .utf16(isBigEndian: isBigEndian) }
        }
        return .utf8
    }

    private mutating func decode(_ bytes: [UInt8], isBigEndian: Bool, isLast: Bool) throws(InputFailure) -> [UInt8] {
        let high: Int = isBigEndian ? 0 : 1
        var units: [UInt16] = stride(from: 0, to: bytes.count - 1, by: 2).map { (index: Int) -> UInt16 in
            UInt16(bytes[index + high]) << 8 | UInt16(bytes[index + 1 - high])
        }
        if units.last.map(UTF16.isLeadSurrogate) == true { units.removeLast() }
        pending = Array(bytes[(2 * units.count)...])
        guard !isLast || pending.isEmpty, let text = String(validating: units, as: UTF16.self) else {
            throw InputFailure(description: "it begins as UTF-16, but is truncated or corrupt; save the file as UTF-8")
        }
        return Array(text.utf8)
    }
}
