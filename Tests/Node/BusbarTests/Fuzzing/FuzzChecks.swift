import SansIO
import SigV4

/// The checks of the parsers that read what clients and peers send. Each takes any bytes, and must neither trap nor throw.
package enum FuzzChecks {
    /// By the name of their folder in `Tests/Fuzz/Inputs`.
    package static let named: [String: @Sendable ([UInt8]) throws -> Void] = [
        "CBORFuzzer": cbor, "InputFuzzer": typedInput, "MQTTFuzzer": mqtt, "PatternFuzzer": pattern,
        "PeerFrameFuzzer": peerFrame,
        "PolicyFuzzer": policy, "SigV4Fuzzer": signedRequest, "WebhookFuzzer": webhook,
    ]

    /// 2026-01-15T12:34:56Z, when the requests among the inputs were signed.
    static let now = Timestamp(milliseconds: 1_768_480_496_000)

    struct Contradiction: Error {
        var text: String
    }

    static func require(_ condition: Bool, _ problem: @autoclosure () -> String) throws {
        if !condition { throw Contradiction(text: problem()) }
    }

    /// The first line, and all that follows it.
    static func splitLine(_ input: [UInt8]) -> (line: [UInt8], rest: [UInt8]) {
        let line = input.prefix { $0 != 0x0A }
        return (Array(line), Array(input.dropFirst(line.count + 1)))
    }

    static func text(_ bytes: some Collection<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }

    /// Reads a line with the target, lines `name:value`, an empty line and the body.
    static func request(_ input: [UInt8]) -> HTTPRequest {
        var (line, rest) = splitLine(input)
        let target = text(line)
        var headers: [HTTPField] = []
        while true {
            (line, rest) = splitLine(rest)
            if line.isEmpty { break }
            let name = line.prefix { $0 != UInt8(ascii: ":") }
            headers.append(HTTPField(text(name).lowercased(), text(line.dropFirst(name.count + 1))))
        }
        let connection = HTTPConnectionInfo(remoteAddress: "127.0.0.1", isSecure: true, majorVersion: 2)
        return HTTPRequest(method: "POST", target: target, headers: headers, body: rest, connection: connection)
    }

    /// FNV-1a, because a fuzzer would spend its time in SHA-256.
    struct Digest: SigV4Digest {
        func sha256(_ message: UnsafeRawBufferPointer, into result: UnsafeMutableRawBufferPointer) {
            hmacSHA256(key: UnsafeRawBufferPointer(start: nil, count: 0), message: message, into: result)
        }

        func hmacSHA256(
            key: UnsafeRawBufferPointer,
            message: UnsafeRawBufferPointer,
            into result: UnsafeMutableRawBufferPointer
        ) {
            let mix = { (hash: UInt64, byte: UInt8) in (hash ^ UInt64(byte)) &* 0x100_0000_01B3 }
            var generator = SeededGenerator(seed: message.reduce(key.reduce(0xCBF2_9CE4_8422_2325, mix), mix))
            for index in 0..<4 { result.storeBytes(of: generator.next(), toByteOffset: 8 * index, as: UInt64.self) }
        }
    }
}
