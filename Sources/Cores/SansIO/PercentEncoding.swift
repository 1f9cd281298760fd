/// Percent-encoded bytes (RFC 3986 §2.1).
public enum PercentEncoding {
    /// Resolves `%XX`. Invalid escapes stay as they are.
    ///
    /// - Parameters:
    ///   - bytes: the encoded bytes.
    ///   - plusIsSpace: true in forms, where a plus stands for a space.
    /// - Returns: the decoded bytes.
    public static func decode(_ bytes: ArraySlice<UInt8>, plusIsSpace: Bool = false) -> [UInt8] {
        var decoded: [UInt8] = []
        decoded.reserveCapacity(bytes.count)
        var index = bytes.startIndex
        while index < bytes.endIndex {
            let byte = bytes[index]
            index += 1
            if byte == UInt8(ascii: "%"), bytes.endIndex - index >= 2, let high = Hexadecimal.value(bytes[index]),
                let low = Hexadecimal.value(bytes[index + 1])
            {
                decoded.append(high << 4 | low)
                index += 2
            } else {
                decoded.append(plusIsSpace && byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
            }
        }
        return decoded
    }
}
