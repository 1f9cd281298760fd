import SansIO

/// The syntax of `{{resolve:SERVICE:KEY}}` (spec: stacks §3). Busbar has none of the services, so the user supplies the values.
enum DynamicReference {
    static let opening: [UInt8] = Array("{{resolve:".utf8)
    static let closing: [UInt8] = Array("}}".utf8)
    static let maximumValueBytes: Int = 65_536

    /// Whether a text is one reference and nothing else.
    static func isWhole(_ text: String) -> Bool {
        let bytes: [UInt8] = Array(text.utf8)
        guard bytes.starts(with: opening), bytes.position(of: closing, from: 0) == bytes.count - 2 else { return false }
        return isName(bytes.text(in: opening.count..<bytes.count))
    }

    static func isName(_ name: String) -> Bool { name.hasBytePrefix("ssm:") || isSecret(name) }

    static func isSecret(_ name: String) -> Bool {
        name.hasBytePrefix("secretsmanager:") || name.hasBytePrefix("ssm-secure:")
    }

    /// Without the empty fields at the end, which the CDK writes.
    static func canonical(_ name: String) -> String {
        let bytes: [UInt8] = Array(name.utf8)
        return bytes.text(in: 0..<(bytes.lastIndex { $0 != UInt8(ascii: ":") }.map { $0 + 1 } ?? 0))
    }
}
