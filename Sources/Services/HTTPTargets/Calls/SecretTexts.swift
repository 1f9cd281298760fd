import EventModel
import SansIO

/// Secrets of a call, in every form in which a target may repeat them in an error.
struct SecretTexts: CustomStringConvertible {
    private var texts: TextHashes = TextHashes()
    /// The steps for one text. With hundreds of secrets of different lengths, less of it is shown.
    private static let maximumSteps: Int = 1 << 20

    private static let mask = Array("***".utf8)

    /// Without the secrets, because a description may get into a log.
    var description: String { "\(texts.count) secret texts" }

    init(_ secrets: [String] = []) { add(secrets) }

    /// Adds secrets as they are, as URLs and forms, JSON and Base64 write them.
    mutating func add(_ secrets: [String]) {
        for secret in secrets where !secret.isEmpty {
            var json: [UInt8] = []
            JSONStrings.appendContent(secret.utf8, to: &json)
            let base64 = Base64.encode(Array(secret.utf8))
            let forms = [Array(secret.utf8), URLEncoding.encode(secret), URLEncoding.encodeForm(secret), json]
            for form in Set(forms + [Array(base64.utf8)]) { texts.insert(form) }
        }
    }

    /// Replaces every secret in a text by `***`, and ends after about `limit` bytes. Any character of a secret may be escaped.
    func hide(in text: [UInt8], limit: Int = .max) -> [UInt8] {
        guard texts.distinctLengths > 0 else { return Array(text.prefix(limit)) }
        let limit = min(limit, Self.maximumSteps / texts.distinctLengths)
        let plain = UnescapedText(text)
        let original = TextHashes.Haystack(text)
        let unescaped = plain.bytes.count < text.count ? TextHashes.Haystack(plain.bytes) : nil
        var result: [UInt8] = []
        result.reserveCapacity(min(text.count, limit))
        var (index, place) = (0, 0)
        while index < text.count, result.count < limit {
            var end = index + texts.longestMatch(in: original, at: index)
            if let unescaped {
                while plain.origins[place] < index { place += 1 }
                if plain.origins[place] == index {
                    end = max(end, plain.origins[place + texts.longestMatch(in: unescaped, at: place)])
                }
            }
            if end > index {
                result += Self.mask
                index = end
            } else {
                result.append(text[index])
                index += 1
            }
        }
        return result
    }

    /// Replaces every secret in a text by `***`.
    func hide(in text: String) -> String { String(decoding: hide(in: Array(text.utf8)), as: UTF8.self) }
}

/// Percent-encoding for the parts of a URL and for forms.
enum URLEncoding {
    /// Encodes everything but unreserved characters (RFC 3986 §2.3).
    static func encode(_ text: String) -> [UInt8] { encode(text, plusForSpace: false) }

    private static func encode(_ text: String, plusForSpace: Bool) -> [UInt8] {
        var result: [UInt8] = []
        for byte in text.utf8 {
            switch byte {
            case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F, 0x7E: result.append(byte)
            case 0x20 where plusForSpace: result.append(UInt8(ascii: "+"))
            default: result += escape(byte)
            }
        }
        return result
    }

    /// `%` and two digits.
    static func escape(_ byte: UInt8) -> [UInt8] {
        func digit(_ value: UInt8) -> UInt8 { value < 10 ? 0x30 + value : 0x37 + value }
        return [UInt8(ascii: "%"), digit(byte >> 4), digit(byte & 15)]
    }

    /// The same with a plus for a space, as forms have it.
    static func encodeForm(_ text: String) -> [UInt8] {
        encode(text, plusForSpace: true)
    }

    /// A URL with more query parameters.
    static func adding(_ query: [(key: String, value: String)], to url: String) -> String {
        guard !query.isEmpty else { return url }
        let base = url.prefix { $0 != "#" }
        let mark = base.contains("?") ? (base.hasSuffix("?") || base.hasSuffix("&") ? "" : "&") : "?"
        return base + mark + pairs(query)
    }

    /// `key=value` pairs of a query or a form.
    static func pairs(_ pairs: [(key: String, value: String)], isForm: Bool = false) -> String {
        let encoder = { (text: String) in encode(text, plusForSpace: isForm) }
        return pairs.map { pair in
            String(decoding: encoder(pair.key) + [UInt8(ascii: "=")] + encoder(pair.value), as: UTF8.self)
        }.joined(separator: "&")
    }
}
