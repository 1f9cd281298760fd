import SansIO

extension [UInt8] {
    /// Where a text next begins. It takes at most `count` times `needle.count` steps.
    func position(of needle: [UInt8], from start: Int) -> Int? {
        precondition(!needle.isEmpty)
        let end: Int = count - needle.count + 1
        var index: Int = start
        while index < end {
            index = span.end(at: needle[0], in: index..<end)
            guard index < end else { return nil }
            var matched: Int = 1
            while matched < needle.count, self[index + matched] == needle[matched] { matched += 1 }
            if matched == needle.count { return index }
            index += 1
        }
        return nil
    }

    func text(in range: Range<Int>) -> String { String(decoding: self[range], as: UTF8.self) }
}

extension String {
    /// Without the spaces and tabs at both ends.
    var withoutBlanks: String {
        let bytes: [UInt8] = Array(utf8)
        let isFilled: (UInt8) -> Bool = { $0 != UInt8(ascii: " ") && $0 != UInt8(ascii: "\t") }
        guard let first = bytes.firstIndex(where: isFilled), let last = bytes.lastIndex(where: isFilled) else {
            return ""
        }
        return bytes.text(in: first..<last + 1)
    }
}
