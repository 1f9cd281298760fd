import EventModel
import SansIO

extension Timestamp {
    private static let months: [Substring] = "jan feb mar apr may jun jul aug sep oct nov dec".split(separator: " ")

    /// Reads the end of credentials in the forms that programs write and boto3 reads: ISO 8601, RFC 2822, and the output of
    /// `date`, Go and JavaScript. Nil without a zone, which boto3 cannot use either.
    init?(expiration: String) {
        var text = expiration.lowercased()
        let month = { (name: Substring) in Self.months.firstIndex(of: name.prefix(3)).map { $0 + 1 } ?? 0 }
        let date = { (year: Substring, name: Substring, day: Substring) in
            "\(year)-\(Self.padded(month(name)))-\(Self.padded(Int(day) ?? 0))"
        }
        if let found = text.wholeMatch(of: #/(?:[a-z]+,? )?(\d\d?) ([a-z]+) (\d{4}) (.*)/#) {
            text = "\(date(found.3, found.2, found.1)) \(found.4)"
        } else if let found = text.wholeMatch(of: #/(?:[a-z]+,? )?([a-z]+) +(\d\d?),? (\d{4}) (.*)/#) {
            text = "\(date(found.3, found.1, found.2)) \(found.4)"
        } else if let found = text.wholeMatch(of: #/[a-z]+ ([a-z]+) +(\d\d?) (.*) (\d{4})/#) {
            text = "\(date(found.4, found.1, found.2)) \(found.3)"
        }
        let form = #/\s*(\d{4})[-/]?(\d\d)[-/]?(\d\d)[t ](\d\d):?(\d\d)(?::?(\d\d)(?:[.,](\d+))?)? ?(.*?)\s*/#
        guard let time = text.wholeMatch(of: form), let zone = Self.zone(time.8) else { return nil }
        self.init(
            rfc3339: "\(time.1)-\(time.2)-\(time.3)T\(time.4):\(time.5):\(time.6 ?? "00").\(time.7 ?? "0")\(zone)"
        )
    }

    /// A zone as RFC 3339 writes it. An offset after a name must be zero: boto3 reverses its sign, and JavaScript does not.
    private static func zone(_ text: Substring) -> String? {
        if text.wholeMatch(of: #/z|(?:utc|gmt)(?:[+-]00:?00)?(?: \(.*\))?/#) != nil { return "Z" }
        return text.wholeMatch(of: #/([+-]\d\d)(?::?(\d\d))?(?: \(?[a-z]+\)?)?/#).map { "\($0.1):\($0.2 ?? "00")" }
    }

    private static func padded(_ number: Int) -> String { number < 10 ? "0\(number)" : "\(number)" }
}
