import SansIO

/// The query string of a canonical request (spec: control §2.2): names and values are escaped by RFC 3986, but never
/// twice, and the pairs are in the byte order of the escaped text.
struct CanonicalQuery {
    struct Pair {
        var name: Range<Int>
        var value: Range<Int>
    }

    /// The escaped names and values, one after the other.
    private(set) var text: [UInt8] = []
    private(set) var pairs: [Pair] = []

    /// Reads the query of a request target.
    init(target: String) {
        let target = Array(target.utf8)
        let question = target.firstIndex(of: ASCII.question) ?? target.endIndex
        self.init(query: target[question...].dropFirst())
    }

    init(query: ArraySlice<UInt8>) {
        text.reserveCapacity(query.count + 32)
        for part in query.split(separator: ASCII.ampersand) {
            let equals = part.firstIndex(of: ASCII.equals) ?? part.endIndex
            let name = appendNormalised(part[..<equals])
            let value = appendNormalised(part[equals...].dropFirst())
            pairs.append(Pair(name: name, value: value))
        }
        let text = text
        pairs.sort { left, right in
            if text[left.name] != text[right.name] {
                return text[left.name].lexicographicallyPrecedes(text[right.name])
            }
            return text[left.value].lexicographicallyPrecedes(text[right.value])
        }
    }

    /// The decoded value of the first pair with this name, or nil.
    func value(_ name: String) -> [UInt8]? {
        for pair in pairs where name.hasBytes(text.span.extracting(pair.name)) {
            return PercentEncoding.decode(text[pair.value])
        }
        return nil
    }

    /// Appends the canonical form. It does not contain the signature of a presigned request.
    func append(to out: inout [UInt8]) {
        var isFirst = true
        for pair in pairs where !"X-Amz-Signature".hasBytes(text.span.extracting(pair.name)) {
            if !isFirst { out.append(ASCII.ampersand) }
            isFirst = false
            out.append(contentsOf: text[pair.name])
            out.append(ASCII.equals)
            out.append(contentsOf: text[pair.value])
        }
    }

    /// Copies unreserved bytes and escapes all others in upper case. `+` is a plus sign, not a space.
    private mutating func appendNormalised(_ part: ArraySlice<UInt8>) -> Range<Int> {
        let start = text.count
        for byte in PercentEncoding.decode(part) {
            if isUnreserved(byte) {
                text.append(byte)
            } else {
                appendEscaped(byte, to: &text)
            }
        }
        return start..<text.count
    }
}
