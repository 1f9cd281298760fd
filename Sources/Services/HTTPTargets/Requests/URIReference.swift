import SansIO

/// Makes a URI reference of any text (RFC 3986 §4.1).
enum URIReference {
    /// Percent-encodes the characters that cannot stand where they are. A valid reference stays as it is.
    static func escaping(_ text: String) -> String {
        var rest: ArraySlice<UInt8> = Array(text.utf8)[...]
        var output: [UInt8] = []
        func take(until ends: String) -> ArraySlice<UInt8> {
            let part: ArraySlice<UInt8> = rest.prefix { !ends.utf8.contains($0) }
            rest = rest.dropFirst(part.count)
            return part
        }
        let first: ArraySlice<UInt8> = rest.prefix { !":/?#".utf8.contains($0) }
        if isScheme(first), rest.dropFirst(first.count).first == UInt8(ascii: ":") {
            output += rest.prefix(first.count + 1)
            rest = rest.dropFirst(first.count + 1)
        } else {
            // A colon in the first segment would end a scheme.
            output += escaped(take(until: "/?#"), keeping: "@")
        }
        if rest.starts(with: "//".utf8), output.isEmpty || output.last == UInt8(ascii: ":") {
            rest = rest.dropFirst(2)
            output += Array("//".utf8) + authority(take(until: "/?#"))
        }
        output += escaped(take(until: "#"), keeping: ":@/?")
        if !rest.isEmpty { output += [UInt8(ascii: "#")] + escaped(rest.dropFirst(), keeping: ":@/?") }
        return String(decoding: output, as: UTF8.self)
    }

    private static func authority(_ text: ArraySlice<UInt8>) -> [UInt8] {
        let hostStart: Int = text.lastIndex(of: UInt8(ascii: "@")).map { $0 + 1 } ?? text.startIndex
        let user: [UInt8] =
            hostStart > text.startIndex ? escaped(text[..<(hostStart - 1)], keeping: ":") + [UInt8(ascii: "@")] : []
        var host: ArraySlice<UInt8> = text[hostStart...]
        if let colon: Int = host.lastIndex(of: UInt8(ascii: ":")), host[(colon + 1)...].allSatisfy(isDigit) {
            host = host[..<colon]
        }
        let isAddress: Bool =
            host.first == UInt8(ascii: "[") && host.last == UInt8(ascii: "]") && host.contains(UInt8(ascii: ":"))
            && host.dropFirst().dropLast().allSatisfy { Hexadecimal.value($0) != nil || ":.".utf8.contains($0) }
        return user + (isAddress ? Array(host) : escaped(host, keeping: "")) + text[host.endIndex...]
    }

    /// Unreserved characters, sub-delimiters and whole escapes always stay.
    private static func escaped(_ text: ArraySlice<UInt8>, keeping others: String) -> [UInt8] {
        var output: [UInt8] = []
        for index: Int in text.indices {
            let byte: UInt8 = text[index]
            let isEscape: Bool =
                byte == UInt8(ascii: "%") && text[(index + 1)...].prefix(2).count { Hexadecimal.value($0) != nil } == 2
            if isLetter(byte) || isDigit(byte) || isEscape || "-._~!$&'()*+,;=".utf8.contains(byte)
                || others.utf8.contains(byte)
            {
                output.append(byte)
            } else {
                output += URLEncoding.escape(byte)
            }
        }
        return output
    }

    private static func isScheme(_ text: ArraySlice<UInt8>) -> Bool {
        text.first.map(isLetter) == true && text.allSatisfy { isLetter($0) || isDigit($0) || "+-.".utf8.contains($0) }
    }

    private static func isLetter(_ byte: UInt8) -> Bool { (0x61...0x7A).contains(byte | 0x20) }

    private static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
}
