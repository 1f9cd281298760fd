import SansIO

/// SHA-256 and HMAC-SHA-256. The caller provides them, so that this module needs no cryptography library.
///
/// Both functions write directly into the memory of the caller, so an implementation can pass the pointers to a C
/// library without copying. A buffer may be empty, and its base address is nil then.
public protocol SigV4Digest {
    /// Writes the SHA-256 of `message` into `result`, which has exactly 32 bytes and does not overlap `message`.
    func sha256(_ message: UnsafeRawBufferPointer, into result: UnsafeMutableRawBufferPointer)

    /// Writes the HMAC-SHA-256 of `message` with `key` into `result`, which has exactly 32 bytes and overlaps neither.
    func hmacSHA256(
        key: UnsafeRawBufferPointer,
        message: UnsafeRawBufferPointer,
        into result: UnsafeMutableRawBufferPointer
    )

    /// The SHA-256 of each of the first messages, if it is faster to compute them together than one after the other; else none.
    func sha256(together messages: () -> [[UInt8]]) -> [SHA256Hash]
}

/// The 32 bytes of a SHA-256 or HMAC-SHA-256, without an allocation.
public struct SHA256Hash: Hashable, Sendable {
    private var words: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)

    init(filledBy fill: (UnsafeMutableRawBufferPointer) -> Void) {
        withUnsafeMutableBytes(of: &words) { fill($0) }
    }

    /// Takes the 32 bytes of a hash.
    package init(_ bytes: [UInt8]) { self.init { $0.copyBytes(from: bytes) } }

    /// The bytes in order.
    public var bytes: [UInt8] {
        withBytes { [UInt8]($0) }
    }

    /// The bytes as 64 lower-case hexadecimal digits.
    public var hexadecimal: String {
        var digits: [UInt8] = []
        appendHexadecimal(to: &digits)
        return String(decoding: digits, as: UTF8.self)
    }

    func appendHexadecimal(to out: inout [UInt8]) {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 64) { digits in
            withBytes { bytes in
                for index in 0..<32 {
                    digits[2 * index] = Hexadecimal.digit(bytes[index] >> 4)
                    digits[2 * index + 1] = Hexadecimal.digit(bytes[index] & 15)
                }
            }
            out.append(contentsOf: digits)
        }
    }

    /// Whether `text` is the hash as 64 lower-case digits. The time does not depend on the digits.
    func isHexadecimal(_ text: [UInt8]) -> Bool {
        guard text.count == 64 else { return false }
        var difference: UInt8 = 0
        withBytes { bytes in
            for index in 0..<32 {
                difference |= text[2 * index] ^ Hexadecimal.digit(bytes[index] >> 4)
                difference |= text[2 * index + 1] ^ Hexadecimal.digit(bytes[index] & 15)
            }
        }
        return difference == 0
    }

    package func withBytes<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
        withUnsafeBytes(of: words) { body($0) }
    }

    /// Compares all bytes. The time does not depend on their values.
    public static func == (left: SHA256Hash, right: SHA256Hash) -> Bool {
        let (a, b) = (left.words, right.words)
        return ((a.0 ^ b.0) | (a.1 ^ b.1) | (a.2 ^ b.2) | (a.3 ^ b.3)) == 0
    }

    /// Passes the bytes to a hasher.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(words.0)
        hasher.combine(words.1)
        hasher.combine(words.2)
        hasher.combine(words.3)
    }
}

extension SigV4Digest {
    /// None.
    public func sha256(together messages: () -> [[UInt8]]) -> [SHA256Hash] { [] }

    func hash(_ message: [UInt8]) -> SHA256Hash {
        SHA256Hash { result in
            message.withUnsafeBytes { sha256($0, into: result) }
        }
    }

    func authenticate(_ message: [UInt8], key: SHA256Hash) -> SHA256Hash {
        SHA256Hash { result in
            key.withBytes { key in
                message.withUnsafeBytes { hmacSHA256(key: key, message: $0, into: result) }
            }
        }
    }

    func authenticate(_ message: String, key: SHA256Hash) -> SHA256Hash {
        authenticate([UInt8](message.utf8), key: key)
    }

    func authenticate(_ message: String, key: [UInt8]) -> SHA256Hash {
        let message = [UInt8](message.utf8)
        return SHA256Hash { result in
            key.withUnsafeBytes { key in
                message.withUnsafeBytes { hmacSHA256(key: key, message: $0, into: result) }
            }
        }
    }
}
