import COpenSSL
import SansIO

/// Base64, URLs and hashes. All of them work on the UTF-8 of a string.
enum EncodingFunctions {
    private static var unreserved: Text { Text("-_.!~*'()") }
    private static var reserved: Text { Text(";/?:@&=+$,#") }

    static var all: [Builtin] {
        [
            Builtin("base64encode", "s-") { call in
                try call.text(0).map { try call.heap.string(Base64.encode(Array($0.buffer))) } ?? .nothing
            },
            Builtin("base64decode", "s-", base64Decode),
            Builtin("encodeUrl", "s-") { try encode($0, keeping: reserved) },
            Builtin("encodeUrlComponent", "s-") { try encode($0, keeping: Text("")) },
            Builtin("decodeUrl", "s-") { try decode($0, keeping: reserved) },
            Builtin("decodeUrlComponent", "s-") { try decode($0, keeping: Text("")) },
            Builtin("hash", "s-s", hash),
        ]
    }

    /// Accepts the alphabet for URLs, white space and missing padding.
    private static func base64Decode(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        try call.heap.charge(characters: text.count * 3)
        var digits: [UInt8] = text.buffer.filter { $0 > 0x20 }.map {
            $0 == UInt8(ascii: "-") ? UInt8(ascii: "+") : $0 == UInt8(ascii: "_") ? UInt8(ascii: "/") : $0
        }
        while digits.count % 4 != 0 { digits.append(UInt8(ascii: "=")) }
        guard let bytes = digits.isEmpty ? [] : Base64.decode(digits.span, allowsStrayBits: true) else {
            throw ExpressionError("U1008", "The argument of $base64decode is not Base64")
        }
        return try call.heap.string(String(decoding: bytes, as: UTF8.self))
    }

    private static func encode(_ call: Invocation, keeping kept: Text) throws -> Value {
        guard let text = call[0].text else { return .nothing }
        try call.heap.charge(text.count)
        var bytes: Run<UInt8> = try Run(capacity: text.count, in: call.heap)
        for (offset, byte) in text.buffer.enumerated() {
            guard !text.hasSurrogate(at: offset) else {
                throw ExpressionError("D3140", "The string has a lone surrogate")
            }
            if byte &- 0x30 < 10 || (byte | 0x20) &- 0x61 < 26 || unreserved.contains(byte) || kept.contains(byte) {
                try bytes.append(byte, in: call.heap)
                continue
            }
            try bytes.append(UInt8(ascii: "%"), in: call.heap)
            try bytes.append(Text("0123456789ABCDEF")[Int(byte >> 4)], in: call.heap)
            try bytes.append(Text("0123456789ABCDEF")[Int(byte & 15)], in: call.heap)
        }
        return .string(Text(bytes))
    }

    private static func decode(_ call: Invocation, keeping kept: Text) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        let malformed: ExpressionError = ExpressionError("D3140", "The string is not percent-encoded UTF-8")
        var (bytes, offset): (Run<UInt8>, Int) = (try Run(capacity: text.count, in: call.heap), 0)
        while offset < text.count {
            var byte: UInt8 = text[offset]
            if byte == UInt8(ascii: "%") {
                guard let high = Hexadecimal.value(text.peek(offset + 1)),
                    let low = Hexadecimal.value(text.peek(offset + 2))
                else {
                    throw malformed
                }
                if !kept.contains(high << 4 | low) { (byte, offset) = (high << 4 | low, offset + 2) }
            }
            try bytes.append(byte, in: call.heap)
            offset += 1
        }
        guard String(validating: Text(bytes).buffer, as: UTF8.self) != nil else { throw malformed }
        return .string(Text(bytes))
    }

    private static func hash(_ call: Invocation) throws -> Value {
        guard let text = try call.text(0) else { return .nothing }
        let algorithm: OpaquePointer? =
            switch try call.text(1)?.string {
            case "MD5": EVP_md5()
            case "SHA-1": EVP_sha1()
            case "SHA-256": EVP_sha256()
            case "SHA-384": EVP_sha384()
            case "SHA-512": EVP_sha512()
            default:
                throw ExpressionError("U1008", "The algorithm of $hash must be MD5, SHA-1, SHA-256, SHA-384 or SHA-512")
            }
        try call.heap.charge(50)
        var (digest, count): ([UInt8], UInt32) = (Array(repeating: 0, count: Int(EVP_MAX_MD_SIZE)), 0)
        guard EVP_Digest(text.start, text.count, &digest, &count, algorithm, nil) == 1 else {
            ERR_clear_error()
            throw ExpressionError("U1008", "OpenSSL does not offer this algorithm on this node")
        }
        return try call.heap.string(Hexadecimal.text(digest.prefix(Int(count))))
    }
}
